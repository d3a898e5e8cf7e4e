# The example as it is deployed, with the images of the test, and Redis without a volume: a kind cluster need not have
# any storage.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../../../examples/sidecar
images:
  - name: redlock
    newTag: e2e
  - name: curlimages/curl
    newName: example-shell
    newTag: e2e
  - name: redis
    newName: example-redis
    newTag: e2e
patches:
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
