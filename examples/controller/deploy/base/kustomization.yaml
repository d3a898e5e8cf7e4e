# The controller without a Redis: deploy one of the overlays.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: redlock-example
resources:
  - namespace.yaml
  - rbac.yaml
  - deployment.yaml
  - networkpolicy.yaml
# The one password of all Redis servers: replace it, see README.md.
secretGenerator:
  - name: redis
    literals:
      - password=change-me
