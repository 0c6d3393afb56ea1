apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: mooring-agent
  namespace: mooring-system
  labels:
    app.kubernetes.io/name: mooring-agent
    app.kubernetes.io/part-of: mooring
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
          name: mooring-agent-tls
          key: ca.crt
    # namespace, pod and instance are the database's, not the agent's.
    honorLabels: true
    relabelings:
    - sourceLabels: [__meta_kubernetes_pod_node_name]
      targetLabel: node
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
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: mooring-controller
  namespace: mooring-system
  labels:
    app.kubernetes.io/name: mooring-controller
    app.kubernetes.io/part-of: mooring
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: mooring-controller
  endpoints:
  - port: metrics
    interval: 15s
    # namespace is the policy's or the resize's, not the controller's.
    honorLabels: true
