# Three independent Redis servers (Redlock): any one of them may fail; a majority agrees on epochs.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: redlock-example
resources:
  - ../../base
  - redis-0
  - redis-1
  - redis-2
  - pdb.yaml
components:
  - ../../redis-alone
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
        value: --leader-elect-redis=redis-0:6379,redis-1:6379,redis-2:6379
  # On nodes of their own as far as there are any: what makes them independent. On three nodes or more no two share one.
  - target:
      kind: StatefulSet
    patch: |-
      - op: add
        path: /spec/template/spec/topologySpreadConstraints
        value:
          - topologyKey: kubernetes.io/hostname
            maxSkew: 1
            whenUnsatisfiable: DoNotSchedule
            nodeTaintsPolicy: Honor
            labelSelector:
              matchLabels:
                app.kubernetes.io/name: redis
      # An update must not restart a majority at once: delete the Pods one after the other.
      - op: add
        path: /spec/updateStrategy
        value:
          type: OnDelete
