---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: mooringconfigs.mooring.dev
spec:
  group: mooring.dev
  names:
    categories:
    - mooring
    kind: MooringConfig
    listKind: MooringConfigList
    plural: mooringconfigs
    shortNames:
    - mcfg
    singular: mooringconfig
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.chaos.halt
      name: Halt
      type: boolean
    - jsonPath: .status.conditions[?(@.type=="Halted")].status
      name: Halted
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          MooringConfig sets cluster-wide limits on experiments and resizes, in addition to the limits in each
          DatabasePolicy. There is a single object, named mooring. If it does not exist, no cluster-wide limits apply.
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
            description: spec contains the cluster-wide limits.
            properties:
              chaos:
                description: chaos limits experiments.
                properties:
                  allow:
                    description: |-
                      allow lists the faults that are permitted in each namespace. An experiment must match at least one rule. If
                      the list is empty, only the policies apply.
                    items:
                      description: ChaosRule allows faults in namespaces.
                      properties:
                        faults:
                          description: |-
                            faults lists fault names as used in an experiment's spec.fault, such as networkDelay. If empty, the rule
                            matches all faults.
                          items:
                            maxLength: 63
                            pattern: ^[a-z][A-Za-z]+$
                            type: string
                          maxItems: 64
                          minItems: 1
                          type: array
                          x-kubernetes-list-type: set
                        grades:
                          description: |-
                            grades lists the policy grades that the rule matches. If empty, it matches all grades. A policy without a
                            grade matches only rules without grades.
                          items:
                            description: Grade is the business criticality of a database.
                            enum:
                            - Core
                            - Important
                            - Normal
                            - LongTail
                            type: string
                          maxItems: 4
                          minItems: 1
                          type: array
                          x-kubernetes-list-type: set
                        namespaces:
                          description: |-
                            namespaces lists namespace names, or prefixes followed by an asterisk, such as test-*. If empty, the rule
                            matches all namespaces.
                          items:
                            maxLength: 63
                            pattern: ^[a-z0-9][a-z0-9-]*[*]?$
                            type: string
                          maxItems: 64
                          minItems: 1
                          type: array
                          x-kubernetes-list-type: set
                      type: object
                    maxItems: 64
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: atomic
                  halt:
                    description: |-
                      halt is the kill switch. It stops every fault in the cluster, including faults started directly on a node,
                      and prevents new faults from starting.
                    type: boolean
                  maxActive:
                    description: |-
                      maxActive is the maximum number of concurrent experiments in the cluster. Additional experiments wait in
                      priority order, up to their startingDeadline.
                    format: int32
                    maximum: 1000000
                    minimum: 1
                    type: integer
                  maxDuration:
                    description: maxDuration is the longest allowed duration of an
                      experiment in the cluster, even if its policy allows more.
                    type: string
                    x-kubernetes-validations:
                    - message: must be from 1s to 24h
                      rule: duration(self) >= duration('1s') && duration(self) <=
                        duration('24h')
                  maxPerHour:
                    description: |-
                      maxPerHour is the maximum number of experiments that may start in the cluster within one hour. Additional
                      experiments wait, as for maxActive. Deleted experiments still count until the controller's leader changes.
                    format: int32
                    maximum: 1000000
                    minimum: 1
                    type: integer
                type: object
              resize:
                description: resize limits resizes.
                properties:
                  maxActive:
                    description: |-
                      maxActive is the maximum number of concurrent resizes in the cluster. Additional resizes wait. A resize
                      counts from its start until it finishes, including any time it spends waiting.
                    format: int32
                    maximum: 1000000
                    minimum: 1
                    type: integer
                  suspend:
                    description: |-
                      suspend pauses every resize in the cluster before its next instance. Instances that are being resized and
                      rollbacks in progress still complete.
                    type: boolean
                type: object
              retention:
                description: retention says when finished experiments, workflows and
                  resizes are deleted.
                properties:
                  days:
                    description: days is how long a finished experiment, workflow
                      or resize with a generated name is kept. Defaults to 400.
                    format: int32
                    maximum: 36500
                    minimum: 90
                    type: integer
                  deleteUnarchived:
                    description: |-
                      deleteUnarchived also deletes the experiments and workflows whose reports are not in the archive. Those
                      reports are then lost.
                    type: boolean
                type: object
            type: object
          status:
            description: status is the observed state of the kill switch.
            properties:
              conditions:
                description: conditions contains the Halted condition.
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
              haltedBy:
                description: haltedBy is the user who turned the kill switch on, or
                  "unknown user". It is empty while the switch is off.
                maxLength: 512
                type: string
              observedGeneration:
                description: observedGeneration is the generation of the spec that
                  this status describes.
                format: int64
                type: integer
            type: object
        type: object
        x-kubernetes-validations:
        - message: 'the name must be mooring: a cluster has only one MooringConfig'
          rule: self.metadata.name == 'mooring'
    served: true
    storage: true
    subresources:
      status: {}
