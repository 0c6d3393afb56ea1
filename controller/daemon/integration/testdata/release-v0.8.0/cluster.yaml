apiVersion: v1
items:
- apiVersion: mooring.dev/v1alpha1
  kind: DatabasePolicy
  metadata:
    annotations:
      users.mooring.dev/created: admin
    creationTimestamp: "2027-01-05T17:52:12Z"
    generation: 1
    name: orders
    namespace: default
    resourceVersion: "726"
    uid: 0c2ce5ea-2612-4a42-a116-45f99df90a76
  spec:
    access: Steady
    chaos:
      allow: true
      maxDuration: 10m
    engine: postgresql
    numa: None
    probe:
      inspect: true
      plans: true
      read:
        period: 5s
      secretRef:
        name: probe-mooring
      tls: Disable
      write:
        mode: "Off"
        period: 10s
    role:
      label: role
      primaryValues:
      - primary
      - master
      - leader
      replicaValues:
      - replica
      - standby
      - secondary
      - slave
      - follower
    selector:
      matchLabels:
        app: orders
    statements:
      auditRules:
      - alert: false
        name: cards
        tables:
        - cards
      digests: true
      slowThreshold: 300ms
      text: Normalized
      tlsText: false
      top: 100
  status:
    conditions:
    - lastTransitionTime: "2027-01-05T17:52:12Z"
      message: the policy is valid
      observedGeneration: 1
      reason: Accepted
      status: "True"
      type: Accepted
    - lastTransitionTime: "2027-01-05T17:52:12Z"
      message: the agents have found all 3 instances and applied this policy to them
      observedGeneration: 1
      reason: Applied
      status: "True"
      type: Applied
    - lastTransitionTime: "2027-01-05T17:52:12Z"
      message: every database cluster has a primary
      observedGeneration: 1
      reason: PrimaryKnown
      status: "True"
      type: PrimaryKnown
    - lastTransitionTime: "2027-01-05T17:52:17Z"
      message: the active probe works on 3 of 3 instances
      observedGeneration: 1
      reason: Probed
      status: "True"
      type: Probed
    health: warning
    instances:
    - cluster: orders
      container: main
      database: orders
      finding: 3 statements blocked on a lock held by a session that is idle in transaction
        (lock-shaped-wait)
      health: warning
      node: node
      pod: orders-0
      ready: true
      role: primary
      shard: orders
      state: up
    - cluster: orders
      container: main
      database: orders
      health: ok
      node: node
      pod: orders-1
      ready: true
      role: replica
      shard: orders
      state: up
    - cluster: orders
      container: main
      database: orders
      health: ok
      node: node
      pod: orders-2
      ready: true
      role: replica
      shard: orders
      state: up
    matched: 3
    observedGeneration: 1
    ready: 3
    shardStates:
    - acceptsWrites: true
      cluster: orders
      database: orders
      members:
      - copy: current
        node: node
        pod: orders-0
        reported: true
        since: "2027-01-05T17:52:16Z"
      - copy: current
        node: node
        pod: orders-1
        reported: true
        since: "2027-01-05T17:52:13Z"
      - copy: current
        node: node
        pod: orders-2
        reported: true
        since: "2027-01-05T17:52:17Z"
      name: orders
      primary: orders-0
      since: "2027-01-05T17:52:12Z"
      state: writable
    shards:
      orders-0: orders
      orders-1: orders
      orders-2: orders
