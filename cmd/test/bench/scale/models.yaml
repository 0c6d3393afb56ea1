# The objects of a bank are copies of these, after the API server has added its defaults and managed fields.
pod:
  metadata:
    namespace: default
    name: model
    labels: {app: model, app.kubernetes.io/name: model, app.kubernetes.io/instance: model, app.kubernetes.io/managed-by: Helm}
    annotations:
      checksum/config: 5f2b1c9e7a3d48606f1e2d3c4b5a69788796a5b4c3d2e1f00f1e2d3c4b5a6978
      prometheus.io/scrape: "true"
      prometheus.io/port: "9187"
    ownerReferences:
    - {apiVersion: apps/v1, kind: StatefulSet, name: model, uid: 0b0b0b0b-1111-4222-8333-444455556666, controller: true, blockOwnerDeletion: true}
  spec:
    nodeName: model
    serviceAccountName: workload
    securityContext: {fsGroup: 26, runAsUser: 26, runAsGroup: 26}
    containers:
    - name: server
      image: registry.example/postgresql:17
      env:
      - &name {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
      - &namespace {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
      - &password {name: PASSWORD, valueFrom: {secretKeyRef: {name: login, key: password}}}
      - {name: PGDATA, value: /var/lib/postgresql/data/pgdata}
      - {name: PGPORT, value: "5432"}
      - {name: PGHOST, value: /run/postgresql}
      - {name: TMPDIR, value: /run/tmp}
      - {name: LOG_LEVEL, value: info}
      - {name: TZ, value: UTC}
      - {name: LANG, value: en_US.UTF-8}
      ports: [{name: postgres, containerPort: 5432}, {name: status, containerPort: 8000}]
      volumeMounts:
      - {name: data, mountPath: /var/lib/postgresql/data}
      - {name: shm, mountPath: /dev/shm}
      - {name: config, mountPath: /etc/server}
      - &token {name: kube-api-access, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
      securityContext: &restricted
        {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}, readOnlyRootFilesystem: true, runAsNonRoot: true}
      livenessProbe: {httpGet: {path: /healthz, port: 8000}, timeoutSeconds: 5}
      readinessProbe: {httpGet: {path: /readyz, port: 8000}, timeoutSeconds: 5}
      resources: &small {limits: {cpu: 100m, memory: 128Mi}, requests: {cpu: 100m, memory: 128Mi}}
    - name: metrics
      image: registry.example/exporter:1
      env: [*name, *namespace, *password]
      ports: [{name: metrics, containerPort: 9187}]
      volumeMounts: [*token]
      securityContext: *restricted
      resources: *small
    volumes:
    - {name: data, emptyDir: {}}
    - {name: shm, emptyDir: {medium: Memory}}
    - {name: config, configMap: {name: server}}
    - name: kube-api-access
      projected:
        sources:
        - serviceAccountToken: {path: token, expirationSeconds: 3607}
        - configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: ca.crt}]}
        - downwardAPI: {items: [{path: namespace, fieldRef: {fieldPath: metadata.namespace}}]}
  status:
    phase: Running
    qosClass: Guaranteed
    hostIP: 192.0.2.1
    podIP: 192.0.2.2
    startTime: &started "2026-01-05T10:00:00Z"
    conditions:
    - {type: Ready, status: "True", lastTransitionTime: *started}
    - {type: Initialized, status: "True", lastTransitionTime: *started}
    - {type: ContainersReady, status: "True", lastTransitionTime: *started}
    - {type: PodScheduled, status: "True", lastTransitionTime: *started}
    containerStatuses:
    - name: server
      ready: true
      started: true
      image: registry.example/postgresql:17
      imageID: registry.example/postgresql@sha256:0f1e2d3c4b5a69780f1e2d3c4b5a69780f1e2d3c4b5a69780f1e2d3c4b5a6978
      containerID: containerd://8796a5b4c3d2e1f08796a5b4c3d2e1f08796a5b4c3d2e1f08796a5b4c3d2e1f0
      state: {running: {startedAt: *started}}
      resources: *small
    - name: metrics
      ready: true
      started: true
      image: registry.example/exporter:1
      imageID: registry.example/exporter@sha256:1f1e2d3c4b5a69780f1e2d3c4b5a69780f1e2d3c4b5a69780f1e2d3c4b5a6978
      containerID: containerd://9796a5b4c3d2e1f08796a5b4c3d2e1f08796a5b4c3d2e1f08796a5b4c3d2e1f0
      state: {running: {startedAt: *started}}
      resources: *small
