# The control of the kills: the same Pods with a manager that knows only its Lease, in a namespace of their own.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: redlock-stock
resources:
  - ../kills
images:
  - name: example-controller
    newName: example-stock
replicas:
  - name: redis
    count: 0
patches:
  - target:
      kind: Deployment
    patch: |-
      - op: replace
        path: /spec/template/spec/containers/0/args
        value:
          - --identity=$(POD_NAME)
          - --namespace=$(POD_NAMESPACE)
