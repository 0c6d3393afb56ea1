apiVersion: chaos-mesh.org/v1alpha1
kind: IOChaos
metadata: {name: unreadable, namespace: shop}
spec:
  action: fault
  errno: 5
  methods: [read]
  percent: 20
  mode: one
  selector: {labelSelectors: {app: orders-db}}
  containerNames: [postgres]
  volumePath: /var/lib/postgresql/data
  path: /var/lib/postgresql/data/base/**/*
  duration: 30s
---
apiVersion: chaos-mesh.org/v1alpha1
kind: IOChaos
metadata: {name: no-space, namespace: shop}
spec:
  action: fault
  errno: 28
  mode: one
  selector: {labelSelectors: {app: orders-db}}
  volumePath: /var/lib/postgresql/data
  path: /var/lib/postgresql/data/**/*
  duration: 30s
---
apiVersion: chaos-mesh.org/v1alpha1
kind: IOChaos
metadata: {name: gone, namespace: shop}
spec:
  action: fault
  errno: 2
  methods: [open, getattr]
  mode: one
  selector: {labelSelectors: {app: orders-db}}
  volumePath: /var/lib/postgresql/data/
  path: /var/lib/postgresql/data/pg_wal
  duration: 30s
---
apiVersion: chaos-mesh.org/v1alpha1
kind: IOChaos
metadata: {name: slow-writes, namespace: shop}
spec:
  action: latency
  delay: 25ms
  methods: [write, fsync]
  percent: 100
  mode: one
  selector: {labelSelectors: {app: orders-db}}
  volumePath: /var/lib/postgresql/data
  duration: 30s
