# Redis elects without the Kubernetes Lease. See docs/operators.md#redis-alone.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target:
      kind: Deployment
    patch: |-
      - op: add
        path: /spec/template/spec/containers/0/args/-
        value: --leader-elect-redis-or-lease=false
  - target:
      kind: Role
    patch: |-
      - op: test
        path: /rules/2/resources/0
        value: leases
      - op: remove
        path: /rules/2
