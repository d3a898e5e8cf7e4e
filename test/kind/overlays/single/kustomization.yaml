apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../../../examples/controller/deploy/overlays/single
components:
  - ../../e2e
# Epochs come from a counter here, so the test can see that a handover skips none.
patches:
  - target:
      kind: Deployment
    patch: |-
      - op: add
        path: /spec/template/spec/containers/0/args/-
        value: --leader-elect-redis-volatile=false
