{{- if .Values.podSecurityPolicy }}
apiVersion: policy/v1beta1
kind: PodSecurityPolicy
metadata:
  name: mooring-agent
  labels:
    app.kubernetes.io/name: mooring-agent
    app.kubernetes.io/part-of: mooring
  annotations:
    seccomp.security.alpha.kubernetes.io/allowedProfileNames: unconfined
    # The agent sets its profile only on the container, and the policy also checks the pod.
    seccomp.security.alpha.kubernetes.io/defaultProfileName: unconfined
    apparmor.security.beta.kubernetes.io/allowedProfileNames: unconfined
spec:
  privileged: {{ .Values.agent.diskDelay | default false }}
  allowPrivilegeEscalation: {{ .Values.agent.diskDelay | default false }}
  readOnlyRootFilesystem: true
  # The last two are for the components node-faults and socket-logins.
  allowedCapabilities: [SYS_ADMIN, NET_ADMIN, SYS_PTRACE, SYS_NICE, DAC_OVERRIDE, FOWNER, SYS_RESOURCE, KILL, SYS_BOOT, SETUID]
  hostNetwork: true
  hostPID: true
  hostPorts:
  - {min: 9750, max: 9751}
  volumes: [hostPath, secret, projected]
  allowedHostPaths:
  - pathPrefix: /sys # the agent's own part of it is /sys/fs/cgroup, node-faults takes the whole
  # The parents of the agent's own directories, which deploy/uninstall removes.
  - pathPrefix: /var/lib
  - pathPrefix: /run
  runAsUser: {rule: RunAsAny}
  seLinux: {rule: RunAsAny}
  supplementalGroups: {rule: RunAsAny}
  fsGroup: {rule: RunAsAny}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: mooring-pod-security
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/part-of: mooring
rules:
- apiGroups: [policy]
  resources: [podsecuritypolicies]
  resourceNames: [mooring-agent]
  verbs: [use]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mooring-pod-security
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/part-of: mooring
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: mooring-pod-security
subjects:
- kind: ServiceAccount
  name: mooring-agent
  namespace: {{ .Release.Namespace }}
# The account of deploy/uninstall.
- kind: ServiceAccount
  name: default
  namespace: {{ .Release.Namespace }}
---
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
  namespace: {{ .Release.Namespace }}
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
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/part-of: mooring
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: mooring-controller-pod-security
subjects:
- kind: ServiceAccount
  name: mooring-controller
  namespace: {{ .Release.Namespace }}
- kind: ServiceAccount
  name: mooring-canary
  namespace: {{ .Release.Namespace }}
{{- end }}
