{{- if .Values.serviceMonitor.enabled }}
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
    {{- if .Values.secureMetrics }}
    scheme: https
    bearerTokenSecret: {name: mooring-metrics, key: token}
    tlsConfig:
      serverName: mooring-agent
      ca:
        secret:
          name: {{ .Values.tls.agentSecret }}
          key: ca.crt
    {{- end }}
    # namespace, pod and instance are the database's, not the agent's.
    honorLabels: true
    relabelings:
    - sourceLabels: [__meta_kubernetes_pod_node_name]
      targetLabel: node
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
    bearerTokenSecret: {name: mooring-metrics, key: token}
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
