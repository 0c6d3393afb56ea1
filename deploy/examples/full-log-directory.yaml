# Makes only the write-ahead log directory of one replica appear full for 20 seconds. The fault is
# injected again if the container restarts.
apiVersion: mooring.dev/v1alpha1
kind: ChaosExperiment
metadata:
  name: full-log-directory
  namespace: shop
spec:
  target:
    policy: orders
    role: replica
  fault:
    diskFull:
      path: pg_wal
      accept: Damage
  duration: 20s
  onContainerRestart: Resume
