apiVersion: mooring.dev/v1alpha1
kind: ChaosSchedule
metadata: {name: every-minute}
spec:
  schedule: "* * * * *"
  timeZone: UTC
  experiment:
    target: {policy: orders, role: replica}
    fault:
      networkDelay: {delay: 50ms}
    duration: 5s
    startingDeadline: 5m
