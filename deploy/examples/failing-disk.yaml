# Fails half of the primary's writes with EIO for ten seconds. Check that the cluster fails over
# without losing data. With dryRun, Mooring only writes the plan to the status.
apiVersion: mooring.dev/v1alpha1
kind: ChaosExperiment
metadata:
  name: failing-disk
  namespace: shop
spec:
  target:
    policy: orders
    role: primary
  fault:
    ioError:
      operations: Write
      percent: 50
      accept: Damage
  duration: 10s
  dryRun: true
