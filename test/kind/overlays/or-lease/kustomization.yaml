apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../../../examples/controller/deploy/overlays/or-lease
components:
  - ../../e2e
