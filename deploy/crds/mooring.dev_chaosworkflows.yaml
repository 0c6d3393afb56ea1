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
          ChaosWorkflow is a drill of several steps, one after another: experiments, alone or
          several at once, pauses, approvals, and waits until the databases are well again. Each
          experiment becomes a ChaosExperiment of its own, with all that limits one.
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
            description: ChaosWorkflowSpec says what is done in which order.
            properties:
              abort:
                description: |-
                  abort ends what runs and takes no further step. It can be set at any time and not
                  unset.
                type: boolean
              approved:
                description: approved are the steps that people have approved.
                items:
                  maxLength: 32
                  type: string
                maxItems: 32
                type: array
                x-kubernetes-list-type: set
              experiments:
                description: experiments are what the steps run, by name.
                items:
                  description: |-
                    WorkflowExperiment is a template for the instances of a policy, so that each experiment
                    of a drill says what it proves and what to do when it goes wrong.
                  properties:
                    cluster:
                      description: cluster narrows them to one database cluster.
                      maxLength: 253
                      type: string
                    duration:
                      description: duration is how long the fault lasts, where that
                        is not to be the template's.
                      type: string
                      x-kubernetes-validations:
                      - message: must be from 1s to 24h
                        rule: duration(self) >= duration('1s') && duration(self) <=
                          duration('24h')
                    name:
                      description: name is what steps call it.
                      maxLength: 32
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    policy:
                      description: policy is the DatabasePolicy whose instances it
                        is for.
                      maxLength: 253
                      minLength: 1
                      type: string
                    set:
                      additionalProperties:
                        description: FaultValue is the value of a field of a fault,
                          as a text.
                        maxLength: 1024
                        type: string
                      description: |-
                        set gives fields of the template's fault other values, by their names there, such as
                        statement. What the template asks for has to be among them. Lists cannot be set.
                      maxProperties: 8
                      type: object
                    template:
                      description: template is a ChaosTemplate of the same namespace.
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
                description: |-
                  onFailure says what happens after a step that did not go as asked: Stop takes no
                  further one, Continue goes on.
                enum:
                - Stop
                - Continue
                type: string
              rights:
                description: |-
                  rights are those that its templates take beyond creating experiments. The API server asks
                  them of whoever creates the workflow or approves a step; a template that takes others is refused.
                properties:
                  deletePods:
                    description: deletePods is for podKill.
                    type: boolean
                  listPodsIn:
                    description: listPodsIn are the other namespaces that faults have
                      for their peerNamespace.
                    items:
                      maxLength: 63
                      minLength: 1
                      type: string
                    maxItems: 2
                    type: array
                    x-kubernetes-list-type: set
                type: object
              steps:
                description: steps are taken one after another.
                items:
                  description: WorkflowStep is exactly one thing to do or to wait
                    for.
                  properties:
                    approval:
                      description: approval waits until a person approves the step
                        by its name.
                      properties:
                        question:
                          description: question is what they are to consider.
                          maxLength: 512
                          minLength: 1
                          type: string
                        timeout:
                          description: timeout is how long it is waited for, from
                            1m to 168h; 24h where it is not given.
                          type: string
                          x-kubernetes-validations:
                          - message: must be from 1m to 168h
                            rule: duration(self) >= duration('1m') && duration(self)
                              <= duration('168h')
                      required:
                      - question
                      type: object
                    name:
                      description: name of the step.
                      maxLength: 32
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    parallel:
                      description: parallel are steps that begin together. The step
                        is over when all are.
                      items:
                        description: |-
                          ParallelStep is one of several steps that are taken at once. People are asked by a step that
                          has nothing beside it.
                        properties:
                          name:
                            description: name of the step.
                            maxLength: 32
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                            type: string
                          pause:
                            description: |-
                              Duration is a time such as "90s", as text. It is for fields whose definition
                              once took any text: an object with one that is no duration must still be read,
                              or else no object of its kind can be, in the whole cluster.
                            type: string
                            x-kubernetes-validations:
                            - message: must be from 1s to 24h
                              rule: duration(self) >= duration('1s') && duration(self)
                                <= duration('24h')
                          run:
                            description: run is as in a step by itself, and so is
                              the rest.
                            items:
                              maxLength: 32
                              type: string
                            maxItems: 8
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: set
                          settled:
                            description: |-
                              Settled is when the databases of a policy are well: every instance is ready and known to
                              its agent, and where roles are known each database cluster has a primary.
                            properties:
                              for:
                                description: |-
                                  for is how long all that has to be so without a break, from 1s to 24h; 30s where it
                                  is not given.
                                type: string
                                x-kubernetes-validations:
                                - message: must be from 1s to 24h
                                  rule: duration(self) >= duration('1s') && duration(self)
                                    <= duration('24h')
                              maxReplicationDelay:
                                description: |-
                                  maxReplicationDelay is how far replicas may be behind, from 0s to 24h. It needs the
                                  policy's spec.probe. A replica whose delay is not known is not well, but for Redis and
                                  Valkey: they tell none while their replication runs, and that is enough.
                                type: string
                                x-kubernetes-validations:
                                - message: must be from 0s to 24h
                                  rule: duration(self) >= duration('0s') && duration(self)
                                    <= duration('24h')
                              policy:
                                description: policy is the DatabasePolicy whose instances
                                  are meant.
                                maxLength: 253
                                minLength: 1
                                type: string
                              timeout:
                                description: timeout is how long it is waited for,
                                  from 10s to 168h; 15m where it is not given.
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
                              Duration is a time such as "90s", as text. It is for fields whose definition
                              once took any text: an object with one that is no duration must still be read,
                              or else no object of its kind can be, in the whole cluster.
                            type: string
                            x-kubernetes-validations:
                            - message: must be from 10s to 168h
                              rule: duration(self) >= duration('10s') && duration(self)
                                <= duration('168h')
                        required:
                        - name
                        type: object
                        x-kubernetes-validations:
                        - message: a step in parallel is one of run, pause and settled
                          rule: '[has(self.run), has(self.pause), has(self.settled)].filter(x,
                            x).size() == 1'
                        - message: 'timeout is for run: settled has its own'
                          rule: '!has(self.timeout) || has(self.run)'
                      maxItems: 4
                      minItems: 2
                      type: array
                      x-kubernetes-list-map-keys:
                      - name
                      x-kubernetes-list-type: map
                    pause:
                      description: pause lets time pass, from 1s to 24h.
                      type: string
                      x-kubernetes-validations:
                      - message: must be from 1s to 24h
                        rule: duration(self) >= duration('1s') && duration(self) <=
                          duration('24h')
                    run:
                      description: |-
                        run names the experiments that begin together. The step is over when all are and have
                        their verdicts, two minutes later or so. It has failed where databases did not recover.
                      items:
                        maxLength: 32
                        type: string
                      maxItems: 8
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: set
                    settled:
                      description: settled waits until databases are well.
                      properties:
                        for:
                          description: |-
                            for is how long all that has to be so without a break, from 1s to 24h; 30s where it
                            is not given.
                          type: string
                          x-kubernetes-validations:
                          - message: must be from 1s to 24h
                            rule: duration(self) >= duration('1s') && duration(self)
                              <= duration('24h')
                        maxReplicationDelay:
                          description: |-
                            maxReplicationDelay is how far replicas may be behind, from 0s to 24h. It needs the
                            policy's spec.probe. A replica whose delay is not known is not well, but for Redis and
                            Valkey: they tell none while their replication runs, and that is enough.
                          type: string
                          x-kubernetes-validations:
                          - message: must be from 0s to 24h
                            rule: duration(self) >= duration('0s') && duration(self)
                              <= duration('24h')
                        policy:
                          description: policy is the DatabasePolicy whose instances
                            are meant.
                          maxLength: 253
                          minLength: 1
                          type: string
                        timeout:
                          description: timeout is how long it is waited for, from
                            10s to 168h; 15m where it is not given.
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
                        timeout is when the experiments of run are aborted that are not over, from 10s to 168h.
                        The step has failed then. Before it begins a step waits for others who are at work in its
                        database clusters: for as long as timeout leaves room for its faults, or 10m without one.
                      type: string
                      x-kubernetes-validations:
                      - message: must be from 10s to 168h
                        rule: duration(self) >= duration('10s') && duration(self)
                          <= duration('168h')
                  required:
                  - name
                  type: object
                  x-kubernetes-validations:
                  - message: a step is one of run, pause, approval, settled and parallel
                    rule: '[has(self.run), has(self.pause), has(self.approval), has(self.settled),
                      has(self.parallel)].filter(x, x).size() == 1'
                  - message: 'timeout is for run: approval and settled have their
                      own'
                    rule: '!has(self.timeout) || has(self.run)'
                  - message: each step needs a name of its own, those in parallel
                      as well
                    rule: '!has(self.parallel) || self.parallel.all(p, p.name != self.name)'
                maxItems: 32
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              suspend:
                description: suspend has no further step begin. What runs goes on.
                type: boolean
            required:
            - experiments
            - steps
            type: object
            x-kubernetes-validations:
            - message: experiments and steps cannot be changed; create another workflow
                under a name of its own
              rule: self.experiments == oldSelf.experiments && self.steps == oldSelf.steps
            - message: abort cannot be taken back
              rule: '!(has(oldSelf.abort) && oldSelf.abort) || (has(self.abort) &&
                self.abort)'
            - message: run has to name experiments of this workflow
              rule: self.steps.all(s, (!has(s.run) || s.run.all(r, self.experiments.exists_one(e,
                e.name == r))) && (!has(s.parallel) || s.parallel.all(p, !has(p.run)
                || p.run.all(r, self.experiments.exists_one(e, e.name == r)))))
            - message: each step needs a name of its own, those in parallel as well
              rule: self.steps.all(s, !has(s.parallel) || s.parallel.all(p, self.steps.exists_one(t,
                t.name == p.name || has(t.parallel) && t.parallel.exists(q, q.name
                == p.name))))
          status:
            description: ChaosWorkflowStatus is what became of it.
            properties:
              approvals:
                additionalProperties:
                  type: string
                description: approvals says who approved which step.
                maxProperties: 32
                type: object
              conditions:
                description: conditions has Complete.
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
                description: observedGeneration is the generation of the spec this
                  status is about.
                format: int64
                type: integer
              phase:
                description: phase is where the workflow stands.
                enum:
                - Running
                - Waiting
                - Suspended
                - Succeeded
                - Failed
                - Aborted
                type: string
              progress:
                description: progress is how many steps are over, of how many.
                type: string
              report:
                description: |-
                  report is the ConfigMap of the same namespace that holds the report, as a page and as
                  JSON, from when the workflow is over and its experiments have theirs.
                type: string
              reportURL:
                description: reportURL is where the report is kept as a file as well.
                maxLength: 2048
                type: string
              requestedBy:
                description: requestedBy is the user who created it, where the webhook
                  is in use.
                maxLength: 512
                type: string
              steps:
                description: |-
                  steps are those that were begun, and how they stand. Those in parallel follow the one that
                  they are in.
                items:
                  description: WorkflowStepStatus is how one step stands.
                  properties:
                    approvedBy:
                      description: approvedBy is who approved the step, where the
                        webhook is in use.
                      maxLength: 512
                      type: string
                    endedAt:
                      description: endedAt is when it was over.
                      format: date-time
                      type: string
                    experiments:
                      description: experiments are the ChaosExperiments of the step.
                      items:
                        description: StepExperiment is one ChaosExperiment of a step.
                        properties:
                          message:
                            description: message says why it did not go as asked.
                            maxLength: 1024
                            type: string
                          name:
                            description: name of the ChaosExperiment.
                            type: string
                          outcome:
                            description: outcome is the one of its verdict.
                            enum:
                            - Recovered
                            - Undisturbed
                            - NotRecovered
                            - Failed
                            - Unknown
                            type: string
                          phase:
                            description: phase it was in when it was looked at last.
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
                      description: message says what is waited for, or what went wrong.
                      maxLength: 1024
                      type: string
                    name:
                      description: name of the step.
                      type: string
                    settledSince:
                      description: settledSince is since when all is as the step waits
                        for.
                      format: date-time
                      type: string
                    startedAt:
                      description: startedAt is when it began.
                      format: date-time
                      type: string
                    state:
                      description: state is where it stands.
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
                  templates says which version of each ChaosTemplate the workflow began with, as its uid and
                  generation. None is run in another.
                maxProperties: 16
                type: object
              waitsSince:
                description: |-
                  waitsSince is since when the next step waits for others who are at work in its database
                  clusters.
                format: date-time
                type: string
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: the name may have 180 characters, as those of its experiments have
            step and name behind it
          rule: self.metadata.name.size() <= 180
    served: true
    storage: true
    subresources:
      status: {}
