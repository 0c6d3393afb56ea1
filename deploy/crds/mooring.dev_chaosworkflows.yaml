---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: chaosworkflows.mooring.dev
spec:
  group: mooring.dev
  names:
    categories:
    - mooring
    kind: ChaosWorkflow
    listKind: ChaosWorkflowList
    plural: chaosworkflows
    shortNames:
    - chaoswf
    singular: chaosworkflow
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.phase
      name: Phase
      type: string
    - jsonPath: .status.progress
      name: Progress
      type: string
    - jsonPath: .status.conditions[?(@.type=="Complete")].message
      name: Message
      type: string
    - jsonPath: .status.report
      name: Report
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          ChaosWorkflow runs a sequence of steps. A step runs one or more experiments, pauses, waits for approval, or
          waits until the databases are healthy. Each experiment is created as a separate ChaosExperiment and is
          subject to the usual safety limits.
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
            description: spec describes the experiments and the order of the steps.
            properties:
              abort:
                description: abort stops the current step and skips the remaining
                  steps. It can be set at any time and cannot be unset.
                type: boolean
              approved:
                description: approved lists the names of the approved steps. Add a
                  step's name to approve it.
                items:
                  maxLength: 32
                  type: string
                maxItems: 32
                type: array
                x-kubernetes-list-type: set
              experiments:
                description: experiments defines the experiments that steps refer
                  to by name.
                items:
                  description: |-
                    WorkflowExperiment applies a ChaosTemplate to the instances of a policy. The template supplies the fault,
                    the hypothesis and the emergency steps.
                  properties:
                    acceptRisks:
                      description: acceptRisks adds to the risks that the template
                        accepts; see the ChaosExperiment field of this name.
                      items:
                        description: Risk is a harm that Mooring rejects unless it
                          has evidence against it, or the user accepts it.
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
                    canary:
                      description: |-
                        canary replaces the template's canary. If it has no objectives, those of the template apply. Its Secret must
                        be listed in rights.getSecrets.
                      properties:
                        database:
                          description: database is the database in which the canary
                            creates its table or collection. Defaults to mooring_canary.
                          maxLength: 63
                          pattern: ^[^\x00-\x1f\x7f]*$
                          type: string
                        maxFastWrites:
                          description: |-
                            maxFastWrites is the most writes at that rate, which bounds the storage that they need. The canary then
                            continues with ten writes a second. Defaults to 200000.
                          format: int32
                          maximum: 500000
                          minimum: 1
                          type: integer
                        maxWriteRate:
                          description: |-
                            maxWriteRate is the most writes per second from the baseline until the failover ends. At other times, the canary
                            writes ten times a second. Defaults to 1000, or to 10 if all targets are replicas or a guard counts the
                            primary's statements.
                          format: int32
                          maximum: 10000
                          minimum: 10
                          type: integer
                        objectives:
                          description: objectives are limits on what the canary measures.
                            Missing one fails the experiment.
                          properties:
                            maxConnectDowntime:
                              description: maxConnectDowntime is the longest acceptable
                                time in which new clients cannot connect.
                              type: string
                              x-kubernetes-validations:
                              - message: must not be negative
                                rule: duration(self) >= duration('0s')
                            maxDowntime:
                              description: maxDowntime is the longest acceptable write
                                downtime.
                              type: string
                              x-kubernetes-validations:
                              - message: must not be negative
                                rule: duration(self) >= duration('0s')
                            maxLostCommits:
                              description: |-
                                maxLostCommits is the highest acceptable number of acknowledged commits that are lost. Only synchronous
                                replication can meet a limit of 0.
                              format: int64
                              minimum: 0
                              type: integer
                          type: object
                        port:
                          description: port is the port of the Service. Required only
                            if the Service has several ports.
                          format: int32
                          maximum: 65535
                          minimum: 1
                          type: integer
                        recoveryTimeout:
                          description: |-
                            recoveryTimeout is how long after the fault the canary waits for writes to succeed and for all instances to
                            rejoin. Defaults to 5m.
                          type: string
                          x-kubernetes-validations:
                          - message: must be from 10s to 1h
                            rule: duration(self) >= duration('10s') && duration(self)
                              <= duration('1h')
                        secretRef:
                          description: |-
                            secretRef names a Secret in the same namespace with the keys username and password, and ca.crt if tls is
                            VerifyCA. The canary needs a Role that allows it to get this Secret.
                          properties:
                            name:
                              description: name is the name of the Secret.
                              maxLength: 253
                              minLength: 1
                              pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                              type: string
                          required:
                          - name
                          type: object
                        sentinelMaster:
                          description: |-
                            sentinelMaster is the name of the master in Redis Sentinel. If it is set, service leads to the Sentinels, and
                            the canary asks them for the primary.
                          maxLength: 128
                          pattern: ^[-A-Za-z0-9_.]*$
                          type: string
                        service:
                          description: service is the name of the Service, in the
                            same namespace, through which applications write.
                          maxLength: 63
                          minLength: 1
                          pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                          type: string
                        tls:
                          default: Prefer
                          description: |-
                            tls specifies whether the login uses TLS. Prefer is VerifyCA if the Secret has ca.crt or the policy's probe verifies
                            certificates. Otherwise it uses TLS if the server offers it, and like Require accepts any certificate.
                            VerifyCA verifies the server's certificate against ca.crt in the Secret.
                          enum:
                          - Disable
                          - Prefer
                          - Require
                          - VerifyCA
                          type: string
                      required:
                      - secretRef
                      - service
                      type: object
                    cluster:
                      description: cluster restricts the target to one database cluster.
                      maxLength: 253
                      type: string
                    duration:
                      description: duration overrides the template's fault duration.
                      type: string
                      x-kubernetes-validations:
                      - message: must be from 1s to 24h
                        rule: duration(self) >= duration('1s') && duration(self) <=
                          duration('24h')
                    name:
                      description: name identifies the experiment in steps.
                      maxLength: 32
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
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
                      description: policy is the name of the DatabasePolicy that declares
                        the target instances.
                      maxLength: 253
                      minLength: 1
                      type: string
                    selector:
                      description: selector restricts the target to pods with matching
                        labels.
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
                    set:
                      additionalProperties:
                        description: FaultValue is the value of a fault field, as
                          a string.
                        maxLength: 1024
                        type: string
                      description: |-
                        set overrides fields of the template's fault by name, such as statement. It must include every field in the
                        template's spec.ask. List fields cannot be overridden.
                      maxProperties: 8
                      type: object
                    template:
                      description: template is the name of a ChaosTemplate in the
                        same namespace.
                      maxLength: 253
                      minLength: 1
                      type: string
                  required:
                  - name
                  - policy
                  - template
                  type: object
                maxItems: 16
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              onFailure:
                default: Stop
                description: onFailure specifies what happens after a step fails.
                  Stop ends the workflow. Continue runs the next step.
                enum:
                - Stop
                - Continue
                type: string
              reapproved:
                description: |-
                  reapproved repeats approvals that did not satisfy a policy's fourEyes. Append a step from approved to approve
                  it again as the current user.
                items:
                  maxLength: 32
                  type: string
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              rights:
                description: |-
                  rights declares the permissions that the templates need in addition to creating experiments. The API server
                  checks them for the user who creates the workflow or approves a step. A template that needs an undeclared
                  permission is rejected.
                properties:
                  deletePods:
                    description: deletePods must be true if a template uses podKill.
                    type: boolean
                  getSecrets:
                    description: getSecrets lists the Secrets with which canaries
                      log in.
                    items:
                      maxLength: 253
                      minLength: 1
                      type: string
                    maxItems: 2
                    type: array
                    x-kubernetes-list-type: set
                  listPodsIn:
                    description: listPodsIn lists the other namespaces that faults
                      use as peerNamespace.
                    items:
                      maxLength: 63
                      minLength: 1
                      type: string
                    maxItems: 2
                    type: array
                    x-kubernetes-list-type: set
                type: object
              steps:
                description: steps run in sequence.
                items:
                  description: WorkflowStep is one step of a workflow. Set exactly
                    one of run, pause, approval, settled and parallel.
                  properties:
                    approval:
                      description: approval waits until a user adds the step's name
                        to spec.approved.
                      properties:
                        question:
                          description: question is the text shown to the approver.
                          maxLength: 512
                          minLength: 1
                          type: string
                        timeout:
                          description: timeout is how long to wait for approval, from
                            1m to 168h. Defaults to 24h.
                          type: string
                          x-kubernetes-validations:
                          - message: must be from 1m to 168h
                            rule: duration(self) >= duration('1m') && duration(self)
                              <= duration('168h')
                      required:
                      - question
                      type: object
                    name:
                      description: name is the unique name of the step.
                      maxLength: 32
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    parallel:
                      description: parallel lists steps that start together. The step
                        finishes when all of them have finished.
                      items:
                        description: |-
                          ParallelStep is one of several steps that run concurrently. Set exactly one of run, pause and settled. An
                          approval cannot run in parallel with other steps.
                        properties:
                          name:
                            description: name is the unique name of the step.
                            maxLength: 32
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                            type: string
                          pause:
                            description: pause waits for a fixed time, from 1s to
                              24h.
                            type: string
                            x-kubernetes-validations:
                            - message: must be from 1s to 24h
                              rule: duration(self) >= duration('1s') && duration(self)
                                <= duration('24h')
                          run:
                            description: run lists the experiments to start together,
                              as in a sequential step.
                            items:
                              maxLength: 32
                              type: string
                            maxItems: 8
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: set
                          settled:
                            description: settled waits until the databases are healthy.
                            properties:
                              for:
                                description: for is how long the databases must stay
                                  healthy without interruption, from 1s to 24h. Defaults
                                  to 30s.
                                type: string
                                x-kubernetes-validations:
                                - message: must be from 1s to 24h
                                  rule: duration(self) >= duration('1s') && duration(self)
                                    <= duration('24h')
                              maxReplicationDelay:
                                description: |-
                                  maxReplicationDelay is the maximum replication lag, from 0s to 24h. Requires spec.probe in the policy. A
                                  replica with unknown lag is unhealthy. Redis and Valkey replicas report no lag, and are healthy while
                                  replication is running.
                                type: string
                                x-kubernetes-validations:
                                - message: must be from 0s to 24h
                                  rule: duration(self) >= duration('0s') && duration(self)
                                    <= duration('24h')
                              policy:
                                description: policy is the name of the DatabasePolicy
                                  whose instances are checked.
                                maxLength: 253
                                minLength: 1
                                type: string
                              timeout:
                                description: timeout is how long to wait for the databases
                                  to become healthy, from 10s to 168h. Defaults to
                                  15m.
                                type: string
                                x-kubernetes-validations:
                                - message: must be from 10s to 168h
                                  rule: duration(self) >= duration('10s') && duration(self)
                                    <= duration('168h')
                            required:
                            - policy
                            type: object
                          timeout:
                            description: timeout is the time limit for run, from 10s
                              to 168h.
                            type: string
                            x-kubernetes-validations:
                            - message: must be from 10s to 168h
                              rule: duration(self) >= duration('10s') && duration(self)
                                <= duration('168h')
                        required:
                        - name
                        type: object
                        x-kubernetes-validations:
                        - message: a parallel step must specify exactly one of run,
                            pause and settled
                          rule: '[has(self.run), has(self.pause), has(self.settled)].filter(x,
                            x).size() == 1'
                        - message: 'timeout applies only to run: use settled.timeout'
                          rule: '!has(self.timeout) || has(self.run)'
                      maxItems: 4
                      minItems: 2
                      type: array
                      x-kubernetes-list-map-keys:
                      - name
                      x-kubernetes-list-type: map
                    pause:
                      description: pause waits for a fixed time, from 1s to 24h.
                      type: string
                      x-kubernetes-validations:
                      - message: must be from 1s to 24h
                        rule: duration(self) >= duration('1s') && duration(self) <=
                          duration('24h')
                    run:
                      description: |-
                        run lists the experiments to start together. The step finishes when all of them have a verdict, about two
                        minutes after they end. The step fails if the databases did not recover, or if a canary's result is not Passed.
                      items:
                        maxLength: 32
                        type: string
                      maxItems: 8
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: set
                    settled:
                      description: settled waits until the databases are healthy.
                      properties:
                        for:
                          description: for is how long the databases must stay healthy
                            without interruption, from 1s to 24h. Defaults to 30s.
                          type: string
                          x-kubernetes-validations:
                          - message: must be from 1s to 24h
                            rule: duration(self) >= duration('1s') && duration(self)
                              <= duration('24h')
                        maxReplicationDelay:
                          description: |-
                            maxReplicationDelay is the maximum replication lag, from 0s to 24h. Requires spec.probe in the policy. A
                            replica with unknown lag is unhealthy. Redis and Valkey replicas report no lag, and are healthy while
                            replication is running.
                          type: string
                          x-kubernetes-validations:
                          - message: must be from 0s to 24h
                            rule: duration(self) >= duration('0s') && duration(self)
                              <= duration('24h')
                        policy:
                          description: policy is the name of the DatabasePolicy whose
                            instances are checked.
                          maxLength: 253
                          minLength: 1
                          type: string
                        timeout:
                          description: timeout is how long to wait for the databases
                            to become healthy, from 10s to 168h. Defaults to 15m.
                          type: string
                          x-kubernetes-validations:
                          - message: must be from 10s to 168h
                            rule: duration(self) >= duration('10s') && duration(self)
                              <= duration('168h')
                      required:
                      - policy
                      type: object
                    timeout:
                      description: |-
                        timeout is the time limit for run, from 10s to 168h. When it expires, unfinished experiments are aborted and
                        the step fails. Before it starts, a step waits for other operations in its database clusters for up to the
                        timeout minus the duration of its faults, or for 10m if no timeout is set.
                      type: string
                      x-kubernetes-validations:
                      - message: must be from 10s to 168h
                        rule: duration(self) >= duration('10s') && duration(self)
                          <= duration('168h')
                  required:
                  - name
                  type: object
                  x-kubernetes-validations:
                  - message: a step must specify exactly one of run, pause, approval,
                      settled and parallel
                    rule: '[has(self.run), has(self.pause), has(self.approval), has(self.settled),
                      has(self.parallel)].filter(x, x).size() == 1'
                  - message: 'timeout applies only to run: use approval.timeout or
                      settled.timeout'
                    rule: '!has(self.timeout) || has(self.run)'
                  - message: step names must be unique, including those of parallel
                      steps
                    rule: '!has(self.parallel) || self.parallel.all(p, p.name != self.name)'
                maxItems: 32
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              suspend:
                description: suspend prevents further steps from starting. It does
                  not affect a step in progress.
                type: boolean
            required:
            - experiments
            - steps
            type: object
            x-kubernetes-validations:
            - message: experiments and steps cannot be changed; create a new workflow
                with a different name
              rule: self.experiments == oldSelf.experiments && self.steps == oldSelf.steps
            - message: abort cannot be unset
              rule: '!(has(oldSelf.abort) && oldSelf.abort) || (has(self.abort) &&
                self.abort)'
            - message: run must refer to experiments defined in this workflow
              rule: self.steps.all(s, (!has(s.run) || s.run.all(r, self.experiments.exists_one(e,
                e.name == r))) && (!has(s.parallel) || s.parallel.all(p, !has(p.run)
                || p.run.all(r, self.experiments.exists_one(e, e.name == r)))))
            - message: step names must be unique, including those of parallel steps
              rule: self.steps.all(s, !has(s.parallel) || s.parallel.all(p, self.steps.exists_one(t,
                t.name == p.name || has(t.parallel) && t.parallel.exists(q, q.name
                == p.name))))
          status:
            description: status is the observed state of the workflow.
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
              approvals:
                additionalProperties:
                  type: string
                description: approvals maps each approved step to the user who approved
                  it.
                maxProperties: 32
                type: object
              conditions:
                description: conditions contains the Complete condition.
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
              observedGeneration:
                description: observedGeneration is the generation of the spec that
                  this status describes.
                format: int64
                type: integer
              phase:
                description: phase is the lifecycle phase of the workflow.
                enum:
                - Running
                - Waiting
                - Suspended
                - Succeeded
                - Failed
                - Aborted
                type: string
              progress:
                description: progress is the number of finished steps out of the total.
                type: string
              report:
                description: |-
                  report is the name of the ConfigMap, in the same namespace, that contains the report as HTML and JSON. It is
                  created after the workflow finishes and its experiments have their reports.
                type: string
              reportURL:
                description: reportURL is the location of the archived report.
                maxLength: 2048
                type: string
              requestedBy:
                description: requestedBy is the user who created the workflow. It
                  is empty if the user is unknown.
                maxLength: 512
                type: string
              steps:
                description: steps is the state of each step that has started. Parallel
                  steps are listed after their parent step.
                items:
                  description: WorkflowStepStatus is the observed state of one step.
                  properties:
                    approvedBy:
                      description: approvedBy is the user who approved the step. It
                        is empty if the user is unknown.
                      maxLength: 512
                      type: string
                    endedAt:
                      description: endedAt is when the step finished.
                      format: date-time
                      type: string
                    experiments:
                      description: experiments lists the ChaosExperiments of the step.
                      items:
                        description: StepExperiment is one ChaosExperiment of a step.
                        properties:
                          canary:
                            description: canary is the canary's result in the experiment's
                              verdict. The step fails unless it is Passed or not set.
                            enum:
                            - Passed
                            - Failed
                            - Unknown
                            type: string
                          cutShort:
                            description: cutShort is true if the fault ended early
                              although its targets kept running, which fails the step.
                            type: boolean
                          message:
                            description: message describes why the experiment did
                              not succeed.
                            maxLength: 1024
                            type: string
                          name:
                            description: name is the name of the ChaosExperiment.
                            type: string
                          outcome:
                            description: outcome is the outcome in the experiment's
                              verdict.
                            enum:
                            - Recovered
                            - Undisturbed
                            - NotRecovered
                            - Failed
                            - Unknown
                            type: string
                          phase:
                            description: phase is the last observed phase of the experiment.
                            enum:
                            - Pending
                            - Active
                            - Recovering
                            - Recovered
                            - Aborted
                            - DryRun
                            - Refused
                            - Failed
                            type: string
                        required:
                        - name
                        type: object
                      maxItems: 8
                      type: array
                      x-kubernetes-list-map-keys:
                      - name
                      x-kubernetes-list-type: map
                    message:
                      description: message describes what the step is waiting for,
                        or why it failed.
                      maxLength: 1024
                      type: string
                    name:
                      description: name is the name of the step.
                      type: string
                    settledSince:
                      description: settledSince is when the databases last became
                        healthy, for a settled step.
                      format: date-time
                      type: string
                    startedAt:
                      description: startedAt is when the step started.
                      format: date-time
                      type: string
                    state:
                      description: state is the state of the step.
                      enum:
                      - Running
                      - Done
                      - Failed
                      - Aborted
                      type: string
                  required:
                  - name
                  - state
                  type: object
                maxItems: 160
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              templates:
                additionalProperties:
                  type: string
                description: |-
                  templates records the UID and generation of each ChaosTemplate when the workflow started. The workflow does
                  not run a template that has changed since.
                maxProperties: 16
                type: object
              waitsSince:
                description: waitsSince is when the next step started waiting for
                  other operations in its database clusters.
                format: date-time
                type: string
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: the name must be at most 180 characters, because experiment names
            append a step and a name to it
          rule: self.metadata.name.size() <= 180
    served: true
    storage: true
    subresources:
      status: {}
