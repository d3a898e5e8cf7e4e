# The election uses only one Redis, so there is no leader while it is unavailable.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: redlock-example
resources:
  - ../or-lease
components:
  - ../../redis-alone
