# Partitions the instances in zone-b from all nodes and pods in other zones for one minute. The experiment
# is rejected if zone-b has half of the instances or more, unless the policy's chaos.maxAffected allows it.
# A majority of voters also needs chaos.allowQuorumLoss.
apiVersion: mooring.dev/v1alpha1
kind: ChaosExperiment
metadata:
  name: partitioned-zone
  namespace: shop
spec:
  target:
    policy: orders
    site:
      # Any node label can define a site. This one is the default.
      label: topology.kubernetes.io/zone
      value: zone-b
    count: 100%
  fault:
    networkPartition:
      # Use Instances to cut only the traffic with the database instances in other zones.
      otherSites: All
  duration: 1m
