---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: databasesizes.mooring.dev
spec:
  group: mooring.dev
  names:
    categories:
    - mooring
    kind: DatabaseSize
    listKind: DatabaseSizeList
    plural: databasesizes
    shortNames:
    - dbsize
    singular: databasesize
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.engine
      name: Engine
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          DatabaseSize stores the sizes that recreated pods get. The controller writes one with the name of each
          DatabasePolicy that has such sizes. It has no owner and no status, so that it outlives the policy and a backup
          contains all of it.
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
            description: spec contains the sizes.
            properties:
              clusters:
                description: clusters has the sizes for the policy's spec.autoscale.
                items:
                  description: ClusterSize is the desired size of one database cluster.
                  properties:
                    cache:
                      anyOf:
                      - type: integer
                      - type: string
                      description: cache is the desired size of the server's own cache,
                        if a resize has set it.
                      pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                      x-kubernetes-int-or-string: true
                    cluster:
                      description: cluster is the name of the database cluster.
                      type: string
                    container:
                      description: container is the container in which a server was
                        last found.
                      type: string
                    cpu:
                      description: cpu is the desired CPU limit.
                      properties:
                        limit:
                          anyOf:
                          - type: integer
                          - type: string
                          description: limit is omitted while the pod templates decide.
                          pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                          x-kubernetes-int-or-string: true
                        reason:
                          description: reason classifies the evidence for the limit,
                            such as Throttled or Requested.
                          type: string
                        resetAt:
                          description: resetAt is when a decrease, a manual resize
                            or a changed template last replaced the limit.
                          format: date-time
                          type: string
                        templates:
                          description: templates has the limit of each pod template,
                            so that a change is recognized.
                          items:
                            description: TemplateLimit is the limit with which an
                              owner created its newest pod.
                            properties:
                              createdAt:
                                description: createdAt is when the pod was created.
                                format: date-time
                                type: string
                              limit:
                                anyOf:
                                - type: integer
                                - type: string
                                description: limit is omitted if it is unknown.
                                pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                x-kubernetes-int-or-string: true
                              owner:
                                description: owner is the name of the pod's owner.
                                type: string
                              podUID:
                                description: podUID is the UID of the pod.
                                type: string
                              revision:
                                description: revision is the revision of the template,
                                  if the owner sets one.
                                type: string
                            required:
                            - podUID
                            type: object
                          maxItems: 8
                          type: array
                          x-kubernetes-list-type: atomic
                      type: object
                    dataDirectory:
                      description: dataDirectory is the data directory of that server.
                      type: string
                    logDirectory:
                      description: logDirectory is the log directory of that server,
                        if it is on a volume of its own.
                      type: string
                    memory:
                      description: memory is the desired memory limit.
                      properties:
                        limit:
                          anyOf:
                          - type: integer
                          - type: string
                          description: limit is omitted while the pod templates decide.
                          pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                          x-kubernetes-int-or-string: true
                        reason:
                          description: reason classifies the evidence for the limit,
                            such as Throttled or Requested.
                          type: string
                        resetAt:
                          description: resetAt is when a decrease, a manual resize
                            or a changed template last replaced the limit.
                          format: date-time
                          type: string
                        templates:
                          description: templates has the limit of each pod template,
                            so that a change is recognized.
                          items:
                            description: TemplateLimit is the limit with which an
                              owner created its newest pod.
                            properties:
                              createdAt:
                                description: createdAt is when the pod was created.
                                format: date-time
                                type: string
                              limit:
                                anyOf:
                                - type: integer
                                - type: string
                                description: limit is omitted if it is unknown.
                                pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                x-kubernetes-int-or-string: true
                              owner:
                                description: owner is the name of the pod's owner.
                                type: string
                              podUID:
                                description: podUID is the UID of the pod.
                                type: string
                              revision:
                                description: revision is the revision of the template,
                                  if the owner sets one.
                                type: string
                            required:
                            - podUID
                            type: object
                          maxItems: 8
                          type: array
                          x-kubernetes-list-type: atomic
                      type: object
                    memoryNeed:
                      anyOf:
                      - type: integer
                      - type: string
                      description: memoryNeed is approximately the smallest memory
                        limit that the measured usage tolerates.
                      pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                      x-kubernetes-int-or-string: true
                    oomKilledAt:
                      description: oomKilledAt is approximately when a member was
                        last OOM-killed at the desired size.
                      format: date-time
                      type: string
                  required:
                  - cluster
                  type: object
                maxItems: 512
                type: array
                x-kubernetes-list-type: atomic
              engine:
                description: engine is the policy's engine. A policy with another
                  engine does not inherit the sizes.
                type: string
              pods:
                description: pods has the limits for the policy's spec.resize.reapply.
                items:
                  description: PodLimit is a limit that a manual resize gave to a
                    pod.
                  properties:
                    cache:
                      anyOf:
                      - type: integer
                      - type: string
                      description: cache is the size that the resize gave the server's
                        cache, if it changed that.
                      pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                      x-kubernetes-int-or-string: true
                    limit:
                      anyOf:
                      - type: integer
                      - type: string
                      description: limit is the verified limit.
                      pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                      x-kubernetes-int-or-string: true
                    message:
                      description: message says why a recreated pod does not have
                        the limit.
                      type: string
                    pod:
                      description: pod is the name of the pod.
                      type: string
                    podUID:
                      description: podUID is the UID of the last pod that got the
                        limit.
                      type: string
                    resizeUID:
                      description: resizeUID is the UID of the InstanceResize, which
                        may no longer exist.
                      type: string
                    resizedAt:
                      description: resizedAt is when the limit was verified.
                      format: date-time
                      type: string
                    resource:
                      description: resource is cpu or memory.
                      enum:
                      - cpu
                      - memory
                      type: string
                    revision:
                      description: revision is the revision of the pod's template,
                        if its owner sets one.
                      type: string
                    settings:
                      description: settings has the target, cache, soak, approval
                        and timeout of that resize, as JSON.
                      type: string
                    templateLimit:
                      anyOf:
                      - type: integer
                      - type: string
                      description: templateLimit is the limit with which the pod was
                        created.
                      pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                      x-kubernetes-int-or-string: true
                  required:
                  - limit
                  - pod
                  - podUID
                  - resizeUID
                  - resizedAt
                  - resource
                  - settings
                  type: object
                maxItems: 1024
                type: array
                x-kubernetes-list-type: atomic
            required:
            - engine
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources: {}