- apiVersion: mooring.dev/v1alpha1
  kind: InstanceResize
  metadata:
    annotations:
      mooring.dev/uid: e1563a75-1f9b-4c9c-b284-5c2baabe7c85
      users.mooring.dev/created: admin
    creationTimestamp: "2027-01-05T17:52:43Z"
    generation: 1
    name: grow
    namespace: default
    resourceVersion: "579"
    uid: e1563a75-1f9b-4c9c-b284-5c2baabe7c85
  spec:
    cache: Leave
    resources:
      cpu: 1200m
    target:
      policy: orders
    timeout: 2m0s
  status:
    conditions:
    - lastTransitionTime: "2027-01-05T17:52:44Z"
      message: 3 targets were checked by a dry run
      observedGeneration: 1
      reason: Accepted
      status: "True"
      type: Accepted
    - lastTransitionTime: "2027-01-05T17:52:47Z"
      message: all 3 instances have the new size, verified in their cgroups
      observedGeneration: 1
      reason: Verified
      status: "True"
      type: Complete
    observedGeneration: 1
    percent: 100
    phase: Complete
    progress: 3/3
    requestedBy: admin
    targets:
    - asked:
        cpu: 1200m
      container: main
      finishedAt: "2027-01-05T17:52:45.072287Z"
      from:
        cpu: "1"
      message: 'cgroup limits: 1.2 CPUs, 512Mi'
      method: kubelet
      node: node
      percent: 100
      pod: orders-1
      role: replica
      startedAt: "2027-01-05T17:52:44.099401Z"
      state: Verified
      uid: 45befcc1-f7ea-41fd-ab58-31ad4b46dc6b
    - asked:
        cpu: 1200m
      container: main
      finishedAt: "2027-01-05T17:52:46.075197Z"
      from:
        cpu: "1"
      message: 'cgroup limits: 1.2 CPUs, 512Mi'
      method: kubelet
      node: node
      percent: 100
      pod: orders-2
      role: replica
      startedAt: "2027-01-05T17:52:45.084302Z"
      state: Verified
      uid: 81e59841-a015-4e73-acb5-cdce91b4072d
    - asked:
        cpu: 1200m
      container: main
      finishedAt: "2027-01-05T17:52:47.074004Z"
      from:
        cpu: "1"
      message: 'cgroup limits: 1.2 CPUs, 512Mi'
      method: kubelet
      node: node
      percent: 100
      pod: orders-0
      role: primary
      startedAt: "2027-01-05T17:52:46.089756Z"
      state: Verified
      uid: b9eb0cc0-6b56-459c-bb64-9d9d5206592f
- apiVersion: mooring.dev/v1alpha1
  kind: ChaosExperiment
  metadata:
    annotations:
      mooring.dev/uid: 9181eca3-af55-4e34-a26b-2746417faebc
      users.mooring.dev/created: admin
    creationTimestamp: "2027-01-05T17:52:47Z"
    generation: 1
    name: slow-replica
    namespace: default
    resourceVersion: "585"
    uid: 9181eca3-af55-4e34-a26b-2746417faebc
  spec:
    duration: 10s
    fault:
      networkDelay:
        delay: 50ms
    onAgentRestart: End
    onContainerRestart: End
    onControlLoss: Recover
    target:
      count: 1
      pods:
      - orders-1
      policy: orders
  status:
    conditions:
    - lastTransitionTime: "2027-01-05T17:52:47Z"
      message: 'node "node" of pod "orders-1" does not support net-delay (capability
        net-delay): add netem qdisc (kernel module sch_netem; on RHEL-based systems
        it is in kernel-modules-extra and may be blacklisted in modprobe): no such
        file or directory'
      observedGeneration: 1
      reason: NotCapable
      status: "False"
      type: TargetsResolved
    observedGeneration: 1
    phase: Refused
    requestedBy: admin