node:
  metadata:
    name: model
    labels: {kubernetes.io/os: linux, kubernetes.io/arch: amd64, node.kubernetes.io/instance-type: large, topology.kubernetes.io/region: east}
    annotations: {node.alpha.kubernetes.io/ttl: "30", volumes.kubernetes.io/controller-managed-attach-detach: "true"}
  status:
    addresses: [{type: InternalIP, address: 192.0.2.1}]
    conditions:
    - {type: MemoryPressure, status: "False", reason: KubeletHasSufficientMemory, lastTransitionTime: *started}
    - {type: DiskPressure, status: "False", reason: KubeletHasNoDiskPressure, lastTransitionTime: *started}
    - {type: PIDPressure, status: "False", reason: KubeletHasSufficientPID, lastTransitionTime: *started}
    - {type: Ready, status: "True", reason: KubeletReady, lastTransitionTime: *started}
service:
  metadata:
    namespace: default
    name: model
    labels: {app.kubernetes.io/name: model, app.kubernetes.io/instance: model, app.kubernetes.io/managed-by: Helm}
    annotations: {meta.helm.sh/release-name: model, meta.helm.sh/release-namespace: default}
  spec:
    selector: {app: model}
    ports: [{name: postgres, port: 5432}, {name: metrics, port: 9187}]
claim:
  metadata:
    namespace: default
    name: model
    annotations: {pv.kubernetes.io/bind-completed: "yes", pv.kubernetes.io/bound-by-controller: "yes"}
  spec: {accessModes: [ReadWriteOnce], storageClassName: local, volumeName: model, resources: {requests: {storage: 1Ti}}}
  status: {phase: Bound, accessModes: [ReadWriteOnce], capacity: {storage: 1Ti}}
volume:
  metadata:
    name: model
    annotations: {pv.kubernetes.io/provisioned-by: local.example}
  spec:
    accessModes: [ReadWriteOnce]
    storageClassName: local
    capacity: {storage: 1Ti}
    local: {path: /mnt/data}
    nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [model]}]}]}}
  status: {phase: Bound}
resize:
  metadata: {namespace: default, name: model}
  spec: {target: {policy: model}, resources: {cpu: "4"}}
  status:
    observedGeneration: 1
    phase: Complete
    requestedBy: dba@bank.example
    progress: 5/5
    percent: 100
    conditions:
    - {type: Accepted, status: "True", reason: Accepted, message: all 5 instances can be resized, lastTransitionTime: *started}
    - {type: Complete, status: "True", reason: Complete, message: all 5 instances have the new size, lastTransitionTime: *started}
    targets:
    - {pod: model, container: server, state: Verified, method: kubelet, from: {cpu: "3"}, asked: {cpu: "4"}, percent: 100}
experiment:
  metadata: {namespace: default, name: model}
  spec: {target: {policy: model, role: replica}, fault: {networkDelay: {delay: 100ms}}, duration: 1m}
  status:
    observedGeneration: 1
    phase: Recovered
    requestedBy: dba@bank.example
    fault: net-delay delay=100ms
    report: model-report
    hits: 4711
    conditions:
    - {type: TargetsResolved, status: "True", reason: Resolved, message: 1 of 4 replicas is selected, lastTransitionTime: *started}
    - {type: RecoveryVerified, status: "True", reason: Verified, message: all changes were reverted, lastTransitionTime: *started}
    targets:
    - {pod: model, state: Ended, reason: deadline, recovered: true, hits: 4711, changes: [netem delay 100ms]}
