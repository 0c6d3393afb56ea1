# Lets the canary get one Secret by name. Create one Role in each namespace with drills. The user who
# creates an experiment also needs permission to get the Secret.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: mooring-canary
  namespace: shop
rules:
- apiGroups: [""]
  resources: [secrets]
  resourceNames: [orders-canary]
  verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mooring-canary
  namespace: shop
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: mooring-canary
subjects:
- kind: ServiceAccount
  name: mooring-canary
  namespace: mooring-system
