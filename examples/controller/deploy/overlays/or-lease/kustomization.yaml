# One Redis and the Kubernetes Lease: the leader lives through an outage of either. See docs/operators.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: redlock-example
resources:
  - ../single
patches:
  - target:
      kind: Deployment
      name: example-controller
    patch: |-
      - op: add
        path: /spec/template/spec/containers/0/args/-
        value: --redis-or-lease
  - target:
      kind: Role
      name: example-controller
    patch: |-
      - op: add
        path: /rules/-
        value:
          apiGroups: [coordination.k8s.io]
          resources: [leases]
          verbs: [get, create, update]
