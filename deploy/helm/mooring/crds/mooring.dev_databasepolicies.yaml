---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: databasepolicies.mooring.dev
spec:
  group: mooring.dev
  names:
    categories:
    - mooring
    kind: DatabasePolicy
    listKind: DatabasePolicyList
    plural: databasepolicies
    shortNames:
    - dbp
    singular: databasepolicy
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.engine
      name: Engine
      type: string
    - jsonPath: .spec.grade
      name: Grade
      priority: 1
      type: string
    - jsonPath: .status.matched
      name: Matched
      type: integer
    - jsonPath: .status.ready
      name: Ready
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Applied")].status
      name: Applied
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          DatabasePolicy declares pods of its namespace to be instances of one database
          engine, and says what may be done to them.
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
            description: DatabasePolicySpec says which pods, what they run, and what
              may be done.
            properties:
              access:
                default: Steady
                description: |-
                  access is how their load comes. Steady sizes CPU by what is enough for 95 % of the
                  minutes of the busiest hour, Bursty by the busiest minute; see mooringctl profile.
                enum:
                - Steady
                - Bursty
                type: string
              chaos:
                description: chaos says what experiments may do to the instances;
                  nothing without it.
                properties:
                  allow:
                    description: allow lets experiments break the instances.
                    type: boolean
                  allowNode:
                    description: |-
                      allowNode lets experiments break whole nodes on which there are instances of this
                      policy, also those that are meant for an instance of another one.
                    type: boolean
                  maxAffected:
                    anyOf:
                    - type: integer
                    - type: string
                    description: |-
                      maxAffected is how many instances of one cluster may be broken at a time, by
                      all experiments together, as a number or a percentage rounded down. Where it
                      is not given, it is less than half of the cluster.
                    x-kubernetes-int-or-string: true
                    x-kubernetes-validations:
                    - message: must be a number from 1 to 1000000 or a percentage
                        such as 50%
                      rule: 'type(self) == int ? self >= 1 && self <= 1000000 : self.matches(''^([1-9]|[1-9][0-9]|100)%$'')'
                  maxDuration:
                    default: 10m
                    description: maxDuration is the longest experiment allowed.
                    type: string
                    x-kubernetes-validations:
                    - message: must be from 1s to 24h
                      rule: duration(self) >= duration('1s') && duration(self) <=
                        duration('24h')
                type: object
              clusterLabel:
                description: |-
                  clusterLabel is the key of the pod label whose value names the database
                  cluster an instance belongs to. Without it all matched pods are one cluster.
                maxLength: 317
                type: string
              container:
                description: |-
                  container is the container that runs the server; where it is not given, it
                  is the one container in which a server of the engine listens.
                maxLength: 63
                pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$
                type: string
              cores:
                description: |-
                  cores is how they have the CPU cores there. With Own, other instances with a place are kept off
                  as many whole cores as the CPU limit needs; with OneThread the second thread of each stays idle,
                  too. All else on the machine may still run there. An instance shares while there are too few.
                enum:
                - Shared
                - Own
                - OneThread
                type: string
              directories:
                description: |-
                  directories are measured beside those for data and logs, such as one for backups. One
                  called log is taken for the logs, where the server's configuration has them elsewhere.
                  Faults of files can be for one of them, by its name.
                items:
                  description: Directory is one whose space is measured.
                  properties:
                    name:
                      description: name is what metrics call it.
                      maxLength: 31
                      pattern: ^[a-z][-a-z0-9]*$
                      type: string
                    path:
                      description: path is where it is in the server's container.
                      maxLength: 1024
                      pattern: ^/[^\x00]*$
                      type: string
                  required:
                  - name
                  - path
                  type: object
                maxItems: 4
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              engine:
                description: engine is what the pods run.
                enum:
                - postgresql
                - opengauss
                - kingbase
                - tdsql-pg
                - mysql
                - mariadb
                - percona
                - tidb
                - oceanbase
                - goldendb
                - tdsql
                - redis
                - valkey
                - mongodb
                - ferretdb
                - tikv
                type: string
              grade:
                description: |-
                  grade is how much a business depends on these databases. MooringConfig says what may be
                  broken of which grade.
                enum:
                - Core
                - Important
                - Normal
                - LongTail
                type: string
              numa:
                default: None
                description: |-
                  numa is where the instances' CPUs and memory are to be: anywhere (None) or on one NUMA
                  node, that which fits best (SingleNode), is the fullest of those that fit well (Pack), or is
                  without the cluster's instances of the same role, if there is one (Spread). Apart takes
                  one without any of the cluster, or none. MinimalNodes takes several if none has room. An
                  instance that is on one already stays.
                enum:
                - None
                - SingleNode
                - Pack
                - Spread
                - Apart
                - MinimalNodes
                type: string
              probe:
                description: |-
                  probe lets the agents log in to the instances and ask for their role and
                  replication delay; without it no agent ever logs in to a database. It is for
                  all engines but ferretdb and tikv; deploy/databases.md says what each of them tells.
                properties:
                  database:
                    description: |-
                      database is the one to log in to, a name of at most 63 bytes; the engine's own
                      where it is not given. With MongoDB it is the one that has the account: admin.
                    maxLength: 63
                    pattern: ^[^\x00-\x1f\x7f]*$
                    type: string
                    x-kubernetes-validations:
                    - message: must be at most 63 bytes long
                      rule: size(bytes(self)) <= 63
                  read:
                    default: {}
                    description: read is how often role and replication delay are
                      asked for.
                    properties:
                      period:
                        default: 5s
                        description: |-
                          period is the time from one to the next, with a tenth of jitter; after
                          failures it is longer, up to a minute. For experiments and resizes an answer tells the
                          role for 30 seconds.
                        type: string
                        x-kubernetes-validations:
                        - message: must be from 1s to 1h
                          rule: duration(self) >= duration('1s') && duration(self)
                            <= duration('1h')
                    type: object
                  secretRef:
                    description: |-
                      secretRef names a secret of the policy's namespace with the keys username
                      and password, and ca.crt for tls VerifyCA. The agent needs a Role that lets
                      it get the secret of that name.
                    properties:
                      name:
                        description: name of the secret.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                    required:
                    - name
                    type: object
                  socketUser:
                    description: |-
                      socketUser is an account to log in as without a password, in the place of secretRef: over
                      the server's own unix socket, where the kernel says who connects. It is for postgresql,
                      mysql, mariadb and percona; deploy/databases.md says what it takes.
                    maxLength: 63
                    pattern: ^[A-Za-z0-9_][-A-Za-z0-9_.]*$
                    type: string
                  tls:
                    default: Disable
                    description: tls says how the login is protected.
                    enum:
                    - Disable
                    - VerifyCA
                    type: string
                  write:
                    default: {}
                    description: write is whether a heartbeat row is written.
                    properties:
                      mode:
                        default: "Off"
                        description: |-
                          mode is Off or Replicated. Replicated needs the table mooring.heartbeat; see
                          deploy/probes.
                        enum:
                        - "Off"
                        - Replicated
                        type: string
                      period:
                        default: 10s
                        description: period is the time from one heartbeat to the
                          next.
                        type: string
                        x-kubernetes-validations:
                        - message: must be from 10s to 1h
                          rule: duration(self) >= duration('10s') && duration(self)
                            <= duration('1h')
                    type: object
                type: object
                x-kubernetes-validations:
                - message: needs either secretRef or socketUser
                  rule: has(self.secretRef) != has(self.socketUser)
                - message: tls is not for socketUser, which takes the unix socket
                  rule: '!has(self.socketUser) || !has(self.tls) || self.tls != ''VerifyCA'''
              resize:
                description: resize says how the instances are resized where an InstanceResize
                  does not.
                properties:
                  approval:
                    description: |-
                      approval is for which instances somebody has to say yes when their turn comes. A
                      resize can ask for more than that, and not for less.
                    enum:
                    - None
                    - Primary
                    - Each
                    type: string
                  soak:
                    description: |-
                      soak is what each instance has to bear at its new size, or else it is taken back, and
                      those before it; for resizes without a soak of their own.
                    properties:
                      duration:
                        description: duration is how long, from 30s to 24h.
                        type: string
                        x-kubernetes-validations:
                        - message: must be from 30s to 24h
                          rule: duration(self) >= duration('30s') && duration(self)
                            <= duration('24h')
                      limits:
                        description: limits are what it has to bear. One that is broken
                          has the change taken back.
                        items:
                          description: |-
                            GuardLimit is the limit of exactly one figure. Agents measure in steps of ten seconds, so
                            that a breach is noticed 10 to 25 seconds after it began.
                          properties:
                            for:
                              description: |-
                                for is how long it may be otherwise, from 10s, which it is where it is not given, to
                                5m.
                              type: string
                              x-kubernetes-validations:
                              - message: must be from 10s to 5m
                                rule: duration(self) >= duration('10s') && duration(self)
                                  <= duration('5m')
                            maxErrors:
                              description: maxErrors is the share of statements that
                                may fail, such as 1% or 0.5%.
                              maxLength: 8
                              pattern: ^(100|[0-9]{1,2}([.][0-9]{1,3})?)%$
                              type: string
                            maxMemoryStall:
                              description: |-
                                maxMemoryStall is the share of time in which any of its threads may wait for memory,
                                such as 5%. It takes cgroup v2 with pressure stall information.
                              maxLength: 8
                              pattern: ^(100|[0-9]{1,2}([.][0-9]{1,3})?)%$
                              type: string
                            maxP99:
                              description: |-
                                maxP99 is how long 99 of 100 statements may take at most, as a time such as 50ms or
                                as a percentage of what it was in the minute before the fault, such as 300%.
                              maxLength: 16
                              type: string
                              x-kubernetes-validations:
                              - message: must be a time such as 50ms or a percentage
                                  from 100% such as 300%
                                rule: 'self.endsWith(''%'') ? self.matches(''^[1-9][0-9]{2,4}%$'')
                                  : duration(self) >= duration(''1us'') && duration(self)
                                  <= duration(''1h'')'
                            maxReplicationDelay:
                              description: |-
                                maxReplicationDelay is how far a replica may be behind, from 1s to 24h. Who is no
                                replica is not looked at.
                              type: string
                              x-kubernetes-validations:
                              - message: must be from 1s to 24h
                                rule: duration(self) >= duration('1s') && duration(self)
                                  <= duration('24h')
                            maxThrottled:
                              description: |-
                                maxThrottled is the share of the CPU time that the instance wants which its CPU limit may
                                withhold, such as 10%.
                              maxLength: 8
                              pattern: ^(100|[0-9]{1,2}([.][0-9]{1,3})?)%$
                              type: string
                            minRate:
                              anyOf:
                              - type: integer
                              - type: string
                              description: |-
                                minRate is how many statements have to be answered in a second, as a number or as a
                                percentage of what it was in the minute before the fault, such as 50%.
                              x-kubernetes-int-or-string: true
                              x-kubernetes-validations:
                              - message: must be a number from 1 to 1000000000 or
                                  a percentage up to 99% such as 50%
                                rule: 'type(self) == int ? self >= 1 && self <= 1000000000
                                  : self.matches(''^[1-9][0-9]?%$'')'
                          type: object
                          x-kubernetes-validations:
                          - message: 'name one figure: maxP99, maxErrors, minRate,
                              maxReplicationDelay, maxThrottled or maxMemoryStall'
                            rule: '[has(self.maxP99), has(self.maxErrors), has(self.minRate),
                              has(self.maxReplicationDelay), has(self.maxThrottled),
                              has(self.maxMemoryStall)].filter(x, x).size() == 1'
                        maxItems: 6
                        minItems: 1
                        type: array
                        x-kubernetes-list-type: atomic
                    required:
                    - duration
                    - limits
                    type: object
                type: object
              role:
                description: |-
                  role says how to tell the primary from its replicas. Where a pod's label does not, the word
                  of its server is taken, which takes a probe.
                properties:
                  label:
                    description: label is the key of the pod label.
                    maxLength: 317
                    minLength: 1
                    type: string
                  primaryValues:
                    default:
                    - primary
                    - master
                    - leader
                    description: primaryValues are the values that mean primary.
                    items:
                      type: string
                    maxItems: 8
                    type: array
                    x-kubernetes-list-type: set
                  replicaValues:
                    default:
                    - replica
                    - standby
                    - secondary
                    - slave
                    - follower
                    description: replicaValues are the values that mean replica.
                    items:
                      type: string
                    maxItems: 8
                    type: array
                    x-kubernetes-list-type: set
                required:
                - label
                type: object
              selector:
                description: |-
                  selector matches the pods, by label, in the policy's own namespace. An
                  empty selector matches nothing.
                properties:
                  matchExpressions:
                    description: matchExpressions is a list of label selector requirements.
                      The requirements are ANDed.
                    items:
                      description: |-
                        A label selector requirement is a selector that contains values, a key, and an operator that
                        relates the key and values.
                      properties:
                        key:
                          description: key is the label key that the selector applies
                            to.
                          type: string
                        operator:
                          description: |-
                            operator represents a key's relationship to a set of values.
                            Valid operators are In, NotIn, Exists and DoesNotExist.
                          type: string
                        values:
                          description: |-
                            values is an array of string values. If the operator is In or NotIn,
                            the values array must be non-empty. If the operator is Exists or DoesNotExist,
                            the values array must be empty. This array is replaced during a strategic
                            merge patch.
                          items:
                            type: string
                          type: array
                          x-kubernetes-list-type: atomic
                      required:
                      - key
                      - operator
                      type: object
                    type: array
                    x-kubernetes-list-type: atomic
                  matchLabels:
                    additionalProperties:
                      type: string
                    description: |-
                      matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                      map is equivalent to an element of matchExpressions, whose key field is "key", the
                      operator is "In", and the values array contains only "value". The requirements are ANDed.
                    type: object
                type: object
                x-kubernetes-map-type: atomic
              statements:
                description: |-
                  statements says how the instances' statements are watched; without it the
                  agents' own flags decide.
                properties:
                  audit:
                    description: audit lists what is recorded whatever it takes; nothing
                      by default.
                    items:
                      description: AuditClass is what is recorded whatever it takes.
                      enum:
                      - session
                      - read
                      - write
                      - ddl
                      - all
                      type: string
                    maxItems: 5
                    type: array
                    x-kubernetes-list-type: set
                  digests:
                    default: true
                    description: digests keeps statements apart by their shape.
                    type: boolean
                  slowThreshold:
                    default: 100ms
                    description: |-
                      slowThreshold is the time from which a statement is counted and recorded as
                      slow. 0s records none, and no failed statements either.
                    type: string
                    x-kubernetes-validations:
                    - message: must be from 0s to 24h
                      rule: duration(self) >= duration('0s') && duration(self) <=
                        duration('24h')
                  text:
                    default: Normalized
                    description: text says what is shown and recorded of their texts.
                    enum:
                    - Normalized
                    - "Off"
                    type: string
                  tlsText:
                    description: |-
                      tlsText has statements inside TLS read like all others, by probes on the
                      server's own libssl; without it they are timed and not told apart. It costs some
                      microseconds a statement, for other pods of the same image too, and ends above
                      5 % of a processor: the agent's status says so.
                    type: boolean
                  top:
                    default: 100
                    description: top is how many digests of an instance are shown
                      for the time they take.
                    format: int32
                    maximum: 500
                    minimum: 0
                    type: integer
                type: object
            required:
            - engine
            - selector
            type: object
            x-kubernetes-validations:
            - message: the heartbeat of probe.write is not for redis, valkey, mongodb
                and goldendb
              rule: '!has(self.probe) || !has(self.probe.write) || self.probe.write.mode
                != ''Replicated'' || !(self.engine in [''redis'', ''valkey'', ''mongodb'',
                ''goldendb''])'
            - message: probe is not for ferretdb
              rule: '!has(self.probe) || self.engine != ''ferretdb'''
            - message: 'probe is not for tikv, nor is statements: agents do not speak
                its protocol'
              rule: self.engine != 'tikv' || !has(self.probe) && !has(self.statements)
            - message: probe.socketUser is for postgresql, mysql, mariadb and percona
              rule: '!has(self.probe) || !has(self.probe.socketUser) || self.engine
                in [''postgresql'', ''mysql'', ''mariadb'', ''percona'']'
            - message: statements.tlsText is not for mongodb, ferretdb and tidb, which
                have no libssl that can be followed
              rule: '!has(self.statements) || !has(self.statements.tlsText) || !self.statements.tlsText
                || !(self.engine in [''mongodb'', ''ferretdb'', ''tidb''])'
            - message: 'cores of their own are for instances on one NUMA node: numa
                has to be SingleNode, Pack, Spread or Apart'
              rule: '!has(self.cores) || self.cores == ''Shared'' || (has(self.numa)
                && self.numa in [''SingleNode'', ''Pack'', ''Spread'', ''Apart''])'
          status:
            description: DatabasePolicyStatus is what the policy's pods are found
              to be.
            properties:
              conditions:
                description: conditions are Accepted and Applied, and Alive once an
                  instance looked dead.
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
              instances:
                description: instances lists the matched pods, at most 128; agents
                  and metrics have all.
                items:
                  description: InstanceStatus is one matched pod.
                  properties:
                    cluster:
                      description: cluster it belongs to.
                      type: string
                    container:
                      description: container runs the server.
                      type: string
                    dead:
                      description: 'dead says that the server answers nobody: neither
                        its own node nor two others.'
                      type: boolean
                    message:
                      description: message says what is missing.
                      maxLength: 1024
                      type: string
                    node:
                      description: node is where it runs; empty before it is scheduled.
                      type: string
                    numaNode:
                      description: numaNode is the one NUMA node it is confined to,
                        by the kernel's word.
                      format: int32
                      type: integer
                    pod:
                      description: pod is its name.
                      type: string
                    ready:
                      description: |-
                        ready says that the agent knows it, goes by the policy as it is now, and has it
                        where the policy wants it.
                      type: boolean
                    role:
                      description: |-
                        role in that cluster, by the pod's label or else by its server's word; empty where it is
                        unknown.
                      type: string
                  required:
                  - pod
                  - ready
                  type: object
                maxItems: 128
                type: array
                x-kubernetes-list-map-keys:
                - pod
                x-kubernetes-list-type: map
              matched:
                description: matched is how many pods the selector matches.
                format: int32
                type: integer
              observedGeneration:
                description: observedGeneration is the generation of the spec this
                  status is about.
                format: int64
                type: integer
              ready:
                description: |-
                  ready is how many of them their node's agent has found to be instances, treats
                  as the policy says now and has brought to where the policy wants them.
                format: int32
                type: integer
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
