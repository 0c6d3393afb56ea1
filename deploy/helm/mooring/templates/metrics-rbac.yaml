# A scrape with a token of this account also gets statement texts.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: mooring-metrics
  namespace: {{ .Release.Namespace }}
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
  namespace: {{ .Release.Namespace }}
{{- if .Values.secureMetrics }}
---
# Kubernetes adds the token. Prometheus and kubectl mooring send it to every node, so it allows only scrapes.
apiVersion: v1
kind: Secret
metadata:
  name: mooring-metrics
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/part-of: mooring
  annotations:
    kubernetes.io/service-account.name: mooring-metrics
type: kubernetes.io/service-account-token
{{- end }}
