# For two minutes one replica believes that it is half a minute earlier. Does what measures its
# lag by the times of commits take it for ahead of its primary?
apiVersion: mooring.dev/v1alpha1
kind: ChaosExperiment
metadata:
  name: clock-behind
  namespace: shop
spec:
  target:
    policy: orders
    role: replica
  fault:
    clockSkew:
      accept: Damage
      offset: -30s
  duration: 2m
