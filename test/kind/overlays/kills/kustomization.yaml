# The overlay or-lease with one replica.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../or-lease
replicas:
  - name: example-controller
    count: 1
