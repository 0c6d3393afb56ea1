# A custom fault that makes the backup volume on the primary's node unresponsive for one minute. The
# node administrator must allow the command first: see "Custom commands" in docs/reference/experiments.md.
apiVersion: mooring.dev/v1alpha1
kind: ChaosExperiment
metadata:
  name: stale-backup-volume
  namespace: shop
spec:
  target:
    policy: orders
    role: primary
  fault:
    customCommand:
      command: stale-mount
      arguments:
        volume: backup-1
  duration: 1m
