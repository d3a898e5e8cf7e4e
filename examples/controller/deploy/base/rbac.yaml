apiVersion: v1
kind: ServiceAccount
metadata:
  name: example-controller
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: example-controller
rules:
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get, list, watch, update]
  - apiGroups: [""] # optional: for "became leader" in kubectl get events
    resources: [events]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, create, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: example-controller
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: example-controller
subjects:
  - kind: ServiceAccount
    name: example-controller
