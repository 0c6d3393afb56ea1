# Makes the primary's log archive volume appear full for one minute. The policy must have an entry
# named archive in spec.directories.
apiVersion: mooring.dev/v1alpha1
kind: ChaosExperiment
metadata:
  name: full-archive
  namespace: shop
spec:
  target:
    policy: orders
    role: primary
  fault:
    diskFull:
      directory: archive
      accept: Damage
  duration: 1m
