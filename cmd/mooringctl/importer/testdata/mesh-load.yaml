# Both kinds of load at once, from now on until somebody deletes it.
apiVersion: chaos-mesh.org/v1alpha1
kind: StressChaos
metadata: {name: busy, namespace: shop}
spec:
  mode: one
  selector: {labelSelectors: {app: orders-db}}
  stressors:
    cpu: {workers: 2, load: 70}
    memory: {workers: 1, size: 85%, oomScoreAdj: -500}
