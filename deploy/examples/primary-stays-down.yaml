# Nothing can be started in the primary's pod for two minutes. Kill its server meanwhile, and it
# stays down without any change to its pod: who takes over? A second experiment would wait for the
# end of this one, unless both are of one ChaosWorkflow; `mooringctl fault start container-kill` on
# its node does not.
apiVersion: mooring.dev/v1alpha1
kind: ChaosExperiment
metadata:
  name: primary-stays-down
  namespace: shop
spec:
  target:
    policy: orders
    role: primary
  fault:
    startDenied: {}
  duration: 2m
