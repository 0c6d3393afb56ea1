# The defaults render the same objects as `kubectl kustomize deploy/base`, plus the TLS Secrets.
# Before Kubernetes 1.30, the chart adapts them to the version. Pass --kube-version to `helm template`.
# A cluster can have only one Mooring installation, so object names are fixed.

# Registry of both images, such as registry.example.com/mooring.
registry: ""
# Tag of both images. Defaults to the chart's appVersion.
tag: ""
imagePullPolicy: ""
imagePullSecrets: []

tls:
  # auto: use the two Secrets below if they exist. Otherwise generate them, valid for 10 years,
  #   and keep them across upgrades. `helm template` and Argo CD cannot look up Secrets and
  #   render none: use certManager, or run `kubectl mooring install --certificates-only`.
  # existingSecret: you provide both Secrets.
  # certManager: cert-manager issues and renews the certificates.
  mode: auto
  agentSecret: mooring-agent-tls
  controllerSecret: mooring-controller-tls

# Create PriorityClasses for the agents and the controller. They never preempt other pods.
priorityClasses: true

# Create PodSecurityPolicies, for Kubernetes 1.24 and earlier if it enforces them.
podSecurityPolicy: false

agent:
  # If the name contains a "/", `registry` is not added to it.
  image: mooring-agent
  # Pin the image, as sha256:HEX. A digest overrides the tag, so change it in every upgrade.
  digest: ""
  # Node-wide faults to allow: node-isolate, node-restart, node-power-off. The policies of all
  # databases on a node must also allow them. Add node-restart-no-sync to let node-restart skip the
  # sync, which loses the unflushed writes of every pod on the node.
  nodeFaults: []
  # Make the agents privileged, so that the fault disk-delay can use device-mapper.
  diskDelay: false
  # Grant the capability SETUID. Required if a policy's spec.probe.socketUser is not root.
  socketLogins: false
  # Read statements inside TLS, unless a policy sets tlsText to false. With false, no policy can turn it on.
  # auto is true, except that `helm upgrade` keeps the setting of the installed agents.
  tlsText: auto
  # Path of the container runtime's CRI socket on the nodes. Leave empty for the default path of
  # containerd, k3s, RKE2, CRI-O, iSulad or Docker.
  runtimeSocket: ""
  # Where to write slow, failed and audited statements: stdout, or a file below /var/lib/mooring
  # on each node, such as /var/lib/mooring/records.jsonl. If empty, no audit log is kept.
  records: ""
  # Additional agent flags and the volumes that they require. For example, for custom commands:
  #   extraArgs: [--commands=/opt/mooring/commands.json]
  #   extraVolumes: [{name: commands, hostPath: {path: /opt/mooring, type: Directory}}]
  #   extraVolumeMounts: [{name: commands, mountPath: /opt/mooring, readOnly: true}]
  extraArgs: []
  extraVolumes: []
  extraVolumeMounts: []
  extraEnv: []
  podLabels: {}
  podAnnotations: {}
  affinity: {}
  # Number or percentage of nodes that can be without a ready agent during a rollout. Nodes that
  # are down count toward this limit.
  maxUnavailable: 1
  nodeSelector:
    kubernetes.io/os: linux
  # Tolerate all taints, because databases also run on tainted nodes.
  tolerations:
  - operator: Exists
  # There is no CPU limit, because a throttled agent measures late and ends faults late.
  resources:
    requests:
      cpu: 100m
      memory: 384Mi
    limits:
      memory: 768Mi

controller:
  # If the name contains a "/", `registry` is not added to it.
  image: mooring-controller
  # Pin the image, as sha256:HEX. A digest overrides the tag, so change it in every upgrade.
  digest: ""
  replicas: 2
  # Publish the free capacity of NUMA zones as NodeResourceTopology objects, for the scheduler
  # plugin NodeResourceTopologyMatch. Requires their CRD.
  nodeTopologies: false
  # Let the controller expand the PersistentVolumeClaims of databases whose policy requests it.
  volumeExpansion: false
  # URL of Prometheus, for experiments with spec.metrics.
  prometheus: ""
  # Port of the Prometheus pods. The network policy allows egress to it.
  prometheusPort: 9090
  # Also store experiment reports in a bucket: s3://BUCKET/PREFIX?region=REGION. Add
  # endpoint=HOST:PORT for a service other than Amazon S3.
  reports: ""
  # Port of the bucket's endpoint. The network policy allows egress to it.
  reportsPort: 443
  # Secret that contains AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
  reportsSecret: ""
  # Store the reports in this PersistentVolumeClaim instead of a bucket. Every replica mounts it,
  # so it must be ReadWriteMany unless replicas is 1.
  reportsClaim: ""
  # Serve the web UI on the loopback interface of the controller pods.
  page: false
  # Validate experiments, resizes and policies with an admission webhook.
  webhook: false
  # Record who changes Mooring resources, with a webhook that never rejects a request.
  recordUsers: true
  # Serve a kube-scheduler extender that keeps new databases below a NodePool's blue threshold.
  # Requires the Secret mooring-extender-tls and a scheduler that is configured to call it.
  extender: false
  # Namespaces in which the controller can delete pods, for experiments with podKill.
  podKillNamespaces: []
  # Additional flags, such as --prometheus-token-file, and the variables and volumes that they require.
  extraArgs: []
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []
  podLabels: {}
  podAnnotations: {}
  # Unless this sets podAntiAffinity, the replicas prefer different nodes.
  affinity: {}
  nodeSelector:
    kubernetes.io/os: linux
  tolerations: []
  # Enough for 1,000 nodes. See "Controller size" in docs/reference/installation.md.
  resources:
    requests:
      cpu: 500m
      memory: 512Mi
    limits:
      cpu: "1"
      memory: 1Gi

# A database client that measures write downtime and lost commits in experiments with spec.canary.
# It uses the controller's image.
canary:
  enabled: false
  extraArgs: []
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []
  podLabels: {}
  podAnnotations: {}
  affinity: {}
  # Run it where your applications run, and not on a node that a drill takes down.
  nodeSelector:
    kubernetes.io/os: linux
  tolerations: []
  # There is no CPU limit, because throttling would distort the measurements.
  resources:
    requests:
      cpu: 50m
      memory: 64Mi
    limits:
      memory: 512Mi

# Require TLS and a Kubernetes token for all metrics, not only for statement texts. The ServiceMonitors follow this setting.
secureMetrics: false

# Require accept: Damage for a harmful fault unless the database is verified to recover from it with its data.
requireVerified: true

networkPolicy:
  enabled: true

# Requires the ServiceMonitor CRD of the Prometheus Operator.
serviceMonitor:
  enabled: false
  # Labels that your Prometheus selects. For kube-prometheus-stack, set release to its release name.
  labels: {}

# Recording rules and alerts. Requires the PrometheusRule CRD of the Prometheus Operator.
prometheusRule:
  enabled: false
  labels: {}

# Grafana dashboards as ConfigMaps, with the labels that Grafana's sidecar selects.
dashboards:
  enabled: false
  labels:
    grafana_dashboard: "1"
