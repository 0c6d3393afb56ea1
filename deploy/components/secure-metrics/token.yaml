# Kubernetes adds the token. Prometheus and kubectl mooring send it to every node, so it allows only scrapes.
apiVersion: v1
kind: Secret
metadata:
  name: mooring-metrics
  namespace: mooring-system
  labels:
    app.kubernetes.io/part-of: mooring
  annotations:
    kubernetes.io/service-account.name: mooring-metrics
type: kubernetes.io/service-account-token
