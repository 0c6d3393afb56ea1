---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: diagnosticqueries.mooring.dev
spec:
  group: mooring.dev
  names:
    kind: DiagnosticQuery
    listKind: DiagnosticQueryList
    plural: diagnosticqueries
    shortNames:
    - diagq
    singular: diagnosticquery
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.type
      name: Type
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: DiagnosticQuery is a short-lived request of kubectl mooring for
          live data about the databases in its namespace.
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
            description: spec is the request. The controller rejects a query whose
              spec was changed.
            properties:
              allNamespaces:
                description: |-
                  allNamespaces extends Inspect, Audit, Fleet, Capacity, Loss and Nodes to all namespaces. It is accepted only in
                  the controller's namespace.
                type: boolean
              at:
                description: |-
                  at is the end of the window of Diagnose, Incidents, Period and Records. Defaults to now. With it,
                  Top also covers a window.
                format: date-time
                type: string
              changesSince:
                description: changesSince is the time from which Audit lists changes.
                  Defaults to that of the previous inspection.
                format: date-time
                type: string
              compare:
                description: compare has the periods of a query of type Compare.
                properties:
                  after:
                    description: after is the later period, instead of a change.
                    properties:
                      from:
                        description: from is its start.
                        format: date-time
                        type: string
                      to:
                        description: to is its end.
                        format: date-time
                        type: string
                    required:
                    - from
                    - to
                    type: object
                  before:
                    description: before is the earlier period, instead of a change.
                    properties:
                      from:
                        description: from is its start.
                        format: date-time
                        type: string
                      to:
                        description: to is its end.
                        format: date-time
                        type: string
                    required:
                    - from
                    - to
                    type: object
                  change:
                    description: change is when the change started. With kind, it
                      is the time of a recorded change.
                    format: date-time
                    type: string
                  guards:
                    description: guards are additional limits for the later period,
                      such as max-p99=150%. Their baseline is the earlier one.
                    items:
                      maxLength: 128
                      type: string
                    maxItems: 8
                    type: array
                    x-kubernetes-list-type: atomic
                  kind:
                    description: kind selects the last recorded change of that kind,
                      such as failover, or of any kind if it is "last".
                    maxLength: 32
                    type: string
                  settleSeconds:
                    description: settleSeconds is the time from the change to the
                      later period. By default, that follows the change's last restart.
                    format: int32
                    maximum: 1209600
                    minimum: 0
                    type: integer
                type: object
              database:
                description: database restricts the query to the shards and gateways
                  of one database.
                maxLength: 253
                type: string
              digest:
                description: digest restricts Period, Database and Records to one
                  statement, and selects that of Plan.
                maxLength: 64
                type: string
              fit:
                description: fit is the question of a query of type Fit.
                properties:
                  cpu:
                    anyOf:
                    - type: integer
                    - type: string
                    description: cpu is the new CPU limit of the pod's database container.
                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                    x-kubernetes-int-or-string: true
                  memory:
                    anyOf:
                    - type: integer
                    - type: string
                    description: memory is the new memory limit of that container.
                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                    x-kubernetes-int-or-string: true
                  storage:
                    anyOf:
                    - type: integer
                    - type: string
                    description: storage is the new size of its data volume.
                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                    x-kubernetes-int-or-string: true
                  workloads:
                    description: workloads has the scheduling constraints of new pods
                      and their claims, as JSON. It is not encrypted.
                    maxLength: 524288
                    type: string
                type: object
              metrics:
                description: metrics selects the data of a query of type Metrics,
                  which is accepted only in the controller's namespace.
                properties:
                  nodes:
                    description: nodes lists the nodes whose agents are read. If it
                      is empty, the controller is.
                    items:
                      maxLength: 253
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                  prefixes:
                    description: prefixes selects the metrics whose names start with
                      one of these.
                    items:
                      maxLength: 128
                      type: string
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: atomic
                required:
                - prefixes
                type: object
              node:
                description: node restricts the query to one node.
                maxLength: 253
                type: string
              pod:
                description: pod restricts the query to one pod.
                maxLength: 253
                type: string
              policy:
                description: policy restricts the query to the pods of one DatabasePolicy.
                maxLength: 253
                type: string
              pool:
                description: pool restricts Capacity, Fit and Loss to the nodes of
                  one NodePool.
                maxLength: 253
                type: string
              publicKey:
                description: publicKey is the P-256 key for which the reply is encrypted.
                format: byte
                maxLength: 128
                type: string
              records:
                description: records is the search of a query of type Records. Unlike
                  the reply, it is not encrypted.
                properties:
                  application:
                    description: application is the name that a client has given itself.
                    maxLength: 256
                    type: string
                  before:
                    description: before omits the records that ended at or after this
                      time.
                    format: date-time
                    type: string
                  client:
                    description: client is an address, an address with a port, or
                      a network in CIDR notation.
                    maxLength: 256
                    type: string
                  cursor:
                    description: cursor selects the next page. It is the value of
                      next in the previous reply.
                    maxLength: 1024
                    type: string
                  database:
                    description: database is the name of a database in the server,
                      or of a schema in MySQL.
                    maxLength: 256
                    type: string
                  error:
                    description: error is an error code.
                    maxLength: 256
                    type: string
                  execution:
                    description: execution selects the record of spec.pod that ended
                      at this time, and follows it likewise.
                    format: date-time
                    type: string
                  groupBy:
                    description: groupBy sums up the records by kind, digest, user,
                      client, database, application, table, error, rule or tag:NAME.
                    items:
                      maxLength: 64
                      type: string
                    maxItems: 4
                    type: array
                    x-kubernetes-list-type: atomic
                  inGroup:
                    description: inGroup selects the records of one group, with DIMENSION=KEY
                      for each of its dimensions.
                    items:
                      maxLength: 321
                      type: string
                    maxItems: 4
                    type: array
                    x-kubernetes-list-type: atomic
                  kinds:
                    description: kinds match the kind or the class of a record.
                    items:
                      maxLength: 32
                      type: string
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: atomic
                  limit:
                    description: limit is the number of records or groups. Defaults
                      to 100.
                    format: int32
                    maximum: 2000
                    minimum: 0
                    type: integer
                  minMicroseconds:
                    description: minMicroseconds is the shortest duration.
                    format: int64
                    minimum: 0
                    type: integer
                  rule:
                    description: rule is the name of an audit rule, or * for any.
                    maxLength: 256
                    type: string
                  slowest:
                    description: slowest sorts by duration. Otherwise the latest record
                      comes first.
                    type: boolean
                  table:
                    description: table is a name as in an audit rule.
                    maxLength: 256
                    type: string
                  tags:
                    description: tags are business tags as NAME=VALUE.
                    items:
                      maxLength: 256
                      type: string
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: atomic
                  traceID:
                    description: traceID selects the records of one trace, and follows
                      them across gateways and shards.
                    maxLength: 256
                    type: string
                  uncounted:
                    description: uncounted makes a page faster, but its number of
                      matches is then too low.
                    type: boolean
                  user:
                    description: user is a login or a role.
                    maxLength: 256
                    type: string
                type: object
              refresh:
                description: refresh makes Audit and Indexes read the servers again.
                  Otherwise their results can be a day old.
                type: boolean
              templates:
                description: templates names the ChaosTemplates or built-in templates
                  of a query of type Templates.
                items:
                  maxLength: 253
                  type: string
                maxItems: 128
                type: array
                x-kubernetes-list-type: atomic
              type:
                description: type selects the data.
                enum:
                - Top
                - Sessions
                - Diagnose
                - Inspect
                - Audit
                - Indexes
                - Incidents
                - Fleet
                - Period
                - Database
                - Plan
                - Records
                - Metrics
                - Login
                - NUMA
                - Templates
                - Capacity
                - Fit
                - Loss
                - Nodes
                - Compare
                type: string
              windowSeconds:
                description: windowSeconds is the length of that window. Defaults
                  to 300.
                format: int32
                maximum: 1209600
                minimum: 30
                type: integer
              without:
                description: without selects the nodes that a query of type Loss assumes
                  to be lost, like the flag --without.
                maxLength: 1024
                type: string
            required:
            - publicKey
            - type
            type: object
          status:
            description: status is the controller's reply.
            properties:
              error:
                description: error is why there is no reply.
                maxLength: 1024
                type: string
              reply:
                description: reply is encrypted, so that etcd, its backups and audit
                  logs contain no statements, users or clients.
                type: string
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
