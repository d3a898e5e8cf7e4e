# One Redis and the Kubernetes Lease: the leader lives through an outage of either. See docs/operators.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: redlock-example
resources:
  - ../../base
  - ../../redis
images:
  - name: example-controller
    newTag: dev
  - name: redis
    newTag: "8"
patches:
  - target:
      kind: Deployment
      name: example-controller
    patch: |-
      - op: add
        path: /spec/template/spec/containers/0/args/-
        value: --leader-elect-redis=redis:6379
