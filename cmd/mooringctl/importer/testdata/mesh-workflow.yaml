apiVersion: chaos-mesh.org/v1alpha1
kind: Workflow
metadata: {name: failover, namespace: shop}
spec:
  entry: all
  templates:
  - {name: all, templateType: Serial, deadline: 10m, children: [degrade, rest, kill, rest]}
  - {name: degrade, templateType: Parallel, children: [slow, no-dns, rest]}
  - {name: rest, templateType: Suspend, deadline: 45s}
  - {name: unused, templateType: Suspend, deadline: 1s}
  - name: slow
    templateType: NetworkChaos
    deadline: 20s
    networkChaos:
      action: delay
      mode: one
      selector: {pods: {shop: [orders-2]}}
      delay: {latency: 15ms}
      target: {mode: all, selector: {namespaces: [web], labelSelectors: {app: checkout}}}
  - name: no-dns
    templateType: DNSChaos
    deadline: 30s
    dnsChaos: {action: error, mode: one, selector: {pods: {shop: [orders-2]}}}
  - name: kill
    templateType: Schedule
    deadline: 1m
    schedule:
      schedule: "@every 20s"
      type: PodChaos
      podChaos: {action: pod-kill, mode: one, selector: {labelSelectors: {app: orders-db, role: replica}}}
