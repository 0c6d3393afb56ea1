{{- if .Values.controller.recordUsers }}
# The Service has no selector. The leading controller routes it to itself.
apiVersion: v1
kind: Service
metadata:
  name: mooring-users
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/part-of: mooring
spec:
  ports:
  - name: https
    port: 443
    targetPort: 9757
---
# Writes user names to annotations. The leading controller adds the CA bundle and the path.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: mooring-users
  labels:
    app.kubernetes.io/part-of: mooring
webhooks:
- name: users.mooring.dev
  admissionReviewVersions: [v1]
  # Halting and aborting must work, and be fast, without a controller.
  failurePolicy: Ignore
  timeoutSeconds: 2
  sideEffects: None
  # Another webhook can change the spec, and with it the actions.
  reinvocationPolicy: IfNeeded
  clientConfig:
    service:
      name: mooring-users
      namespace: {{ .Release.Namespace }}
  rules:
  - apiGroups: [mooring.dev]
    apiVersions: [v1alpha1]
    resources: [chaosexperiments, chaosworkflows, chaosschedules, instanceresizes, databasepolicies, nodepools, mooringconfigs]
    operations: [CREATE, UPDATE]
---
# Reports the users of deletions, which leave no object to annotate.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: mooring-users
  labels:
    app.kubernetes.io/part-of: mooring
webhooks:
- name: users.mooring.dev
  admissionReviewVersions: [v1]
  # Halting and aborting must work, and be fast, without a controller.
  failurePolicy: Ignore
  timeoutSeconds: 2
  sideEffects: NoneOnDryRun
  clientConfig:
    service:
      name: mooring-users
      namespace: {{ .Release.Namespace }}
  rules:
  - apiGroups: [mooring.dev]
    apiVersions: [v1alpha1]
    resources: [chaosexperiments, chaosworkflows, chaosschedules, instanceresizes, databasepolicies, nodepools, mooringconfigs]
    operations: [DELETE]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: mooring-record-users
  labels:
    app.kubernetes.io/part-of: mooring
rules:
- apiGroups: [admissionregistration.k8s.io]
  resources: [validatingwebhookconfigurations]
  resourceNames: [mooring-users]
  verbs: [get, patch]
- apiGroups: [admissionregistration.k8s.io]
  resources: [mutatingwebhookconfigurations]
  resourceNames: [mooring-users]
  verbs: [get, patch]
# Whether the requester of a node fault may run experiments in the other namespaces on that node.
- apiGroups: [authorization.k8s.io]
  resources: [subjectaccessreviews]
  verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: mooring-record-users
  labels:
    app.kubernetes.io/part-of: mooring
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: mooring-record-users
subjects:
- kind: ServiceAccount
  name: mooring-controller
  namespace: {{ .Release.Namespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: mooring-record-users
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/part-of: mooring
rules:
- apiGroups: [discovery.k8s.io]
  resources: [endpointslices]
  verbs: [create]
- apiGroups: [discovery.k8s.io]
  resources: [endpointslices]
  resourceNames: [mooring-users]
  verbs: [get, patch]
# Before Kubernetes 1.34, an API server that calls pods directly reads only Endpoints.
- apiGroups: [""]
  resources: [endpoints, endpoints/restricted]
  verbs: [create]
- apiGroups: [""]
  resources: [endpoints]
  resourceNames: [mooring-users]
  verbs: [get, patch, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mooring-record-users
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/part-of: mooring
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: mooring-record-users
subjects:
- kind: ServiceAccount
  name: mooring-controller
  namespace: {{ .Release.Namespace }}
{{- end }}
