apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata: {name: orders}
spec:
  instances: 3
  imageName: mooring.local/postgres:15
  imagePullPolicy: Never
  postgresUID: 102
  postgresGID: 104
  # A deleted primary does not wait for its clients to disconnect.
  smartShutdownTimeout: 1
  logLevel: warning
  resources:
    requests: {cpu: 200m, memory: 256Mi}
    limits: {cpu: "2", memory: 512Mi}
  bootstrap:
    initdb:
      database: witness
      owner: witness
      secret: {name: orders-witness}
      walSegmentSize: 4
  postgresql:
    parameters:
      shared_buffers: 32MB
      jit: "off"
      autovacuum: "off"
      wal_sender_timeout: 30s
      wal_receiver_timeout: 30s
  # Each probe starts pg_isready and a backend, which takes an emulated node about a second.
  probes:
    startup: {periodSeconds: 10, timeoutSeconds: 30}
    readiness: {periodSeconds: 20, timeoutSeconds: 20, failureThreshold: 2}
    liveness:
      periodSeconds: 120
      timeoutSeconds: 60
      isolationCheck: {connectionTimeout: 10000, requestTimeout: 10000}
  storage: {size: 1Gi, storageClass: local}
---
apiVersion: v1
kind: Secret
metadata: {name: orders-witness}
type: kubernetes.io/basic-auth
stringData: {username: witness, password: witness}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: orders-1}
spec:
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteOnce]
  storageClassName: local
  claimRef: {namespace: shop, name: orders-1}
  hostPath: {path: /state/volumes/orders-1, type: Directory}
  nodeAffinity:
    required:
      nodeSelectorTerms:
      - matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [node1]}]
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: orders-2}
spec:
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteOnce]
  storageClassName: local
  claimRef: {namespace: shop, name: orders-2}
  hostPath: {path: /state/volumes/orders-2, type: Directory}
  nodeAffinity:
    required:
      nodeSelectorTerms:
      - matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [node1]}]
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: orders-3}
spec:
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteOnce]
  storageClassName: local
  claimRef: {namespace: shop, name: orders-3}
  hostPath: {path: /state/volumes/orders-3, type: Directory}
  nodeAffinity:
    required:
      nodeSelectorTerms:
      - matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [node2]}]
