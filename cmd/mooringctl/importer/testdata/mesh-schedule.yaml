apiVersion: chaos-mesh.org/v1alpha1
kind: Schedule
metadata:
  name: friday-drill
  namespace: shop
  annotations: {experiment.chaos-mesh.org/pause: "true"}
spec:
  schedule: 0 30 9 * * 5
  type: NetworkChaos
  historyLimit: 4
  concurrencyPolicy: Allow
  startingDeadlineSeconds: 120
  networkChaos:
    action: delay
    mode: one
    selector: {labelSelectors: {app: orders-db}}
    delay: {latency: 40ms}
    duration: 6h