- apiVersion: mooring.dev/v1alpha1
  kind: ChaosExperiment
  metadata:
    annotations:
      mooring.dev/uid: 2b9fcaf0-9896-42d6-85ab-c60503136cfc
      users.mooring.dev/created: system:serviceaccount:mooring-system:mooring-controller
    creationTimestamp: "2027-01-05T17:52:48Z"
    generation: 1
    name: small-drill.pause-replica.pause
    namespace: default
    ownerReferences:
    - apiVersion: mooring.dev/v1alpha1
      blockOwnerDeletion: true
      controller: true
      kind: ChaosWorkflow
      name: small-drill
      uid: b40d82d2-0495-4682-abd1-9802bb5a1a64
    resourceVersion: "810"
    uid: 2b9fcaf0-9896-42d6-85ab-c60503136cfc
  spec:
    duration: 5s
    fault:
      freeze: {}
    onAgentRestart: End
    onContainerRestart: End
    onControlLoss: Recover
    scenario:
      emergency:
      - Abort the experiment.
      expect: Nobody notices.
      proves: A replica may pause.
      template: short-pause
    target:
      count: 1
      policy: orders
      role: replica
  status:
    approvedBy:
    - admin (step look-first)
    conditions:
    - lastTransitionTime: "2027-01-05T17:52:48Z"
      message: 1 targets were selected and checked
      observedGeneration: 1
      reason: Resolved
      status: "True"
      type: TargetsResolved
    - lastTransitionTime: "2027-01-05T17:52:48Z"
      message: the fault had hits on every target
      observedGeneration: 1
      reason: Hits
      status: "True"
      type: EffectObserved
    - lastTransitionTime: "2027-01-05T17:52:53Z"
      message: the fault ended on "orders-2" (deadline)
      observedGeneration: 1
      reason: Over
      status: "False"
      type: Active
    - lastTransitionTime: "2027-01-05T17:52:48Z"
      message: no other failure exceeds the availability limit
      observedGeneration: 1
      reason: WithinLimit
      status: "True"
      type: WithinBlastRadius
    - lastTransitionTime: "2027-01-05T17:52:53Z"
      message: all changes were rolled back and verified on every target
      observedGeneration: 1
      reason: Verified
      status: "True"
      type: RecoveryVerified
    deadline: "2027-01-05T17:52:55.615853Z"
    endedAt: "2027-01-05T17:52:53.632081Z"
    fault: freeze
    hits: 1
    members:
    - cluster: orders
      namespace: default
      pod: orders-0
      policy: orders
      shard: orders
    - cluster: orders
      namespace: default
      pod: orders-1
      policy: orders
      shard: orders
    - cluster: orders
      namespace: default
      pod: orders-2
      policy: orders
      shard: orders
      target: true
    observedGeneration: 1
    phase: Recovered
    report: small-drill.pause-replica.pause-report-2b9fcaf0
    requestedBy: ChaosWorkflow small-drill of admin
    startedAt: "2027-01-05T17:52:48.625357Z"
    targets:
    - changes:
      - 'freeze /sys/fs/cgroup/freezer/kubepods/pod81e59841-a015-4e73-acb5-cdce91b4072d/38ca9c56d9f5ce1c104e94395e1553b20305b97a615928605eaea368d56884bc/freezer.state:
        "THAWED" -> "FROZEN"'
      cluster: orders
      deadline: "2027-01-05T17:52:53.625357Z"
      endedAt: "2027-01-05T17:52:53.632081Z"
      faultUID: 2b9fcaf0-9896-42d6-85ab-c60503136cfc-81e59841
      hits: 1
      instance: default/orders-2/main
      node: node
      pod: orders-2
      reason: deadline
      recovered: true
      role: replica
      shard: orders
      startedAt: "2027-01-05T17:52:48.625357Z"
      state: Ended
      uid: 81e59841-a015-4e73-acb5-cdce91b4072d
    verdict:
      clients: Unknown
      dataLossWindow: 0s
      message: 'The databases were affected by the fault and recovered within 58.4
        s after the fault ended. The effect on clients is unknown: the time before
        the server reads a request is not measured.'
      outcome: Recovered
      recoveryTime: 0s
      server: Affected
- apiVersion: mooring.dev/v1alpha1
  kind: ChaosWorkflow
  metadata:
    annotations:
      mooring.dev/uid: b40d82d2-0495-4682-abd1-9802bb5a1a64
      users.mooring.dev/approved.2804b1fe3ba31fd1edc9.1.1: admin
      users.mooring.dev/changed.2: admin
      users.mooring.dev/created: admin
    creationTimestamp: "2027-01-05T17:52:47Z"
    generation: 2
    name: small-drill
    namespace: default
    resourceVersion: "822"
    uid: b40d82d2-0495-4682-abd1-9802bb5a1a64
  spec:
    approved:
    - look-first
    experiments:
    - name: pause
      policy: orders
      template: short-pause
    onFailure: Stop
    steps:
    - approval:
        question: Is all well?
      name: look-first
    - name: pause-replica
      run:
      - pause
    - name: well-again
      settled:
        for: 2s
        policy: orders
  status:
    approvals:
      look-first: admin
    conditions:
    - lastTransitionTime: "2027-01-05T17:54:20Z"
      message: all 3 steps succeeded
      observedGeneration: 2
      reason: Succeeded
      status: "True"
      type: Complete
    observedGeneration: 2
    phase: Succeeded
    progress: 3/3
    report: small-drill-report-b40d82d2
    requestedBy: admin
    steps:
    - approvedBy: admin
      endedAt: "2027-01-05T17:52:48.448804Z"
      name: look-first
      startedAt: "2027-01-05T17:52:47.873586Z"
      state: Done
    - endedAt: "2027-01-05T17:54:18.686266Z"
      experiments:
      - name: small-drill.pause-replica.pause
        outcome: Recovered
        phase: Recovered
      name: pause-replica
      startedAt: "2027-01-05T17:52:48.488891Z"
      state: Done
    - endedAt: "2027-01-05T17:54:20.746575Z"
      name: well-again
      startedAt: "2027-01-05T17:54:18.701863Z"
      state: Done
    templates:
      short-pause: 216e2b5b-47f7-4ae9-9ae9-7ca22d1d687a/1
