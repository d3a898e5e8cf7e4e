# One Redis elects alone, so nobody leads while it is away.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: redlock-example
resources:
  - ../or-lease
components:
  - ../../redis-alone
