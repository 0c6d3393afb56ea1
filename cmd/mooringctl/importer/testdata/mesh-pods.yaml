apiVersion: chaos-mesh.org/v1alpha1
kind: PodChaos
metadata: {name: restart, namespace: shop}
spec:
  action: pod-kill
  mode: one
  selector: {labelSelectors: {app: orders-db}}
---
apiVersion: chaos-mesh.org/v1alpha1
kind: PodChaos
metadata: {name: crash, namespace: shop}
spec:
  action: container-kill
  containerNames: [postgres]
  mode: one
  selector: {labelSelectors: {app: orders-db}}
  duration: 5m
---
apiVersion: chaos-mesh.org/v1alpha1
kind: PodChaos
metadata: {name: away, namespace: shop}
spec:
  action: pod-failure
  mode: one
  selector: {labelSelectors: {app: orders-db}}
  duration: 5m
