{{- if .Values.serviceMonitor.enabled }}
# Kubernetes adds the token. Prometheus sends it to every node, so it allows only scrapes.
apiVersion: v1
kind: Secret
metadata:
  name: mooring-prometheus
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/part-of: mooring
  annotations:
    kubernetes.io/service-account.name: mooring-metrics
type: kubernetes.io/service-account-token
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: mooring-agent
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: mooring-agent
    app.kubernetes.io/part-of: mooring
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: mooring-agent
  endpoints:
  - port: metrics
    interval: 15s
    scheme: https
    bearerTokenSecret: {name: mooring-prometheus, key: token}
    tlsConfig:
      serverName: mooring-agent
      ca:
        secret:
          name: {{ .Values.tls.agentSecret }}
          key: ca.crt
    # namespace, pod and instance are the database's, not the agent's.
    honorLabels: true
    relabelings:
    - sourceLabels: [__meta_kubernetes_pod_node_name]
      targetLabel: node
  {{- if not .Values.secureMetrics }}
    - sourceLabels: [__meta_kubernetes_pod_label_mooring_dev_metrics_tls]
      regex: "true"
      action: keep
  # During an upgrade, the agents that do not serve TLS yet keep their numbers and alerts.
  - port: metrics
    interval: 15s
    honorLabels: true
    relabelings:
    - sourceLabels: [__meta_kubernetes_pod_node_name]
      targetLabel: node
    - sourceLabels: [__meta_kubernetes_pod_label_mooring_dev_metrics_tls]
      regex: "true"
      action: drop
  {{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: mooring-controller
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: mooring-controller
    app.kubernetes.io/part-of: mooring
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: mooring-controller
  endpoints:
  - port: metrics
    interval: 15s
    {{- if .Values.secureMetrics }}
    scheme: https
    bearerTokenSecret: {name: mooring-prometheus, key: token}
    tlsConfig:
      serverName: mooring-agent
      ca:
        secret:
          name: {{ .Values.tls.agentSecret }}
          key: ca.crt
    {{- end }}
    # namespace is the policy's or the resize's, not the controller's.
    honorLabels: true
{{- end }}
