---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: nodepools.mooring.dev
spec:
  group: mooring.dev
  names:
    categories:
    - mooring
    kind: NodePool
    listKind: NodePoolList
    plural: nodepools
    shortNames:
    - npool
    singular: nodepool
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.density
      name: Density
      type: string
    - jsonPath: .status.nodes
      name: Nodes
      type: integer
    - jsonPath: .status.applied
      name: Applied
      type: integer
    - jsonPath: .status.cpuPercent
      name: CPU %
      type: integer
    - jsonPath: .status.memoryPercent
      name: Memory %
      type: integer
    - jsonPath: .status.levels.yellow
      name: Yellow
      type: integer
    - jsonPath: .status.levels.red
      name: Red
      type: integer
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          NodePool says how full a group of nodes may become, and who belongs there. What counts
          is what instances may use: above the blue line nodes should take no new ones, above the
          yellow some should move away, and above the red no instance is made larger.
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
            description: NodePoolSpec says which nodes, and what holds there.
            properties:
              admits:
                description: |-
                  admits says whose instances belong on these nodes. A scheduler that asks Mooring's
                  extender keeps others away. Nobody is moved, and Separated says who is there all the same.
                minProperties: 1
                properties:
                  engines:
                    description: engines are those whose instances belong there.
                    items:
                      description: |-
                        Engine is a database engine, by the name the agent uses for it. Those of one
                        executable, such as mysql, percona, goldendb and tdsql, are told apart by this
                        declaration alone.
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
                    maxItems: 32
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: set
                  podSelector:
                    description: podSelector selects their pods by label, to keep
                      data nodes apart from gateways, say.
                    properties:
                      matchExpressions:
                        description: matchExpressions is a list of label selector
                          requirements. The requirements are ANDed.
                        items:
                          description: |-
                            A label selector requirement is a selector that contains values, a key, and an operator that
                            relates the key and values.
                          properties:
                            key:
                              description: key is the label key that the selector
                                applies to.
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
                type: object
              cpu:
                default:
                  blue: 60
                  red: 90
                  yellow: 75
                description: cpu has the lines of processors.
                properties:
                  blue:
                    description: blue is where a node should take no new instances.
                    format: int32
                    maximum: 100
                    minimum: 1
                    type: integer
                  red:
                    description: red is where no instance is made larger.
                    format: int32
                    maximum: 100
                    minimum: 1
                    type: integer
                  yellow:
                    description: yellow is where instances should move away.
                    format: int32
                    maximum: 100
                    minimum: 1
                    type: integer
                required:
                - blue
                - red
                - yellow
                type: object
                x-kubernetes-validations:
                - message: 'the lines must rise: blue, yellow, red'
                  rule: self.blue < self.yellow && self.yellow < self.red
              cpuOvercommitPercent:
                description: |-
                  cpuOvercommitPercent is how much of each processor may be promised, such as 200, where
                  that is not to be the density's.
                format: int32
                maximum: 10000
                minimum: 100
                type: integer
              density:
                default: Standard
                description: |-
                  density says how often each processor may be promised: Dedicated once, Standard one and
                  a half times, ReplicaHeavy two and a half times, Dense three times. Memory is promised once in each.
                enum:
                - Dedicated
                - Standard
                - ReplicaHeavy
                - Dense
                type: string
              memory:
                default:
                  blue: 70
                  red: 88
                  yellow: 80
                description: memory has the lines of memory.
                properties:
                  blue:
                    description: blue is where a node should take no new instances.
                    format: int32
                    maximum: 100
                    minimum: 1
                    type: integer
                  red:
                    description: red is where no instance is made larger.
                    format: int32
                    maximum: 100
                    minimum: 1
                    type: integer
                  yellow:
                    description: yellow is where instances should move away.
                    format: int32
                    maximum: 100
                    minimum: 1
                    type: integer
                required:
                - blue
                - red
                - yellow
                type: object
                x-kubernetes-validations:
                - message: 'the lines must rise: blue, yellow, red'
                  rule: self.blue < self.yellow && self.yellow < self.red
              nodeSelector:
                description: |-
                  nodeSelector selects the nodes by label. An empty one selects none, and a node that
                  several pools select goes by none of them.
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
              rebalance:
                default: Propose
                description: |-
                  rebalance says what becomes of an instance that could go to another NUMA node of its
                  machine, when its own is above a yellow line. Propose has `mooringctl pool` name it.
                  QuietHours moves it in a quiet hour of its own, one node of the pool at a time, where a
                  DatabasePolicy wants it on one NUMA node and nobody has pinned it by hand.
                enum:
                - Propose
                - QuietHours
                type: string
            required:
            - nodeSelector
            type: object
          status:
            description: NodePoolStatus is how full the nodes are.
            properties:
              applied:
                description: |-
                  applied is how many of them have an agent that goes by the lines. What follows is of
                  those.
                format: int32
                type: integer
              conditions:
                description: |-
                  conditions are Applied, Separated and Balanced, and BelowYellow, which names instances
                  that could run on another node.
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
              cpuPercent:
                description: cpuPercent is what instances may use of the processors
                  that may be promised.
                format: int32
                type: integer
              levels:
                description: levels counts nodes by the highest line that they are
                  above.
                properties:
                  blue:
                    description: blue are above the blue line.
                    format: int32
                    type: integer
                  free:
                    description: free are above none.
                    format: int32
                    type: integer
                  red:
                    description: red are above the red line.
                    format: int32
                    type: integer
                  yellow:
                    description: yellow are above the yellow line.
                    format: int32
                    type: integer
                type: object
              memoryPercent:
                description: memoryPercent is what instances may use of the memory.
                format: int32
                type: integer
              moves:
                description: |-
                  moves are the last that were begun for this pool, one a node: those under way, then the
                  newest.
                items:
                  description: PoolMove is an instance that changed its NUMA node.
                  properties:
                    from:
                      description: from and to are NUMA nodes.
                      format: int32
                      type: integer
                    instance:
                      description: instance is its id there.
                      type: string
                    message:
                      description: message says why it failed.
                      type: string
                    node:
                      description: node is the one that it runs on.
                      type: string
                    p99After:
                      description: p99After is the same in the minute after that.
                      type: string
                    p99Before:
                      description: |-
                        p99Before is how long 99 of 100 of the instance's statements took at most in the minute
                        before it; absent where nothing was measured.
                      type: string
                    p99During:
                      description: p99During is the same while its memory moved.
                      type: string
                    startedAt:
                      description: startedAt is when it began.
                      format: date-time
                      type: string
                    state:
                      description: MoveState is how far a move is.
                      enum:
                      - Moving
                      - Moved
                      - Failed
                      type: string
                    to:
                      format: int32
                      type: integer
                  required:
                  - from
                  - instance
                  - node
                  - startedAt
                  - state
                  - to
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-type: atomic
              nodes:
                description: nodes is how many nodes the selector matches.
                format: int32
                type: integer
              observedGeneration:
                description: observedGeneration is the generation of the spec this
                  status is about.
                format: int64
                type: integer
              proposed:
                description: proposed is how many moves between NUMA nodes their agents
                  propose.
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
