# This component adapts an overlay of examples/controller to the test cluster.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
images:
  - name: example-controller
    newTag: e2e
  - name: redis
    newName: example-redis
    newTag: e2e
patches:
  - target:
      kind: Deployment
    patch: |-
      - op: add
        path: /spec/template/spec/containers/0/args/-
        value: --heartbeat=300ms
      # With two workers, all replicas would share the one without Redis, and a drain would evict them all.
      - op: remove
        path: /spec/template/spec/affinity
  # A kind cluster need not have any storage.
  - target:
      kind: StatefulSet
    patch: |-
      - op: remove
        path: /spec/volumeClaimTemplates
      - op: add
        path: /spec/template/spec/volumes/-
        value:
          name: data
          emptyDir: {}
