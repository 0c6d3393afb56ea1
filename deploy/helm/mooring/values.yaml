# What the defaults render is what `kubectl kustomize deploy/base` does; a test
# compares them. There is one Mooring in a cluster, so names are fixed.

# Tag of both images; the chart's appVersion when empty.
tag: ""
imagePullPolicy: ""
imagePullSecrets: []

tls:
  # existingSecret: the two Secrets below are there, or will be (`mooringctl certs`).
  # certManager: cert-manager makes and renews them.
  mode: existingSecret
  agentSecret: mooring-agent-tls
  controllerSecret: mooring-controller-tls

# Two PriorityClasses, for agents and controller. Nobody is evicted for them.
priorityClasses: true

agent:
  image: mooring-agent
  # Faults that may hit a node as a whole: node-isolate, node-restart, node-power-off. The
  # policies of all databases there have to allow them, too.
  nodeFaults: []
  # For a policy's spec.probe.socketUser that is not root in the server's container: the agent gets
  # the capability SETUID.
  socketLogins: false
  # Where the container runtime serves the kubelet, a path on the nodes, if that is not the usual
  # one of containerd, k3s, RKE2, CRI-O or iSulad.
  runtimeSocket: ""
  # Where records of slow, failed and audited statements go: stdout, or a file below
  # /var/lib/mooring on each node, as in /var/lib/mooring/records.jsonl. Empty: no audit is kept.
  records: ""
  # Other flags of the agent, and what has to be mounted for them. For commands of your own:
  #   extraArgs: [--commands=/opt/mooring/commands.json]
  #   extraVolumes: [{name: commands, hostPath: {path: /opt/mooring, type: Directory}}]
  #   extraVolumeMounts: [{name: commands, mountPath: /opt/mooring, readOnly: true}]
  extraArgs: []
  extraVolumes: []
  extraVolumeMounts: []
  # How many nodes may be without a ready agent while agents are replaced, a number or a
  # percentage. Nodes that are down count.
  maxUnavailable: 1
  nodeSelector:
    kubernetes.io/os: linux
  # All taints: databases run on tainted nodes, too.
  tolerations:
  - operator: Exists
  # No CPU limit: an agent that is held back measures late and ends faults late.
  resources:
    requests:
      cpu: 100m
      memory: 160Mi
    limits:
      memory: 320Mi

controller:
  image: mooring-controller
  replicas: 2
  # Publish what is free on NUMA zones as NodeResourceTopologies, for the scheduler's
  # plugin NodeResourceTopologyMatch; needs their CRD.
  nodeTopologies: false
  # URL of the cluster's Prometheus, for experiments with spec.metrics, and the port of its
  # pods, which the network policy lets through.
  prometheus: ""
  prometheusPort: 9090
  # Keep the reports of experiments as files as well, in a bucket: s3://BUCKET/PREFIX?region=R,
  # with endpoint=HOST:PORT where it is not Amazon's, the port that the network policy lets
  # through for it, and the Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
  reports: ""
  reportsPort: 443
  reportsSecret: ""
  # Or in a PersistentVolumeClaim of this namespace. Every replica mounts it: it has to be
  # ReadWriteMany, or replicas 1.
  reportsClaim: ""
  # Serve the page for people on the loopback interface of the controller's pods.
  page: false
  # Have the API server ask the controller before it takes experiments, resizes and policies.
  webhook: false
  # Answer kube-scheduler as its extender, so that new databases stop at the blue line of a
  # NodePool; needs the Secret mooring-extender-tls, and a scheduler that is told to ask.
  extender: false
  # Namespaces whose pods the controller may delete, for experiments with podKill.
  podKillNamespaces: []
  nodeSelector:
    kubernetes.io/os: linux
  tolerations: []
  resources:
    requests:
      cpu: 50m
      memory: 64Mi
    limits:
      cpu: "1"
      memory: 1Gi

networkPolicy:
  enabled: true

# Needs the Prometheus operator's ServiceMonitor.
serviceMonitor:
  enabled: false

# Recording rules and alerts; needs the Prometheus operator's PrometheusRule.
prometheusRule:
  enabled: false

# Dashboards as ConfigMaps, with the labels that the sidecar of Grafana looks for.
dashboards:
  enabled: false
  labels:
    grafana_dashboard: "1"
