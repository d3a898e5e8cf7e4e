# No leases: the replicas agree in Redis.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: task-controller
  namespace: default
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: task-controller
rules:
  - apiGroups: [cron.example.com]
    resources: [tasks]
    verbs: [get, list, watch]
  - apiGroups: [cron.example.com]
    resources: [tasks/status]
    verbs: [update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: task-controller
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: task-controller
subjects:
  - kind: ServiceAccount
    name: task-controller
    namespace: default
