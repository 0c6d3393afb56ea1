# A scrape with a token of this account also gets statement texts. The base creates no token.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: mooring-metrics
  namespace: mooring-system
  labels:
    app.kubernetes.io/part-of: mooring
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mooring-metrics
  labels:
    app.kubernetes.io/part-of: mooring
rules:
- apiGroups: [mooring.dev]
  resources: [metrics]
  verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mooring-metrics
  labels:
    app.kubernetes.io/part-of: mooring
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mooring-metrics
subjects:
- kind: ServiceAccount
  name: mooring-metrics
  namespace: mooring-system
