apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../../../examples/controller/deploy/overlays/redlock
components:
  - ../../e2e