- apiVersion: mooring.dev/v1alpha1
  kind: ChaosTemplate
  metadata:
    creationTimestamp: "2027-01-05T17:52:43Z"
    generation: 1
    name: short-pause
    namespace: default
    resourceVersion: "535"
    uid: 216e2b5b-47f7-4ae9-9ae9-7ca22d1d687a
  spec:
    emergency:
    - Abort the experiment.
    expect: Nobody notices.
    experiment:
      duration: 5s
      fault:
        freeze: {}
      onAgentRestart: End
      onContainerRestart: End
      onControlLoss: Recover
      target:
        count: 1
        role: replica
    proves: A replica may pause.
- apiVersion: mooring.dev/v1alpha1
  kind: ChaosSchedule
  metadata:
    annotations:
      users.mooring.dev/created: admin
    creationTimestamp: "2027-01-05T17:52:43Z"
    generation: 1
    name: yearly
    namespace: default
    resourceVersion: "538"
    uid: 403beca3-66d4-420f-8fd4-ecd83e0cdaa0
  spec:
    concurrency: Forbid
    experiment:
      duration: 5s
      fault:
        freeze: {}
      onAgentRestart: End
      onContainerRestart: End
      onControlLoss: Recover
      target:
        count: 1
        policy: orders
        role: replica
    schedule: 30 2 1 7 *
    timeZone: Europe/Berlin
  status:
    conditions:
    - lastTransitionTime: "2027-01-05T17:52:43Z"
      message: the next run is due at 2027-07-01T02:30:00+02:00
      observedGeneration: 1
      reason: Waiting
      status: "True"
      type: Scheduled
    nextTime: "2027-07-01T00:30:00Z"
    requestedBy: admin
- apiVersion: mooring.dev/v1alpha1
  kind: NodePool
  metadata:
    annotations:
      users.mooring.dev/created: admin
    creationTimestamp: "2027-01-05T17:52:12Z"
    generation: 1
    name: shared
    resourceVersion: "581"
    uid: 09b815cb-e0d4-4979-9dc0-a9e1e7919e6a
  spec:
    cpu:
      blue: 60
      red: 90
      yellow: 75
    cpuOvercommitPercent: 1000
    density: Standard
    memory:
      blue: 70
      red: 88
      yellow: 80
    nodeSelector:
      matchLabels:
        kubernetes.io/os: linux
    rebalance: Propose
  status:
    applied: 1
    conditions:
    - lastTransitionTime: "2027-01-05T17:52:17Z"
      message: the agents on all 1 nodes enforce the thresholds
      observedGeneration: 1
      reason: Applied
      status: "True"
      type: Applied
    - lastTransitionTime: "2027-01-05T17:52:17Z"
      message: no node exceeds a yellow threshold in total
      observedGeneration: 1
      reason: BelowYellow
      status: "True"
      type: BelowYellow
    cpuPercent: 18
    levels:
      free: 1
    memoryPercent: 6
    nodes: 1
    observedGeneration: 1
- apiVersion: mooring.dev/v1alpha1
  kind: MooringConfig
  metadata:
    annotations:
      users.mooring.dev/created: admin
    creationTimestamp: "2027-01-05T17:52:11Z"
    generation: 1
    name: mooring
    resourceVersion: "381"
    uid: c6b67839-fcfd-4133-b783-7833c36dfe51
  spec:
    chaos:
      maxActive: 3
  status:
    conditions:
    - lastTransitionTime: "2027-01-05T17:52:11Z"
      message: experiments can start where policies allow them
      observedGeneration: 1
      reason: "Off"
      status: "False"
      type: Halted
    observedGeneration: 1
kind: List
metadata:
  resourceVersion: ""
