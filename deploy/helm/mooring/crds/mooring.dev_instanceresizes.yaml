---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: instanceresizes.mooring.dev
spec:
  group: mooring.dev
  names:
    categories:
    - mooring
    kind: InstanceResize
    listKind: InstanceResizeList
    plural: instanceresizes
    shortNames:
    - irz
    singular: instanceresize
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.target.policy
      name: Policy
      type: string
    - jsonPath: .spec.resources.cpu
      name: CPU
      type: string
    - jsonPath: .spec.resources.memory
      name: Memory
      type: string
    - jsonPath: .status.phase
      name: Phase
      type: string
    - jsonPath: .status.conditions[?(@.type=="Complete")].reason
      name: State
      type: string
    - jsonPath: .status.progress
      name: Done
      type: string
    - jsonPath: .status.percent
      name: '%'
      type: integer
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          InstanceResize changes the CPU and memory of running instances without a restart. It resizes one instance at
          a time, replicas before the primary, and runs once. It can also change the NUMA placement of one instance.
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          kind:
            description: |-
              Kind is a string value representing the REST resource this object represents.
              Servers may infer this from the endpoint the client submits requests to.
              Cannot be updated.
              In CamelCase.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
            type: string
          metadata:
            type: object
          spec:
            description: spec selects the instances and specifies their new size.
            properties:
              abort:
                description: |-
                  abort rolls the resize back: first the current instance, then the resized instances in reverse order. It can
                  be set until the resize finishes, and cannot be unset.
                type: boolean
              aboveRed:
                description: |-
                  aboveRed allows limits that put a node above the red threshold of its NodePool. Such a resize is otherwise
                  rejected. It has no effect in a NodePool that sets forbidAboveRed.
                type: boolean
              acceptRisks:
                description: |-
                  acceptRisks lets a decrease start despite these risks. Maintenance: a rollout, a drain or a backup is in progress.
                  UnknownCache: the server's full cache is not known to fit the new memory limit. Other risks do not apply.
                items:
                  description: Risk is a harm that Mooring rejects unless it has evidence
                    against it, or the user accepts it.
                  enum:
                  - UnconfirmedCopy
                  - BlockedCommits
                  - Maintenance
                  - LivenessRestart
                  - UnknownCache
                  type: string
                maxItems: 5
                type: array
                x-kubernetes-list-type: set
              approval:
                description: |-
                  approval selects the instances that wait until their pod is listed in approved: None, Primary (which is
                  resized last) or Each. The policy's spec.resize can require more approvals.
                enum:
                - None
                - Primary
                - Each
                type: string
              approved:
                description: approved lists the pods that are approved for resizing.
                  Pods can be added at any time.
                items:
                  maxLength: 253
                  pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                  type: string
                maxItems: 128
                type: array
                x-kubernetes-list-type: set
              cache:
                default: Leave
                description: |-
                  cache specifies what happens to the server's own cache (the InnoDB buffer pool or Redis maxmemory) when the
                  memory limit changes. Leave does not change it. Follow keeps it at the same proportion of the limit: it
                  grows after the limit grows, and shrinks before the limit shrinks. Follow requires spec.probe in the policy,
                  with an account that may set the cache size.
                enum:
                - Leave
                - Follow
                type: string
              dryRun:
                description: dryRun runs all checks and plans the resize without changing
                  anything.
                type: boolean
              ignoreOperator:
                description: |-
                  ignoreOperator allows resizing pods whose operator deletes a pod that differs from its template, such as
                  KubeBlocks and ob-operator. Such a resize is otherwise rejected as WouldRestart. Set it only if the operator
                  is configured to ignore in-place resizes.
                type: boolean
              ignoreWindows:
                description: |-
                  ignoreWindows lets the resize run outside the policy's change windows, for emergencies. It can also be set
                  while the resize waits.
                type: boolean
              numa:
                description: numa pins one instance to a NUMA node, or unpins it.
                  Set it instead of resources.
                properties:
                  force:
                    description: force allows a migration that takes more than 10
                      minutes. Such a pin is otherwise rejected.
                    type: boolean
                  node:
                    description: node is the NUMA node. Defaults to the one that fits
                      best.
                    format: int32
                    maximum: 1023
                    minimum: 0
                    type: integer
                  unpin:
                    description: unpin lets the instance use all NUMA nodes again.
                    type: boolean
                type: object
                x-kubernetes-validations:
                - message: unpin cannot be combined with node or force
                  rule: '!(has(self.unpin) && self.unpin) || !has(self.node) && !(has(self.force)
                    && self.force)'
              reapproved:
                description: |-
                  reapproved repeats approvals that did not satisfy a policy's fourEyes. Append a pod from approved to approve
                  it again as the current user.
                items:
                  maxLength: 253
                  type: string
                maxItems: 128
                type: array
                x-kubernetes-list-type: atomic
              resources:
                description: |-
                  resources is the new size. Requests that equal their limits change with them, so the pod keeps its QoS
                  class.
                properties:
                  cpu:
                    anyOf:
                    - type: integer
                    - type: string
                    description: cpu is the CPU limit.
                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                    x-kubernetes-int-or-string: true
                  memory:
                    anyOf:
                    - type: integer
                    - type: string
                    description: memory is the memory limit.
                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                    x-kubernetes-int-or-string: true
                type: object
                x-kubernetes-validations:
                - message: the exponent of cpu must be a whole number below 100
                  rule: '!has(self.cpu) || type(self.cpu) == int || !self.cpu.matches(''[eE][+-]?([0-9]*[.]|[0-9]{3})'')'
                - message: the exponent of memory must be a whole number below 100
                  rule: '!has(self.memory) || type(self.memory) == int || !self.memory.matches(''[eE][+-]?([0-9]*[.]|[0-9]{3})'')'
                - message: specify cpu, memory or both
                  rule: has(self.cpu) || has(self.memory)
              soak:
                description: |-
                  soak monitors each instance at its new size before the next one is resized. If a limit is violated, that
                  instance and all earlier ones are rolled back. An instance that shrinks is always monitored; these limits
                  take precedence over the default ones.
                properties:
                  duration:
                    description: duration is how long the instance is monitored, from
                      30s to 24h.
                    type: string
                    x-kubernetes-validations:
                    - message: must be from 30s to 24h
                      rule: duration(self) >= duration('30s') && duration(self) <=
                        duration('24h')
                  limits:
                    description: limits are the guards that apply during the soak.
                      A violation rolls the change back.
                    items:
                      description: |-
                        GuardLimit is a limit on exactly one metric. Agents sample every 10 seconds, so a violation is detected 10
                        to 25 seconds after it starts.
                      properties:
                        for:
                          description: for is how long a violation must last before
                            the guard triggers, from 10s to 5m. Defaults to 10s.
                          type: string
                          x-kubernetes-validations:
                          - message: must be from 10s to 5m
                            rule: duration(self) >= duration('10s') && duration(self)
                              <= duration('5m')
                        maxErrors:
                          description: maxErrors is the maximum percentage of statements
                            that may fail, such as 1% or 0.5%.
                          maxLength: 8
                          pattern: ^(100|[0-9]{1,2}([.][0-9]{1,3})?)%$
                          type: string
                        maxFailedConnects:
                          description: maxFailedConnects is the maximum number of
                            refused or dropped connects per second. Not available
                            in a soak.
                          format: int32
                          minimum: 0
                          type: integer
                        maxMemoryStall:
                          description: |-
                            maxMemoryStall is the maximum percentage of time in which any thread of the instance waits for memory, such
                            as 5%. Requires cgroup v2 with pressure stall information (PSI).
                          maxLength: 8
                          pattern: ^(100|[0-9]{1,2}([.][0-9]{1,3})?)%$
                          type: string
                        maxP99:
                          description: |-
                            maxP99 is the maximum p99 statement latency. It is a duration such as 50ms, or a percentage of the baseline
                            such as 300%. The baseline is measured in the minute before the fault.
                          maxLength: 16
                          type: string
                          x-kubernetes-validations:
                          - message: must be a duration such as 50ms, or a percentage
                              of at least 100% such as 300%
                            rule: 'self.endsWith(''%'') ? self.matches(''^[1-9][0-9]{2,4}%$'')
                              : duration(self) >= duration(''1us'') && duration(self)
                              <= duration(''1h'')'
                        maxReplicationDelay:
                          description: maxReplicationDelay is the maximum replication
                            lag, from 1s to 24h. It applies only to replicas.
                          type: string
                          x-kubernetes-validations:
                          - message: must be from 1s to 24h
                            rule: duration(self) >= duration('1s') && duration(self)
                              <= duration('24h')
                        maxResets:
                          description: maxResets is the maximum number of the pod's
                            connections that are reset per second. Not available in
                            a soak.
                          format: int32
                          minimum: 0
                          type: integer
                        maxRetransmissions:
                          description: maxRetransmissions is the maximum number of
                            TCP retransmissions to clients per second. Not available
                            in a soak.
                          format: int32
                          minimum: 0
                          type: integer
                        maxRoundTrip:
                          description: |-
                            maxRoundTrip is the maximum TCP round-trip time to the slowest client, from 1ms to 1m. It includes up to
                            40ms for which clients delay acknowledgements. Not available in a soak.
                          type: string
                          x-kubernetes-validations:
                          - message: must be from 1ms to 1m
                            rule: duration(self) >= duration('1ms') && duration(self)
                              <= duration('1m')
                        maxThrottled:
                          description: |-
                            maxThrottled is the maximum percentage of the instance's CPU demand that its CPU limit may throttle, such as
                            10%.
                          maxLength: 8
                          pattern: ^(100|[0-9]{1,2}([.][0-9]{1,3})?)%$
                          type: string
                        minRate:
                          anyOf:
                          - type: integer
                          - type: string
                          description: |-
                            minRate is the minimum number of statements answered per second. It is a number, or a percentage of the
                            baseline such as 50%. The baseline is measured in the minute before the fault.
                          x-kubernetes-int-or-string: true
                          x-kubernetes-validations:
                          - message: must be a number from 1 to 1000000000 or a percentage
                              up to 99% such as 50%
                            rule: 'type(self) == int ? self >= 1 && self <= 1000000000
                              : self.matches(''^[1-9][0-9]?%$'')'
                      type: object
                      x-kubernetes-validations:
                      - message: specify exactly one of maxP99, maxErrors, minRate,
                          maxReplicationDelay, maxThrottled, maxMemoryStall, maxRoundTrip,
                          maxRetransmissions, maxResets or maxFailedConnects
                        rule: '[has(self.maxP99), has(self.maxErrors), has(self.minRate),
                          has(self.maxReplicationDelay), has(self.maxThrottled), has(self.maxMemoryStall),
                          has(self.maxRoundTrip), has(self.maxRetransmissions), has(self.maxResets),
                          has(self.maxFailedConnects)].filter(x, x).size() == 1'
                    maxItems: 6
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: atomic
                required:
                - duration
                - limits
                type: object
              suspend:
                description: |-
                  suspend pauses the resize before the next instance. The current instance and any rollback in progress still
                  complete. It can be set and unset at any time.
                type: boolean
              target:
                description: target selects the instances to resize.
                properties:
                  cluster:
                    description: cluster restricts the target to one database cluster.
                    maxLength: 253
                    type: string
                  pods:
                    description: pods restricts the target to the pods with these
                      names.
                    items:
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      type: string
                    maxItems: 128
                    type: array
                    x-kubernetes-list-type: set
                  policy:
                    description: policy is the name of the DatabasePolicy, in the
                      same namespace, that declares the instances.
                    maxLength: 253
                    minLength: 1
                    type: string
                  role:
                    description: role restricts the target to instances with this
                      role.
                    enum:
                    - primary
                    - replica
                    type: string
                required:
                - policy
                type: object
              timeout:
                default: 2m
                description: |-
                  timeout is how long resizing one instance may take before it is rolled back. For a CPU reduction, it applies
                  to each step.
                type: string
                x-kubernetes-validations:
                - message: must be from 1s to 24h
                  rule: duration(self) >= duration('1s') && duration(self) <= duration('24h')
            required:
            - target
            type: object
            x-kubernetes-validations:
            - message: the spec cannot be changed, except for abort, suspend and approved;
                delete the resize and create another
              rule: self.target == oldSelf.target && has(self.resources) == has(oldSelf.resources)
                && (!has(self.resources) || self.resources == oldSelf.resources) &&
                has(self.numa) == has(oldSelf.numa) && (!has(self.numa) || self.numa
                == oldSelf.numa) && has(self.cache) == has(oldSelf.cache) && (!has(self.cache)
                || self.cache == oldSelf.cache) && has(self.soak) == has(oldSelf.soak)
                && (!has(self.soak) || self.soak == oldSelf.soak) && has(self.approval)
                == has(oldSelf.approval) && (!has(self.approval) || self.approval
                == oldSelf.approval) && (has(self.aboveRed) && self.aboveRed) == (has(oldSelf.aboveRed)
                && oldSelf.aboveRed) && has(self.timeout) == has(oldSelf.timeout)
                && (!has(self.timeout) || self.timeout == oldSelf.timeout) && (has(self.dryRun)
                && self.dryRun) == (has(oldSelf.dryRun) && oldSelf.dryRun)
            - message: 'an approval cannot be removed: set suspend to pause the resize'
              rule: '!has(oldSelf.approved) || (has(self.approved) && oldSelf.approved.all(p,
                p in self.approved))'
            - message: abort cannot be unset
              rule: '!(has(oldSelf.abort) && oldSelf.abort) || (has(self.abort) &&
                self.abort)'
            - message: ignoreOperator cannot be changed; delete the resize and create
                another
              rule: (has(self.ignoreOperator) && self.ignoreOperator) == (has(oldSelf.ignoreOperator)
                && oldSelf.ignoreOperator)
            - message: acceptRisks cannot be changed; delete the resize and create
                another
              rule: has(self.acceptRisks) == has(oldSelf.acceptRisks) && (!has(self.acceptRisks)
                || self.acceptRisks == oldSelf.acceptRisks)
            - message: 'cache: Follow requires resources.memory'
              rule: '!has(self.cache) || self.cache != ''Follow'' || has(self.resources)
                && has(self.resources.memory)'
            - message: specify exactly one of resources and numa
              rule: has(self.resources) != has(self.numa)
            - message: numa requires exactly one pod in target.pods, and no soak
              rule: '!has(self.numa) || has(self.target.pods) && size(self.target.pods)
                == 1 && !has(self.soak)'
          status:
            description: status is the observed progress of the resize.
            properties:
              admitted:
                description: admitted is the last spec that the controller admitted.
                  It is set only on Kubernetes before 1.30.
                properties:
                  generation:
                    description: generation is the generation of the spec.
                    format: int64
                    type: integer
                  owners:
                    description: |-
                      owners are the schedules and workflows that own the object, as KIND/UID, and its verified user annotations, as
                      KEY=USER.
                    items:
                      type: string
                    type: array
                    x-kubernetes-list-type: atomic
                  spec:
                    description: spec is the spec as JSON.
                    type: string
                required:
                - generation
                - spec
                type: object
              approval:
                description: 'approval is the effective approval mode: the stricter
                  of the spec''s and the policy''s.'
                enum:
                - None
                - Primary
                - Each
                type: string
              conditions:
                description: conditions contains Accepted, Complete, Kept and OperatorConflict.
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: |-
                        lastTransitionTime is the last time the condition transitioned from one status to another.
                        This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: |-
                        message is a human readable message indicating details about the transition.
                        This may be an empty string.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: |-
                        observedGeneration represents the .metadata.generation that the condition was set based upon.
                        For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date
                        with respect to the current state of the instance.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: |-
                        reason contains a programmatic identifier indicating the reason for the condition's last transition.
                        Producers of specific condition types may define expected values and meanings for this field,
                        and whether the values are considered a guaranteed API.
                        The value should be a CamelCase string.
                        This field may not be empty.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      maxLength: 316
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                maxItems: 8
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              fourEyes:
                description: fourEyes is true if the policy requires approvals from
                  a user other than the requester.
                type: boolean
              next:
                description: next is the pod that is waiting for approval.
                maxLength: 253
                type: string
              observedGeneration:
                description: observedGeneration is the generation of the spec that
                  this status describes.
                format: int64
                type: integer
              percent:
                description: percent is the progress as a percentage of the expected
                  time. It decreases only during a rollback.
                format: int32
                maximum: 100
                minimum: 0
                type: integer
              phase:
                description: phase is the lifecycle phase of the resize.
                enum:
                - Pending
                - Running
                - Complete
                - DryRun
                - RolledBack
                - Failed
                - Refused
                type: string
              progress:
                description: progress is the number of finished targets out of the
                  total.
                type: string
              requestedBy:
                description: requestedBy is the user who created the resize. It is
                  empty if the user is unknown.
                maxLength: 512
                type: string
              soak:
                description: soak is the effective soak, taken from the spec or the
                  policy.
                properties:
                  duration:
                    description: duration is how long the instance is monitored, from
                      30s to 24h.
                    type: string
                    x-kubernetes-validations:
                    - message: must be from 30s to 24h
                      rule: duration(self) >= duration('30s') && duration(self) <=
                        duration('24h')
                  limits:
                    description: limits are the guards that apply during the soak.
                      A violation rolls the change back.
                    items:
                      description: |-
                        GuardLimit is a limit on exactly one metric. Agents sample every 10 seconds, so a violation is detected 10
                        to 25 seconds after it starts.
                      properties:
                        for:
                          description: for is how long a violation must last before
                            the guard triggers, from 10s to 5m. Defaults to 10s.
                          type: string
                          x-kubernetes-validations:
                          - message: must be from 10s to 5m
                            rule: duration(self) >= duration('10s') && duration(self)
                              <= duration('5m')
                        maxErrors:
                          description: maxErrors is the maximum percentage of statements
                            that may fail, such as 1% or 0.5%.
                          maxLength: 8
                          pattern: ^(100|[0-9]{1,2}([.][0-9]{1,3})?)%$
                          type: string
                        maxFailedConnects:
                          description: maxFailedConnects is the maximum number of
                            refused or dropped connects per second. Not available
                            in a soak.
                          format: int32
                          minimum: 0
                          type: integer
                        maxMemoryStall:
                          description: |-
                            maxMemoryStall is the maximum percentage of time in which any thread of the instance waits for memory, such
                            as 5%. Requires cgroup v2 with pressure stall information (PSI).
                          maxLength: 8
                          pattern: ^(100|[0-9]{1,2}([.][0-9]{1,3})?)%$
                          type: string
                        maxP99:
                          description: |-
                            maxP99 is the maximum p99 statement latency. It is a duration such as 50ms, or a percentage of the baseline
                            such as 300%. The baseline is measured in the minute before the fault.
                          maxLength: 16
                          type: string
                          x-kubernetes-validations:
                          - message: must be a duration such as 50ms, or a percentage
                              of at least 100% such as 300%
                            rule: 'self.endsWith(''%'') ? self.matches(''^[1-9][0-9]{2,4}%$'')
                              : duration(self) >= duration(''1us'') && duration(self)
                              <= duration(''1h'')'
                        maxReplicationDelay:
                          description: maxReplicationDelay is the maximum replication
                            lag, from 1s to 24h. It applies only to replicas.
                          type: string
                          x-kubernetes-validations:
                          - message: must be from 1s to 24h
                            rule: duration(self) >= duration('1s') && duration(self)
                              <= duration('24h')
                        maxResets:
                          description: maxResets is the maximum number of the pod's
                            connections that are reset per second. Not available in
                            a soak.
                          format: int32
                          minimum: 0
                          type: integer
                        maxRetransmissions:
                          description: maxRetransmissions is the maximum number of
                            TCP retransmissions to clients per second. Not available
                            in a soak.
                          format: int32
                          minimum: 0
                          type: integer
                        maxRoundTrip:
                          description: |-
                            maxRoundTrip is the maximum TCP round-trip time to the slowest client, from 1ms to 1m. It includes up to
                            40ms for which clients delay acknowledgements. Not available in a soak.
                          type: string
                          x-kubernetes-validations:
                          - message: must be from 1ms to 1m
                            rule: duration(self) >= duration('1ms') && duration(self)
                              <= duration('1m')
                        maxThrottled:
                          description: |-
                            maxThrottled is the maximum percentage of the instance's CPU demand that its CPU limit may throttle, such as
                            10%.
                          maxLength: 8
                          pattern: ^(100|[0-9]{1,2}([.][0-9]{1,3})?)%$
                          type: string
                        minRate:
                          anyOf:
                          - type: integer
                          - type: string
                          description: |-
                            minRate is the minimum number of statements answered per second. It is a number, or a percentage of the
                            baseline such as 50%. The baseline is measured in the minute before the fault.
                          x-kubernetes-int-or-string: true
                          x-kubernetes-validations:
                          - message: must be a number from 1 to 1000000000 or a percentage
                              up to 99% such as 50%
                            rule: 'type(self) == int ? self >= 1 && self <= 1000000000
                              : self.matches(''^[1-9][0-9]?%$'')'
                      type: object
                      x-kubernetes-validations:
                      - message: specify exactly one of maxP99, maxErrors, minRate,
                          maxReplicationDelay, maxThrottled, maxMemoryStall, maxRoundTrip,
                          maxRetransmissions, maxResets or maxFailedConnects
                        rule: '[has(self.maxP99), has(self.maxErrors), has(self.minRate),
                          has(self.maxReplicationDelay), has(self.maxThrottled), has(self.maxMemoryStall),
                          has(self.maxRoundTrip), has(self.maxRetransmissions), has(self.maxResets),
                          has(self.maxFailedConnects)].filter(x, x).size() == 1'
                    maxItems: 6
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: atomic
                required:
                - duration
                - limits
                type: object
              targets:
                description: targets lists the instances in the order in which they
                  are resized.
                items:
                  description: ResizeTargetStatus is the progress of the resize on
                    one instance.
                  properties:
                    approvedBy:
                      description: approvedBy is the user who added the pod to spec.approved.
                        It is empty if the user is unknown.
                      maxLength: 512
                      type: string
                    asked:
                      description: asked is the most recently requested size. CPU
                        is reduced in steps of 20%.
                      properties:
                        cpu:
                          anyOf:
                          - type: integer
                          - type: string
                          description: cpu is the CPU limit.
                          pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                          x-kubernetes-int-or-string: true
                        memory:
                          anyOf:
                          - type: integer
                          - type: string
                          description: memory is the memory limit.
                          pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                          x-kubernetes-int-or-string: true
                      type: object
                      x-kubernetes-validations:
                      - message: specify cpu, memory or both
                        rule: has(self.cpu) || has(self.memory)
                    cache:
                      anyOf:
                      - type: integer
                      - type: string
                      description: cache is the original size of the server's own
                        cache, if spec.cache is Follow.
                      pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                      x-kubernetes-int-or-string: true
                    container:
                      description: container is the container whose limits change.
                      type: string
                    down:
                      description: |-
                        down is true if the server was not running, or had just been OOM-killed. Such a target grows first and is not
                        monitored.
                      type: boolean
                    exits:
                      description: exits is how often the container had ended when
                        its size was verified.
                      format: int32
                      type: integer
                    finishedAt:
                      description: finishedAt is when the new size was verified or
                        the attempt was abandoned.
                      format: date-time
                      type: string
                    from:
                      description: from is the original size.
                      properties:
                        cpu:
                          anyOf:
                          - type: integer
                          - type: string
                          description: cpu is the CPU limit.
                          pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                          x-kubernetes-int-or-string: true
                        memory:
                          anyOf:
                          - type: integer
                          - type: string
                          description: memory is the memory limit.
                          pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                          x-kubernetes-int-or-string: true
                      type: object
                      x-kubernetes-validations:
                      - message: specify cpu, memory or both
                        rule: has(self.cpu) || has(self.memory)
                    guards:
                      description: guards lists the limits that apply while the instance
                        is monitored.
                      items:
                        description: GuardStatus is the state of one limit on one
                          instance.
                        properties:
                          broken:
                            description: broken is true if a violation of this limit
                              stopped the fault.
                            type: boolean
                          busy:
                            description: |-
                              busy is true if the instance answered statements continuously before the fault. Answering no statements then
                              counts as a violation.
                            type: boolean
                          figure:
                            description: |-
                              figure is the monitored metric: p99, errors, rate, replicationDelay, throttled, memoryStall, roundTrip,
                              retransmissions, resets or failedConnects.
                            type: string
                          for:
                            description: for is how long a violation must last before
                              the guard triggers.
                            type: string
                          instance:
                            description: instance is the agent's ID for the instance.
                            type: string
                          limit:
                            description: limit is the maximum value, or the minimum
                              for rate. It is a duration, a percentage or a number
                              per second.
                            type: string
                          node:
                            description: node is the node that runs the pod.
                            type: string
                          pod:
                            description: pod is the name of the instance's pod.
                            type: string
                          worst:
                            description: worst is the worst value measured while the
                              fault was active.
                            type: string
                        required:
                        - figure
                        - for
                        - instance
                        - limit
                        - node
                        - pod
                        type: object
                      maxItems: 6
                      type: array
                      x-kubernetes-list-type: atomic
                    memoryStepPercent:
                      description: memoryStepPercent is by how much each step reduces
                        memory, if the server needs time to follow its limit.
                      format: int32
                      maximum: 100
                      minimum: 0
                      type: integer
                    message:
                      description: message describes the verified limits, or the cause
                        of a delay or failure.
                      maxLength: 1024
                      type: string
                    method:
                      description: 'method is the component that wrote the limits:
                        kubelet or agent.'
                      type: string
                    newCache:
                      anyOf:
                      - type: integer
                      - type: string
                      description: newCache is the size that the server's cache gets,
                        if that is the desired size of its database cluster.
                      pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                      x-kubernetes-int-or-string: true
                    node:
                      description: node is the node that runs the pod.
                      type: string
                    now:
                      description: now contains live measurements while the instance
                        is being resized. It is updated every few seconds.
                      properties:
                        at:
                          description: at is when the values last changed.
                          format: date-time
                          type: string
                        cpu:
                          anyOf:
                          - type: integer
                          - type: string
                          description: cpu is the CPU limit in the cgroup.
                          pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                          x-kubernetes-int-or-string: true
                        cpuUsed:
                          anyOf:
                          - type: integer
                          - type: string
                          description: cpuUsed is the CPU usage, in cores.
                          pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                          x-kubernetes-int-or-string: true
                        memory:
                          anyOf:
                          - type: integer
                          - type: string
                          description: memory is the memory limit in the cgroup.
                          pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                          x-kubernetes-int-or-string: true
                        memoryUsed:
                          anyOf:
                          - type: integer
                          - type: string
                          description: memoryUsed is the memory usage, excluding page
                            cache.
                          pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                          x-kubernetes-int-or-string: true
                        p99:
                          description: p99 is the p99 statement latency.
                          type: string
                      required:
                      - at
                      type: object
                    observedOwner:
                      description: |-
                        observedOwner is the kind of the pod's owner, if that owner might restart a resized pod. The first pod of
                        each such kind is observed for one minute before the next pod is resized.
                      type: string
                    ownerPatch:
                      description: |-
                        ownerPatch is the kubectl command that sets the requested size in the template of the pod's owner. It is set
                        with templateSize, if the owner is known.
                      maxLength: 1024
                      type: string
                    ownerUID:
                      description: ownerUID is the UID of the pod's controller.
                      type: string
                    percent:
                      description: percent is the progress of this instance, as a
                        percentage.
                      format: int32
                      maximum: 100
                      minimum: 0
                      type: integer
                    pod:
                      description: pod is the name of the pod.
                      type: string
                    requests:
                      description: requests are the original requests, if the policy
                        scales them.
                      properties:
                        cpu:
                          anyOf:
                          - type: integer
                          - type: string
                          description: cpu is the CPU limit.
                          pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                          x-kubernetes-int-or-string: true
                        memory:
                          anyOf:
                          - type: integer
                          - type: string
                          description: memory is the memory limit.
                          pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                          x-kubernetes-int-or-string: true
                      type: object
                      x-kubernetes-validations:
                      - message: specify cpu, memory or both
                        rule: has(self.cpu) || has(self.memory)
                    restarts:
                      description: restarts is the container's restart count when
                        its resize started.
                      format: int32
                      type: integer
                    revision:
                      description: revision is the revision of the pod's template,
                        if its owner sets one.
                      type: string
                    role:
                      description: role is the role of the instance when its resize
                        started.
                      type: string
                    startedAt:
                      description: startedAt is when the resize of this instance,
                        or its latest step, started.
                      format: date-time
                      type: string
                    state:
                      description: state is the state of the resize on this target.
                      enum:
                      - Pending
                      - Refused
                      - Resizing
                      - Soaking
                      - Verified
                      - RollingBack
                      - RolledBack
                      - Failed
                      - Skipped
                      type: string
                    templateSize:
                      description: |-
                        templateSize is the size of the pod after it was recreated from its template, if that differs from the
                        requested size.
                      properties:
                        cpu:
                          anyOf:
                          - type: integer
                          - type: string
                          description: cpu is the CPU limit.
                          pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                          x-kubernetes-int-or-string: true
                        memory:
                          anyOf:
                          - type: integer
                          - type: string
                          description: memory is the memory limit.
                          pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                          x-kubernetes-int-or-string: true
                      type: object
                      x-kubernetes-validations:
                      - message: specify cpu, memory or both
                        rule: has(self.cpu) || has(self.memory)
                    uid:
                      description: uid is the UID of the pod. It distinguishes the
                        pod from a recreated pod with the same name.
                      type: string
                    warning:
                      description: warning is set if the node does not reserve the
                        growth, or the server cannot use it.
                      maxLength: 1024
                      type: string
                  required:
                  - pod
                  - state
                  type: object
                maxItems: 128
                type: array
                x-kubernetes-list-map-keys:
                - pod
                x-kubernetes-list-type: map
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
