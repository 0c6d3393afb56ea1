{{- if .Values.prometheusRule.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: mooring
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/part-of: mooring
    {{- with .Values.prometheusRule.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
{{ .Files.Get "files/rules.yaml" | indent 2 }}
{{- end }}
