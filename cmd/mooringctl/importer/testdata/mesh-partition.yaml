# One of the orders databases loses the others, and another the network of the office.
apiVersion: chaos-mesh.org/v1alpha1
kind: NetworkChaos
metadata: {name: alone, namespace: chaos}
spec:
  action: partition
  mode: one
  selector: {namespaces: [shop], labelSelectors: {app: orders-db}}
  direction: both
  target:
    mode: all
    selector: {namespaces: [shop], labelSelectors: {app: orders-db}}
  duration: 45s
---
apiVersion: chaos-mesh.org/v1alpha1
kind: NetworkChaos
metadata: {name: no-office, namespace: shop}
spec:
  action: partition
  mode: fixed
  value: "2"
  selector:
    pods: {shop: [orders-1, orders-0]}
    labelSelectors: {app: orders-db}
  direction: to
  externalTargets: [172.20.0.0/16, 172.21.3.4]
  duration: 2m
---
apiVersion: chaos-mesh.org/v1alpha1
kind: NetworkChaos
metadata: {name: no-frontend, namespace: shop}
spec:
  action: partition
  mode: all
  selector: {labelSelectors: {app: orders-db}}
  target: {mode: all, selector: {labelSelectors: {app: frontend}}}
  duration: 2m
