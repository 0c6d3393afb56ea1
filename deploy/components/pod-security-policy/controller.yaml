apiVersion: policy/v1beta1
kind: PodSecurityPolicy
metadata:
  name: mooring-controller
  labels:
    app.kubernetes.io/name: mooring-controller
    app.kubernetes.io/part-of: mooring
  annotations:
    seccomp.security.alpha.kubernetes.io/allowedProfileNames: runtime/default
spec:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  requiredDropCapabilities: [ALL]
  volumes: [secret, projected, persistentVolumeClaim]
  runAsUser: {rule: MustRunAsNonRoot}
  seLinux: {rule: RunAsAny}
  supplementalGroups: {rule: RunAsAny}
  fsGroup: {rule: RunAsAny}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: mooring-controller-pod-security
  namespace: mooring-system
  labels:
    app.kubernetes.io/part-of: mooring
rules:
- apiGroups: [policy]
  resources: [podsecuritypolicies]
  resourceNames: [mooring-controller]
  verbs: [use]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mooring-controller-pod-security
  namespace: mooring-system
  labels:
    app.kubernetes.io/part-of: mooring
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: mooring-controller-pod-security
subjects:
- kind: ServiceAccount
  name: mooring-controller
  namespace: mooring-system
- kind: ServiceAccount
  name: mooring-canary
  namespace: mooring-system
