# Kubernetes adds the token. Prometheus sends it to every node, so it allows only scrapes.
apiVersion: v1
kind: Secret
metadata:
  name: mooring-prometheus
  namespace: mooring-system
  labels:
    app.kubernetes.io/part-of: mooring
  annotations:
    kubernetes.io/service-account.name: mooring-metrics
type: kubernetes.io/service-account-token
