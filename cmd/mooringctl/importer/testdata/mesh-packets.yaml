# Every way in which packets can suffer, as `kubectl get -o yaml` prints them.
apiVersion: v1
kind: List
items:
- apiVersion: chaos-mesh.org/v1alpha1
  kind: NetworkChaos
  metadata:
    name: lossy
    namespace: shop
    uid: 9f0e
    generation: 3
    labels: {team: storage}
    annotations: {kubectl.kubernetes.io/last-applied-configuration: "{}"}
  spec:
    action: loss
    mode: fixed-percent
    value: "50"
    selector: {labelSelectors: {app: orders-db}}
    loss: {loss: "2.5", correlation: "0"}
    duration: 30s
  status: {conditions: []}
- apiVersion: chaos-mesh.org/v1alpha1
  kind: NetworkChaos
  metadata: {name: twice, namespace: shop}
  spec:
    action: duplicate
    mode: fixed-percent
    value: 34
    selector:
      expressionSelectors: [{key: tier, operator: NotIn, values: [cache, web]}]
    duplicate: {duplicate: "12"}
    duration: 30s
- apiVersion: chaos-mesh.org/v1alpha1
  kind: NetworkChaos
  metadata: {name: spoilt, namespace: shop}
  spec:
    action: corrupt
    mode: all
    selector: {fieldSelectors: {metadata.name: orders-2}}
    corrupt: {corrupt: "1"}
    duration: 30s
- apiVersion: chaos-mesh.org/v1alpha1
  kind: NetworkChaos
  metadata: {name: disordered, namespace: shop}
  spec:
    action: delay
    mode: one
    selector: {labelSelectors: {app: orders-db}, podPhaseSelectors: [Running]}
    delay: {latency: 8ms, jitter: 2ms, reorder: {reorder: "40", correlation: "10", gap: 1}}
    duration: 30s
- apiVersion: chaos-mesh.org/v1alpha1
  kind: NetworkChaos
  metadata: {name: far-away, namespace: shop}
  spec:
    action: netem
    mode: one
    selector: {labelSelectors: {app: orders-db}}
    delay: {latency: 80ms, jitter: 4ms}
    loss: {loss: "0.2"}
    duplicate: {duplicate: "0"}
    rate: {rate: 10mbps}
    duration: 30s
- apiVersion: chaos-mesh.org/v1alpha1
  kind: NetworkChaos
  metadata: {name: narrow, namespace: shop}
  spec:
    action: bandwidth
    mode: one
    selector: {labelSelectors: {app: orders-db}}
    bandwidth: {rate: 3mbps, limit: 20971, buffer: 10000}
    duration: 30s
- apiVersion: chaos-mesh.org/v1alpha1
  kind: NetworkChaos
  metadata: {name: narrow, namespace: shop}
  spec:
    action: netem
    mode: one
    selector: {labelSelectors: {app: orders-db}}
    rate: {rate: 512 kbps}
    duration: 30s
