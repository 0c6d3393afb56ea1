# A replica of the shop answers late.
apiVersion: chaos-mesh.org/v1alpha1
kind: NetworkChaos
metadata:
  name: late-replica
  namespace: shop
spec:
  action: delay
  mode: one
  selector:
    namespaces: [shop]
    labelSelectors: {app: orders-db, role: replica}
  delay:
    latency: 120ms
    correlation: "30"
    jitter: 15ms
  device: eth0
  duration: 90s
