# The overlay or-lease with a label on the leader's Pod, and a Service that selects it.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: redlock-example
resources:
  - ../or-lease
  - service.yaml
patches:
  - target:
      kind: Deployment
    patch: |-
      - op: add
        path: /spec/template/spec/containers/0/args/-
        value: --leader-elect-redis-label=leader-of
  - target:
      kind: Role
    patch: |-
      - op: add
        path: /rules/-
        value:
          apiGroups: [""]
          resources: [pods]
          verbs: [list, patch]
