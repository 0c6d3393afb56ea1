---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: chaostemplates.mooring.dev
spec:
  group: mooring.dev
  names:
    categories:
    - mooring
    kind: ChaosTemplate
    listKind: ChaosTemplateList
    plural: chaostemplates
    shortNames:
    - chaostpl
    singular: chaostemplate
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.experiment.duration
      name: Duration
      type: string
    - jsonPath: .spec.proves
      name: Proves
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          ChaosTemplate is an experiment to be run again and again: what it does to a database,
          what that proves, and what to do when it goes wrong. By itself it does nothing.
          `kubectl mooring chaos run --template` makes a ChaosExperiment of it.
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
            description: ChaosTemplateSpec says what is done and why.
            properties:
              ask:
                description: |-
                  ask names parameters of the fault that differ from database to database, such as
                  statement. Whoever runs the template has to give them; their values here are examples.
                items:
                  maxLength: 32
                  pattern: ^[a-z]+$
                  type: string
                maxItems: 8
                type: array
                x-kubernetes-list-type: set
              emergency:
                description: emergency is what people do, step by step, when it goes
                  wrong.
                items:
                  maxLength: 512
                  minLength: 1
                  type: string
                maxItems: 12
                minItems: 1
                type: array
                x-kubernetes-list-type: atomic
              expect:
                description: expect says what a good result looks like.
                maxLength: 1024
                minLength: 1
                type: string
              experiment:
                description: experiment is what is done.
                properties:
                  duration:
                    description: duration is how long the fault lasts on each target.
                    type: string
                    x-kubernetes-validations:
                    - message: must be from 1s to 24h
                      rule: duration(self) >= duration('1s') && duration(self) <=
                        duration('24h')
                  fault:
                    description: fault is what happens to them.
                    maxProperties: 1
                    minProperties: 1
                    properties:
                      clockSkew:
                        description: clockSkew has the wall clock of a PostgreSQL
                          or Redis server be wrong.
                        properties:
                          accept:
                            description: |-
                              accept has to be Damage: times that the server stores stay wrong, keys that expire early
                              are gone, and what it waits for when its clock jumps back comes later by the offset.
                            enum:
                            - Damage
                            type: string
                          offset:
                            description: offset is how far the clock is ahead, such
                              as 5m, or behind, such as -30s.
                            type: string
                            x-kubernetes-validations:
                            - message: must be from 1ms to 1h, or from -1ms to -1h
                              rule: duration(self) >= duration('1ms') && duration(self)
                                <= duration('1h') || duration(self) <= duration('-1ms')
                                && duration(self) >= duration('-1h')
                        required:
                        - accept
                        - offset
                        type: object
                      connectionFlood:
                        description: connectionFlood opens connections to the server
                          on which nobody logs in.
                        properties:
                          connections:
                            description: connections is how many there are.
                            format: int32
                            maximum: 10000
                            minimum: 1
                            type: integer
                        required:
                        - connections
                        type: object
                      containerKill:
                        description: containerKill kills the instance's container
                          with all its processes, once.
                        type: object
                      cpuBurn:
                        description: cpuBurn uses up the processor time of the instance's
                          own limit.
                        properties:
                          cpu:
                            anyOf:
                            - type: integer
                            - type: string
                            description: cpu is what counts as the limit of an instance
                              that has a higher one.
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                            x-kubernetes-validations:
                            - message: must be from 10m to 1024
                              rule: (type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})'))
                                && quantity(string(self)).compareTo(quantity('10m'))
                                >= 0 && quantity(string(self)).compareTo(quantity('1024'))
                                <= 0
                          percent:
                            anyOf:
                            - type: integer
                            - type: string
                            description: |-
                              percent is the share of the instance's CPU limit that is used, such as 80 or
                              "0.5"; all of it when it is not given.
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                            x-kubernetes-validations:
                            - message: must be above 0 and at most 100
                              rule: (type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})'))
                                && quantity(string(self)).compareTo(quantity('0'))
                                > 0 && quantity(string(self)).compareTo(quantity('100'))
                                <= 0
                        type: object
                      cpuThrottle:
                        description: cpuThrottle leaves the instance less CPU time
                          than it has.
                        properties:
                          cpu:
                            anyOf:
                            - type: integer
                            - type: string
                            description: cpu is what the instance gets, such as 500m
                              or 2, from 100m and less than it has.
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                            x-kubernetes-validations:
                            - message: must be a number of CPUs such as 2, 0.5 or
                                500m
                              rule: 'type(self) == int ? self >= 1 && self <= 1024
                                : self.matches(''^[0-9]{1,4}([.][0-9]{1,3})?$|^[0-9]{1,7}m$'')'
                          period:
                            description: |-
                              period is the time over which that is counted. It is 100ms, and any other one is refused;
                              schedulingDelay makes longer pauses.
                            type: string
                            x-kubernetes-validations:
                            - message: must be from 100ms to 1s
                              rule: duration(self) >= duration('100ms') && duration(self)
                                <= duration('1s')
                        required:
                        - cpu
                        type: object
                      customCommand:
                        description: |-
                          customCommand runs a command that the node's operator allows, and at the end the
                          one that takes back what it did.
                        properties:
                          arguments:
                            additionalProperties:
                              description: CommandArgument is given to a program as
                                it is. It can hold no comma.
                              maxLength: 256
                              minLength: 1
                              pattern: ^[^,]+$
                              type: string
                            description: arguments are what it takes, by name.
                            maxProperties: 16
                            type: object
                          command:
                            description: command is its name in the list of the node's
                              agent.
                            maxLength: 63
                            pattern: ^[a-z][a-z0-9]*(-[a-z0-9]+)*$
                            type: string
                        required:
                        - command
                        type: object
                      descriptorExhaustion:
                        description: descriptorExhaustion has the instance open no
                          file and take no connection.
                        properties:
                          accept:
                            description: 'accept has to be Damage for PostgreSQL:
                              rows may be lost for good.'
                            enum:
                            - Damage
                            type: string
                          percent:
                            anyOf:
                            - type: integer
                            - type: string
                            description: |-
                              percent is the share of new descriptors that fail, such as 50 or "0.5"; all of
                              them when it is not given.
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                            x-kubernetes-validations:
                            - message: the exponent must be a whole number below 100
                              rule: type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')
                        type: object
                      diskCorruption:
                        description: diskCorruption has reads of data files bring
                          a wrong byte.
                        properties:
                          accept:
                            description: |-
                              accept has to be Damage: a server that does not notice may write what it has read
                              wrong, and that stays.
                            enum:
                            - Damage
                            type: string
                          directory:
                            description: |-
                              directory is one that the policy names in its directories, such as log, in place of the
                              data directory. It may be on another volume.
                            maxLength: 31
                            pattern: ^[a-z][-a-z0-9]*$
                            type: string
                          path:
                            description: |-
                              path narrows it to one file, or to what is in one folder, below the data
                              directory, such as pg_wal.
                            maxLength: 1024
                            minLength: 1
                            type: string
                          percent:
                            anyOf:
                            - type: integer
                            - type: string
                            description: |-
                              percent is the share of reads that bring a wrong byte, such as 10 or "0.5"; 1 when
                              it is not given.
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                            x-kubernetes-validations:
                            - message: the exponent must be a whole number below 100
                              rule: type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')
                        required:
                        - accept
                        type: object
                        x-kubernetes-validations:
                        - message: 'only files below the data directory are read wrong:
                            leave out directory'
                          rule: '!has(self.directory)'
                      diskDelay:
                        description: |-
                          diskDelay has each request to the volume that holds the instance's data, or another of its
                          directories, take longer.
                        properties:
                          delay:
                            description: |-
                              delay is the time added to each request, from 1ms to 10s, in whole milliseconds. A
                              commit may be several requests, one after another.
                            type: string
                            x-kubernetes-validations:
                            - message: must be from 1ms to 10s
                              rule: duration(self) >= duration('1ms') && duration(self)
                                <= duration('10s')
                          directory:
                            description: |-
                              directory is one that the policy names in its directories, such as log: the fault is for
                              its volume in place of that of the data.
                            maxLength: 31
                            pattern: ^[a-z][-a-z0-9]*$
                            type: string
                          operations:
                            default: All
                            description: operations says which are delayed.
                            enum:
                            - Read
                            - Write
                            - All
                            type: string
                        required:
                        - delay
                        type: object
                      diskFill:
                        description: |-
                          diskFill fills the file system of the data directory, or of another one, which must be
                          the instance's own.
                        properties:
                          directory:
                            description: |-
                              directory is one that the policy names in its directories, such as log: the fault is for
                              its volume in place of that of the data.
                            maxLength: 31
                            pattern: ^[a-z][-a-z0-9]*$
                            type: string
                          free:
                            anyOf:
                            - type: integer
                            - type: string
                            description: free is the space that is left to ordinary
                              users; none when it is not given.
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                            x-kubernetes-validations:
                            - message: must be from 0 to 1Pi
                              rule: (type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})'))
                                && quantity(string(self)).compareTo(quantity('0'))
                                >= 0 && quantity(string(self)).compareTo(quantity('1Pi'))
                                <= 0
                        type: object
                      diskFull:
                        description: diskFull has writes and new files fail for want
                          of space.
                        properties:
                          directory:
                            description: |-
                              directory is one that the policy names in its directories, such as log, in place of the
                              data directory. It may be on another volume.
                            maxLength: 31
                            pattern: ^[a-z][-a-z0-9]*$
                            type: string
                          path:
                            description: |-
                              path narrows it to one file, or to what is in one folder, below the data
                              directory, such as pg_wal.
                            maxLength: 1024
                            minLength: 1
                            type: string
                        type: object
                      diskReadOnly:
                        description: diskReadOnly has the data device, or some files,
                          refuse every change.
                        properties:
                          accept:
                            description: |-
                              accept has to be Damage where it meets tables of PostgreSQL: rows may be lost or come
                              back for good.
                            enum:
                            - Damage
                            type: string
                          directory:
                            description: |-
                              directory is one that the policy names in its directories, such as log, in place of the
                              data directory. It may be on another volume.
                            maxLength: 31
                            pattern: ^[a-z][-a-z0-9]*$
                            type: string
                          path:
                            description: |-
                              path narrows it to one file, or to what is in one folder, below the data
                              directory, such as pg_wal.
                            maxLength: 1024
                            minLength: 1
                            type: string
                        type: object
                      diskThrottle:
                        description: |-
                          diskThrottle slows down the disk that holds the instance's data, or another of its
                          directories, for it alone. It is refused where others have data on the same file system.
                        minProperties: 1
                        properties:
                          directory:
                            description: |-
                              directory is one that the policy names in its directories, such as log: the fault is for
                              its volume in place of that of the data.
                            maxLength: 31
                            pattern: ^[a-z][-a-z0-9]*$
                            type: string
                          readBytesPerSecond:
                            description: readBytesPerSecond is how much is read.
                            format: int64
                            maximum: 1000000000000
                            minimum: 65536
                            type: integer
                          readIOPS:
                            description: readIOPS is how many reads a second are served.
                            format: int32
                            maximum: 1000000
                            minimum: 2
                            type: integer
                          writeBytesPerSecond:
                            description: writeBytesPerSecond is how much is written.
                            format: int64
                            maximum: 1000000000000
                            minimum: 65536
                            type: integer
                          writeIOPS:
                            description: writeIOPS is how many writes a second are
                              served.
                            format: int32
                            maximum: 1000000
                            minimum: 2
                            type: integer
                        type: object
                        x-kubernetes-validations:
                        - message: give at least one limit
                          rule: '!has(self.directory) || has(self.readIOPS) || has(self.writeIOPS)
                            || has(self.readBytesPerSecond) || has(self.writeBytesPerSecond)'
                      dnsDelay:
                        description: dnsDelay has the instance's questions for names
                          answered late.
                        properties:
                          delay:
                            description: delay is the time added to every answer,
                              from 1us to 1m.
                            type: string
                            x-kubernetes-validations:
                            - message: must be from 1us to 1m
                              rule: duration(self) >= duration('1us') && duration(self)
                                <= duration('1m')
                          servers:
                            description: |-
                              servers are the addresses of the name servers whose answers are late; all where it
                              is not given.
                            items:
                              maxLength: 49
                              pattern: ^[0-9a-fA-F.:]+(/[0-9]{1,3})?$
                              type: string
                            maxItems: 64
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: set
                        required:
                        - delay
                        type: object
                      dnsError:
                        description: dnsError has the instance's questions for names
                          answered with an error, or not at all.
                        properties:
                          code:
                            default: ServFail
                            description: code is the error that the instance gets.
                            enum:
                            - ServFail
                            - NXDomain
                            - Refused
                            - Timeout
                            type: string
                          servers:
                            description: |-
                              servers are the addresses of the name servers whose answers fail; all where it
                              is not given.
                            items:
                              maxLength: 49
                              pattern: ^[0-9a-fA-F.:]+(/[0-9]{1,3})?$
                              type: string
                            maxItems: 64
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: set
                        type: object
                      dnsWrong:
                        description: dnsWrong has the names that the instance asks
                          for resolve to a wrong address.
                        properties:
                          address:
                            default: 192.0.2.1
                            description: |-
                              address is what all names have: one of IPv4 in A records, one of IPv6 in AAAA
                              records.
                            maxLength: 45
                            pattern: ^[0-9a-fA-F.:]+$
                            type: string
                          servers:
                            description: |-
                              servers are the addresses of the name servers whose answers are wrong; all where
                              it is not given.
                            items:
                              maxLength: 49
                              pattern: ^[0-9a-fA-F.:]+(/[0-9]{1,3})?$
                              type: string
                            maxItems: 64
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: set
                        type: object
                      fileDenied:
                        description: fileDenied has files refuse to be opened.
                        properties:
                          accept:
                            description: |-
                              accept has to be Damage where it meets tables of PostgreSQL: rows may be lost or come
                              back for good.
                            enum:
                            - Damage
                            type: string
                          directory:
                            description: |-
                              directory is one that the policy names in its directories, such as log, in place of the
                              data directory. It may be on another volume.
                            maxLength: 31
                            pattern: ^[a-z][-a-z0-9]*$
                            type: string
                          path:
                            description: |-
                              path narrows it to one file, or to what is in one folder, below the data
                              directory, such as pg_wal.
                            maxLength: 1024
                            minLength: 1
                            type: string
                        type: object
                      fileLocked:
                        description: fileLocked keeps files from being deleted, renamed
                          and truncated.
                        properties:
                          accept:
                            description: |-
                              accept has to be Damage where it meets tables of PostgreSQL: rows may be lost or come
                              back for good.
                            enum:
                            - Damage
                            type: string
                          directory:
                            description: |-
                              directory is one that the policy names in its directories, such as log, in place of the
                              data directory. It may be on another volume.
                            maxLength: 31
                            pattern: ^[a-z][-a-z0-9]*$
                            type: string
                          path:
                            description: |-
                              path narrows it to one file, or to what is in one folder, below the data
                              directory, such as pg_wal.
                            maxLength: 1024
                            minLength: 1
                            type: string
                        type: object
                      fileMissing:
                        description: fileMissing has files not be there when they
                          are opened.
                        properties:
                          accept:
                            description: |-
                              accept has to be Damage where it meets tables of PostgreSQL: rows may be lost or come
                              back for good.
                            enum:
                            - Damage
                            type: string
                          directory:
                            description: |-
                              directory is one that the policy names in its directories, such as log, in place of the
                              data directory. It may be on another volume.
                            maxLength: 31
                            pattern: ^[a-z][-a-z0-9]*$
                            type: string
                          path:
                            description: |-
                              path narrows it to one file, or to what is in one folder, below the data
                              directory, such as pg_wal.
                            maxLength: 1024
                            minLength: 1
                            type: string
                        type: object
                      freeze:
                        description: freeze stops every process of the instance.
                        type: object
                      ioError:
                        description: ioError makes reads or writes of the data directory's
                          file system fail.
                        properties:
                          directory:
                            description: |-
                              directory is one that the policy names in its directories, such as log, in place of the
                              data directory. It may be on another volume.
                            maxLength: 31
                            pattern: ^[a-z][-a-z0-9]*$
                            type: string
                          operations:
                            default: All
                            description: operations says which fail.
                            enum:
                            - Read
                            - Write
                            - All
                            type: string
                          path:
                            description: |-
                              path narrows it to one file, or to what is in one folder, below the data
                              directory, such as pg_wal.
                            maxLength: 1024
                            minLength: 1
                            type: string
                          percent:
                            anyOf:
                            - type: integer
                            - type: string
                            description: |-
                              percent is the share of operations that fail, such as 50 or "0.5"; all of
                              them when it is not given.
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                            x-kubernetes-validations:
                            - message: the exponent must be a whole number below 100
                              rule: type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')
                        type: object
                      ioHang:
                        description: |-
                          ioHang has whoever in the instance opens or reads a file on the volume of its
                          data wait until the fault is over.
                        type: object
                      memoryLoad:
                        description: |-
                          memoryLoad takes the memory of the instance's pod, and gives back what the
                          database needs.
                        properties:
                          free:
                            anyOf:
                            - type: integer
                            - type: string
                            description: free is the memory that is left free; 64Mi
                              when it is not given.
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                            x-kubernetes-validations:
                            - message: must be from 0 to 1Pi
                              rule: (type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})'))
                                && quantity(string(self)).compareTo(quantity('0'))
                                >= 0 && quantity(string(self)).compareTo(quantity('1Pi'))
                                <= 0
                          percent:
                            anyOf:
                            - type: integer
                            - type: string
                            description: |-
                              percent is the share of the pod's memory limit that is in use in the end; 95
                              when it is not given.
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                            x-kubernetes-validations:
                            - message: must be above 0 and at most 100
                              rule: (type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})'))
                                && quantity(string(self)).compareTo(quantity('0'))
                                > 0 && quantity(string(self)).compareTo(quantity('100'))
                                <= 0
                        type: object
                      memoryPressure:
                        description: memoryPressure leaves the instance less memory
                          than it uses, and kills nothing.
                        properties:
                          percent:
                            default: 80
                            description: |-
                              percent is the share that the instance keeps of what it uses when the fault
                              begins, page cache included.
                            format: int32
                            maximum: 99
                            minimum: 50
                            type: integer
                        type: object
                      networkBandwidth:
                        description: networkBandwidth limits how much the instance
                          receives in a second.
                        properties:
                          bytesPerSecond:
                            description: bytesPerSecond is how much arrives at most.
                            format: int64
                            maximum: 107374182400
                            minimum: 1024
                            type: integer
                          peerNamespace:
                            description: |-
                              peerNamespace is where peerPods and peerService are, such as that of the application; the
                              target's own where it is not given.
                            maxLength: 63
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                            type: string
                          peerPods:
                            description: peerPods are the pods at the other end, by
                              label, as they are when the fault begins.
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
                          peerRole:
                            description: peerRole are the other instances of the target's
                              database cluster that have this role.
                            enum:
                            - primary
                            - replica
                            type: string
                          peerService:
                            description: 'peerService is a Service: its own addresses,
                              and the pods behind it.'
                            maxLength: 63
                            pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                            type: string
                          peers:
                            description: |-
                              peers are the addresses and networks at the other end, such as 10.1.2.3 or
                              10.1.0.0/16.
                            items:
                              maxLength: 49
                              pattern: ^[0-9a-fA-F.:]+(/[0-9]{1,3})?$
                              type: string
                            maxItems: 64
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: set
                          ports:
                            description: ports are those at either end of a connection.
                            items:
                              format: int32
                              maximum: 65535
                              minimum: 1
                              type: integer
                            maxItems: 16
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: set
                          replication:
                            description: |-
                              replication narrows the fault to what passes between the target and the other
                              instances of its database cluster, as they are when it begins. Only what reaches the target
                              is delayed or narrowed: for a replica that falls behind, that is the target.
                            type: boolean
                        required:
                        - bytesPerSecond
                        type: object
                        x-kubernetes-validations:
                        - message: 'peers, peerPods, peerService, peerRole and replication
                            each choose the peers: leave all but one out'
                          rule: '[has(self.peers), has(self.peerPods), has(self.peerService),
                            has(self.peerRole), has(self.replication) && self.replication].filter(x,
                            x).size() <= 1'
                        - message: peerNamespace is for peerPods and peerService
                          rule: '!has(self.peerNamespace) || has(self.peerPods) ||
                            has(self.peerService)'
                      networkCorrupt:
                        description: networkCorrupt changes one bit of packets that
                          the instance receives.
                        properties:
                          peerNamespace:
                            description: |-
                              peerNamespace is where peerPods and peerService are, such as that of the application; the
                              target's own where it is not given.
                            maxLength: 63
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                            type: string
                          peerPods:
                            description: peerPods are the pods at the other end, by
                              label, as they are when the fault begins.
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
                          peerRole:
                            description: peerRole are the other instances of the target's
                              database cluster that have this role.
                            enum:
                            - primary
                            - replica
                            type: string
                          peerService:
                            description: 'peerService is a Service: its own addresses,
                              and the pods behind it.'
                            maxLength: 63
                            pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                            type: string
                          peers:
                            description: |-
                              peers are the addresses and networks at the other end, such as 10.1.2.3 or
                              10.1.0.0/16.
                            items:
                              maxLength: 49
                              pattern: ^[0-9a-fA-F.:]+(/[0-9]{1,3})?$
                              type: string
                            maxItems: 64
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: set
                          percent:
                            anyOf:
                            - type: integer
                            - type: string
                            description: percent is the share of packets corrupted,
                              such as 1 or "0.5".
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                            x-kubernetes-validations:
                            - message: the exponent must be a whole number below 100
                              rule: type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')
                          ports:
                            description: ports are those at either end of a connection.
                            items:
                              format: int32
                              maximum: 65535
                              minimum: 1
                              type: integer
                            maxItems: 16
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: set
                          replication:
                            description: |-
                              replication narrows the fault to what passes between the target and the other
                              instances of its database cluster, as they are when it begins. Only what reaches the target
                              is delayed or narrowed: for a replica that falls behind, that is the target.
                            type: boolean
                        required:
                        - percent
                        type: object
                        x-kubernetes-validations:
                        - message: 'peers, peerPods, peerService, peerRole and replication
                            each choose the peers: leave all but one out'
                          rule: '[has(self.peers), has(self.peerPods), has(self.peerService),
                            has(self.peerRole), has(self.replication) && self.replication].filter(x,
                            x).size() <= 1'
                        - message: peerNamespace is for peerPods and peerService
                          rule: '!has(self.peerNamespace) || has(self.peerPods) ||
                            has(self.peerService)'
                      networkDelay:
                        description: networkDelay delays every packet that the instance
                          receives.
                        properties:
                          delay:
                            description: delay is the time added to every packet,
                              from 1us to 1m.
                            type: string
                            x-kubernetes-validations:
                            - message: must be from 1us to 1m
                              rule: duration(self) >= duration('1us') && duration(self)
                                <= duration('1m')
                          jitter:
                            description: jitter is how far the delay varies either
                              way, at most the delay itself.
                            type: string
                            x-kubernetes-validations:
                            - message: must be from 0s to 1m
                              rule: duration(self) >= duration('0s') && duration(self)
                                <= duration('1m')
                          peerNamespace:
                            description: |-
                              peerNamespace is where peerPods and peerService are, such as that of the application; the
                              target's own where it is not given.
                            maxLength: 63
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                            type: string
                          peerPods:
                            description: peerPods are the pods at the other end, by
                              label, as they are when the fault begins.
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
                          peerRole:
                            description: peerRole are the other instances of the target's
                              database cluster that have this role.
                            enum:
                            - primary
                            - replica
                            type: string
                          peerService:
                            description: 'peerService is a Service: its own addresses,
                              and the pods behind it.'
                            maxLength: 63
                            pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                            type: string
                          peers:
                            description: |-
                              peers are the addresses and networks at the other end, such as 10.1.2.3 or
                              10.1.0.0/16.
                            items:
                              maxLength: 49
                              pattern: ^[0-9a-fA-F.:]+(/[0-9]{1,3})?$
                              type: string
                            maxItems: 64
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: set
                          ports:
                            description: ports are those at either end of a connection.
                            items:
                              format: int32
                              maximum: 65535
                              minimum: 1
                              type: integer
                            maxItems: 16
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: set
                          replication:
                            description: |-
                              replication narrows the fault to what passes between the target and the other
                              instances of its database cluster, as they are when it begins. Only what reaches the target
                              is delayed or narrowed: for a replica that falls behind, that is the target.
                            type: boolean
                        required:
                        - delay
                        type: object
                        x-kubernetes-validations:
                        - message: 'peers, peerPods, peerService, peerRole and replication
                            each choose the peers: leave all but one out'
                          rule: '[has(self.peers), has(self.peerPods), has(self.peerService),
                            has(self.peerRole), has(self.replication) && self.replication].filter(x,
                            x).size() <= 1'
                        - message: peerNamespace is for peerPods and peerService
                          rule: '!has(self.peerNamespace) || has(self.peerPods) ||
                            has(self.peerService)'
                      networkDuplicate:
                        description: networkDuplicate has packets arrive twice.
                        properties:
                          peerNamespace:
                            description: |-
                              peerNamespace is where peerPods and peerService are, such as that of the application; the
                              target's own where it is not given.
                            maxLength: 63
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                            type: string
                          peerPods:
                            description: peerPods are the pods at the other end, by
                              label, as they are when the fault begins.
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
                          peerRole:
                            description: peerRole are the other instances of the target's
                              database cluster that have this role.
                            enum:
                            - primary
                            - replica
                            type: string
                          peerService:
                            description: 'peerService is a Service: its own addresses,
                              and the pods behind it.'
                            maxLength: 63
                            pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                            type: string
                          peers:
                            description: |-
                              peers are the addresses and networks at the other end, such as 10.1.2.3 or
                              10.1.0.0/16.
                            items:
                              maxLength: 49
                              pattern: ^[0-9a-fA-F.:]+(/[0-9]{1,3})?$
                              type: string
                            maxItems: 64
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: set
                          percent:
                            anyOf:
                            - type: integer
                            - type: string
                            description: percent is the share of packets that arrive
                              twice, such as 10 or "0.5".
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                            x-kubernetes-validations:
                            - message: the exponent must be a whole number below 100
                              rule: type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')
                          ports:
                            description: ports are those at either end of a connection.
                            items:
                              format: int32
                              maximum: 65535
                              minimum: 1
                              type: integer
                            maxItems: 16
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: set
                          replication:
                            description: |-
                              replication narrows the fault to what passes between the target and the other
                              instances of its database cluster, as they are when it begins. Only what reaches the target
                              is delayed or narrowed: for a replica that falls behind, that is the target.
                            type: boolean
                        required:
                        - percent
                        type: object
                        x-kubernetes-validations:
                        - message: 'peers, peerPods, peerService, peerRole and replication
                            each choose the peers: leave all but one out'
                          rule: '[has(self.peers), has(self.peerPods), has(self.peerService),
                            has(self.peerRole), has(self.replication) && self.replication].filter(x,
                            x).size() <= 1'
                        - message: peerNamespace is for peerPods and peerService
                          rule: '!has(self.peerNamespace) || has(self.peerPods) ||
                            has(self.peerService)'
                      networkImpair:
                        description: networkImpair has the line be bad in several
                          ways at once, such as late and lossy.
                        properties:
                          bytesPerSecond:
                            description: bytesPerSecond is how much arrives at most.
                            format: int64
                            maximum: 107374182400
                            minimum: 1024
                            type: integer
                          corrupt:
                            anyOf:
                            - type: integer
                            - type: string
                            description: corrupt is the share of packets that arrive
                              with one bit changed in percent.
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                            x-kubernetes-validations:
                            - message: the exponent must be a whole number below 100
                              rule: type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')
                          delay:
                            description: delay is the time added to every packet,
                              from 1us to 1m.
                            type: string
                            x-kubernetes-validations:
                            - message: must be from 1us to 1m
                              rule: duration(self) >= duration('1us') && duration(self)
                                <= duration('1m')
                          duplicate:
                            anyOf:
                            - type: integer
                            - type: string
                            description: duplicate is the share of packets that arrive
                              twice in percent.
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                            x-kubernetes-validations:
                            - message: the exponent must be a whole number below 100
                              rule: type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')
                          jitter:
                            description: jitter is how far the delay varies either
                              way, at most the delay itself.
                            type: string
                            x-kubernetes-validations:
                            - message: must be from 0s to 1m
                              rule: duration(self) >= duration('0s') && duration(self)
                                <= duration('1m')
                          loss:
                            anyOf:
                            - type: integer
                            - type: string
                            description: loss is the share of packets dropped in percent,
                              such as 1 or "0.5".
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                            x-kubernetes-validations:
                            - message: the exponent must be a whole number below 100
                              rule: type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')
                          peerNamespace:
                            description: |-
                              peerNamespace is where peerPods and peerService are, such as that of the application; the
                              target's own where it is not given.
                            maxLength: 63
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                            type: string
                          peerPods:
                            description: peerPods are the pods at the other end, by
                              label, as they are when the fault begins.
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
                          peerRole:
                            description: peerRole are the other instances of the target's
                              database cluster that have this role.
                            enum:
                            - primary
                            - replica
                            type: string
                          peerService:
                            description: 'peerService is a Service: its own addresses,
                              and the pods behind it.'
                            maxLength: 63
                            pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                            type: string
                          peers:
                            description: |-
                              peers are the addresses and networks at the other end, such as 10.1.2.3 or
                              10.1.0.0/16.
                            items:
                              maxLength: 49
                              pattern: ^[0-9a-fA-F.:]+(/[0-9]{1,3})?$
                              type: string
                            maxItems: 64
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: set
                          ports:
                            description: ports are those at either end of a connection.
                            items:
                              format: int32
                              maximum: 65535
                              minimum: 1
                              type: integer
                            maxItems: 16
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: set
                          reorder:
                            anyOf:
                            - type: integer
                            - type: string
                            description: reorder is the share of packets that overtake
                              the delayed ones in percent.
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                            x-kubernetes-validations:
                            - message: the exponent must be a whole number below 100
                              rule: type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')
                          replication:
                            description: |-
                              replication narrows the fault to what passes between the target and the other
                              instances of its database cluster, as they are when it begins. Only what reaches the target
                              is delayed or narrowed: for a replica that falls behind, that is the target.
                            type: boolean
                        type: object
                        x-kubernetes-validations:
                        - message: give at least one of delay, loss, duplicate, corrupt
                            and bytesPerSecond
                          rule: has(self.delay) || has(self.loss) || has(self.duplicate)
                            || has(self.corrupt) || has(self.bytesPerSecond)
                        - message: jitter and reorder take a delay
                          rule: has(self.delay) || !has(self.jitter) && !has(self.reorder)
                        - message: 'peers, peerPods, peerService, peerRole and replication
                            each choose the peers: leave all but one out'
                          rule: '[has(self.peers), has(self.peerPods), has(self.peerService),
                            has(self.peerRole), has(self.replication) && self.replication].filter(x,
                            x).size() <= 1'
                        - message: peerNamespace is for peerPods and peerService
                          rule: '!has(self.peerNamespace) || has(self.peerPods) ||
                            has(self.peerService)'
                      networkLoss:
                        description: networkLoss drops packets that the instance receives,
                          or sends.
                        properties:
                          direction:
                            description: |-
                              direction says which packets are lost: To the instance, From it, or Both; To where it is
                              not given.
                            enum:
                            - Both
                            - To
                            - From
                            type: string
                          peerNamespace:
                            description: |-
                              peerNamespace is where peerPods and peerService are, such as that of the application; the
                              target's own where it is not given.
                            maxLength: 63
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                            type: string
                          peerPods:
                            description: peerPods are the pods at the other end, by
                              label, as they are when the fault begins.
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
                          peerRole:
                            description: peerRole are the other instances of the target's
                              database cluster that have this role.
                            enum:
                            - primary
                            - replica
                            type: string
                          peerService:
                            description: 'peerService is a Service: its own addresses,
                              and the pods behind it.'
                            maxLength: 63
                            pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                            type: string
                          peers:
                            description: |-
                              peers are the addresses and networks at the other end, such as 10.1.2.3 or
                              10.1.0.0/16.
                            items:
                              maxLength: 49
                              pattern: ^[0-9a-fA-F.:]+(/[0-9]{1,3})?$
                              type: string
                            maxItems: 64
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: set
                          percent:
                            anyOf:
                            - type: integer
                            - type: string
                            description: percent is the share of packets dropped,
                              such as 10 or "0.5".
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                            x-kubernetes-validations:
                            - message: the exponent must be a whole number below 100
                              rule: type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')
                          ports:
                            description: ports are those at either end of a connection.
                            items:
                              format: int32
                              maximum: 65535
                              minimum: 1
                              type: integer
                            maxItems: 16
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: set
                          replication:
                            description: |-
                              replication narrows the fault to what passes between the target and the other
                              instances of its database cluster, as they are when it begins. Only what reaches the target
                              is delayed or narrowed: for a replica that falls behind, that is the target.
                            type: boolean
                        required:
                        - percent
                        type: object
                        x-kubernetes-validations:
                        - message: 'peers, peerPods, peerService, peerRole and replication
                            each choose the peers: leave all but one out'
                          rule: '[has(self.peers), has(self.peerPods), has(self.peerService),
                            has(self.peerRole), has(self.replication) && self.replication].filter(x,
                            x).size() <= 1'
                        - message: peerNamespace is for peerPods and peerService
                          rule: '!has(self.peerNamespace) || has(self.peerPods) ||
                            has(self.peerService)'
                      networkPartition:
                        description: networkPartition loses every packet between the
                          instance and its peers.
                        properties:
                          direction:
                            default: Both
                            description: 'direction says which packets are lost: To
                              the instance, From it, or Both.'
                            enum:
                            - Both
                            - To
                            - From
                            type: string
                          peerNamespace:
                            description: |-
                              peerNamespace is where peerPods and peerService are, such as that of the application; the
                              target's own where it is not given.
                            maxLength: 63
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                            type: string
                          peerPods:
                            description: peerPods are the pods at the other end, by
                              label, as they are when the fault begins.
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
                          peerRole:
                            description: peerRole are the other instances of the target's
                              database cluster that have this role.
                            enum:
                            - primary
                            - replica
                            type: string
                          peerService:
                            description: 'peerService is a Service: its own addresses,
                              and the pods behind it.'
                            maxLength: 63
                            pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                            type: string
                          peers:
                            description: |-
                              peers are the addresses and networks at the other end, such as 10.1.2.3 or
                              10.1.0.0/16.
                            items:
                              maxLength: 49
                              pattern: ^[0-9a-fA-F.:]+(/[0-9]{1,3})?$
                              type: string
                            maxItems: 64
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: set
                          ports:
                            description: ports are those at either end of a connection.
                            items:
                              format: int32
                              maximum: 65535
                              minimum: 1
                              type: integer
                            maxItems: 16
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: set
                          replication:
                            description: |-
                              replication narrows the fault to what passes between the target and the other
                              instances of its database cluster, as they are when it begins. Only what reaches the target
                              is delayed or narrowed: for a replica that falls behind, that is the target.
                            type: boolean
                        type: object
                        x-kubernetes-validations:
                        - message: 'peers, peerPods, peerService, peerRole and replication
                            each choose the peers: leave all but one out'
                          rule: '[has(self.peers), has(self.peerPods), has(self.peerService),
                            has(self.peerRole), has(self.replication) && self.replication].filter(x,
                            x).size() <= 1'
                        - message: peerNamespace is for peerPods and peerService
                          rule: '!has(self.peerNamespace) || has(self.peerPods) ||
                            has(self.peerService)'
                      networkRefuse:
                        description: networkRefuse has clients refused that connect
                          to the instance.
                        properties:
                          peerNamespace:
                            description: |-
                              peerNamespace is where peerPods and peerService are, such as that of the application; the
                              target's own where it is not given.
                            maxLength: 63
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                            type: string
                          peerPods:
                            description: peerPods are the pods at the other end, by
                              label, as they are when the fault begins.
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
                          peerRole:
                            description: peerRole are the other instances of the target's
                              database cluster that have this role.
                            enum:
                            - primary
                            - replica
                            type: string
                          peerService:
                            description: 'peerService is a Service: its own addresses,
                              and the pods behind it.'
                            maxLength: 63
                            pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                            type: string
                          peers:
                            description: |-
                              peers are the addresses and networks at the other end, such as 10.1.2.3 or
                              10.1.0.0/16.
                            items:
                              maxLength: 49
                              pattern: ^[0-9a-fA-F.:]+(/[0-9]{1,3})?$
                              type: string
                            maxItems: 64
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: set
                          percent:
                            anyOf:
                            - type: integer
                            - type: string
                            description: |-
                              percent is the share of new connections refused, such as 50 or "0.5"; all of
                              them when it is not given.
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                            x-kubernetes-validations:
                            - message: the exponent must be a whole number below 100
                              rule: type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')
                          ports:
                            description: ports are those at either end of a connection.
                            items:
                              format: int32
                              maximum: 65535
                              minimum: 1
                              type: integer
                            maxItems: 16
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: set
                          replication:
                            description: |-
                              replication narrows the fault to what passes between the target and the other
                              instances of its database cluster, as they are when it begins. Only what reaches the target
                              is delayed or narrowed: for a replica that falls behind, that is the target.
                            type: boolean
                        type: object
                        x-kubernetes-validations:
                        - message: 'peers, peerPods, peerService, peerRole and replication
                            each choose the peers: leave all but one out'
                          rule: '[has(self.peers), has(self.peerPods), has(self.peerService),
                            has(self.peerRole), has(self.replication) && self.replication].filter(x,
                            x).size() <= 1'
                        - message: peerNamespace is for peerPods and peerService
                          rule: '!has(self.peerNamespace) || has(self.peerPods) ||
                            has(self.peerService)'
                      networkReorder:
                        description: networkReorder has packets overtake others.
                        properties:
                          delay:
                            description: |-
                              delay is by how much the others are late, from 1us to 1m; 10ms where it is not
                              given.
                            type: string
                            x-kubernetes-validations:
                            - message: must be from 1us to 1m
                              rule: duration(self) >= duration('1us') && duration(self)
                                <= duration('1m')
                          peerNamespace:
                            description: |-
                              peerNamespace is where peerPods and peerService are, such as that of the application; the
                              target's own where it is not given.
                            maxLength: 63
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                            type: string
                          peerPods:
                            description: peerPods are the pods at the other end, by
                              label, as they are when the fault begins.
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
                          peerRole:
                            description: peerRole are the other instances of the target's
                              database cluster that have this role.
                            enum:
                            - primary
                            - replica
                            type: string
                          peerService:
                            description: 'peerService is a Service: its own addresses,
                              and the pods behind it.'
                            maxLength: 63
                            pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                            type: string
                          peers:
                            description: |-
                              peers are the addresses and networks at the other end, such as 10.1.2.3 or
                              10.1.0.0/16.
                            items:
                              maxLength: 49
                              pattern: ^[0-9a-fA-F.:]+(/[0-9]{1,3})?$
                              type: string
                            maxItems: 64
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: set
                          percent:
                            anyOf:
                            - type: integer
                            - type: string
                            description: percent is the share of packets that overtake
                              the others, such as 25 or "0.5".
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                            x-kubernetes-validations:
                            - message: the exponent must be a whole number below 100
                              rule: type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')
                          ports:
                            description: ports are those at either end of a connection.
                            items:
                              format: int32
                              maximum: 65535
                              minimum: 1
                              type: integer
                            maxItems: 16
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: set
                          replication:
                            description: |-
                              replication narrows the fault to what passes between the target and the other
                              instances of its database cluster, as they are when it begins. Only what reaches the target
                              is delayed or narrowed: for a replica that falls behind, that is the target.
                            type: boolean
                        required:
                        - percent
                        type: object
                        x-kubernetes-validations:
                        - message: 'peers, peerPods, peerService, peerRole and replication
                            each choose the peers: leave all but one out'
                          rule: '[has(self.peers), has(self.peerPods), has(self.peerService),
                            has(self.peerRole), has(self.replication) && self.replication].filter(x,
                            x).size() <= 1'
                        - message: peerNamespace is for peerPods and peerService
                          rule: '!has(self.peerNamespace) || has(self.peerPods) ||
                            has(self.peerService)'
                      networkReset:
                        description: networkReset ends connections to the instance
                          when it answers on them.
                        properties:
                          peerNamespace:
                            description: |-
                              peerNamespace is where peerPods and peerService are, such as that of the application; the
                              target's own where it is not given.
                            maxLength: 63
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                            type: string
                          peerPods:
                            description: peerPods are the pods at the other end, by
                              label, as they are when the fault begins.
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
                          peerRole:
                            description: peerRole are the other instances of the target's
                              database cluster that have this role.
                            enum:
                            - primary
                            - replica
                            type: string
                          peerService:
                            description: 'peerService is a Service: its own addresses,
                              and the pods behind it.'
                            maxLength: 63
                            pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                            type: string
                          peers:
                            description: |-
                              peers are the addresses and networks at the other end, such as 10.1.2.3 or
                              10.1.0.0/16.
                            items:
                              maxLength: 49
                              pattern: ^[0-9a-fA-F.:]+(/[0-9]{1,3})?$
                              type: string
                            maxItems: 64
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: set
                          percent:
                            anyOf:
                            - type: integer
                            - type: string
                            description: |-
                              percent is the share of the instance's packets that become a reset, such as 1
                              or "0.5"; all of them when it is not given.
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                            x-kubernetes-validations:
                            - message: the exponent must be a whole number below 100
                              rule: type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')
                          ports:
                            description: ports are those at either end of a connection.
                            items:
                              format: int32
                              maximum: 65535
                              minimum: 1
                              type: integer
                            maxItems: 16
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: set
                          replication:
                            description: |-
                              replication narrows the fault to what passes between the target and the other
                              instances of its database cluster, as they are when it begins. Only what reaches the target
                              is delayed or narrowed: for a replica that falls behind, that is the target.
                            type: boolean
                        type: object
                        x-kubernetes-validations:
                        - message: 'peers, peerPods, peerService, peerRole and replication
                            each choose the peers: leave all but one out'
                          rule: '[has(self.peers), has(self.peerPods), has(self.peerService),
                            has(self.peerRole), has(self.replication) && self.replication].filter(x,
                            x).size() <= 1'
                        - message: peerNamespace is for peerPods and peerService
                          rule: '!has(self.peerNamespace) || has(self.peerPods) ||
                            has(self.peerService)'
                      nodeIsolate:
                        description: |-
                          nodeIsolate has all databases of the instance's node lose the network at once. Like
                          the next two it is for one target at a time, and the node's agent and the policies of
                          all instances there have to allow it.
                        type: object
                      nodePowerOff:
                        description: nodePowerOff switches the instance's node off,
                          and on again at the end.
                        type: object
                      nodeRestart:
                        description: |-
                          nodeRestart has the instance's node restart at once, as after a failure of its power.
                          The duration is how long it may take.
                        type: object
                      podKill:
                        description: |-
                          podKill deletes the instance's pod, once. The duration is how long another one is
                          waited for that takes its place.
                        properties:
                          gracePeriodSeconds:
                            description: |-
                              gracePeriodSeconds is how long it may take to end by itself; what the pod says
                              where it is not given. With 0 another server could start while this one still runs.
                            format: int64
                            maximum: 3600
                            minimum: 1
                            type: integer
                          unowned:
                            description: unowned is for pods, too, that belong to
                              no controller and are not made again.
                            type: boolean
                        type: object
                      portOccupied:
                        description: portOccupied has another program take the server's
                          port once the server ends.
                        type: object
                      processHang:
                        description: processHang has one process of the instance stand
                          still while the others go on.
                        properties:
                          process:
                            description: |-
                              process is its title as ps shows it, such as "postgres: checkpointer", or a part of that
                              which no other process of the instance has.
                            maxLength: 128
                            pattern: ^[!-~]([ -~]*[!-~])?$
                            type: string
                        required:
                        - process
                        type: object
                      processKill:
                        description: |-
                          processKill sends the server one signal. It is over at once and cannot be taken
                          back; the duration is how late it may be sent.
                        properties:
                          signal:
                            default: KILL
                            description: signal is the one that the server's first
                              process gets.
                            enum:
                            - KILL
                            - TERM
                            - INT
                            - QUIT
                            - ABRT
                            - SEGV
                            - BUS
                            - FPE
                            - ILL
                            - PIPE
                            - ALRM
                            - XCPU
                            - XFSZ
                            - HUP
                            - USR1
                            - USR2
                            type: string
                        type: object
                      queryBurst:
                        description: |-
                          queryBurst asks the server small statements beside its clients. It needs the
                          policy's spec.probe.
                        properties:
                          rate:
                            description: rate is how many statements a second there
                              are at most; 100 when it is not given.
                            format: int32
                            maximum: 5000
                            minimum: 1
                            type: integer
                          sessions:
                            description: |-
                              sessions is how many ask at the same time; 1 when it is not given. The account must be
                              allowed as many and one more.
                            format: int32
                            maximum: 100
                            minimum: 1
                            type: integer
                          weight:
                            description: weight is Light or Heavy; Light when it is
                              not given.
                            enum:
                            - Light
                            - Heavy
                            type: string
                        type: object
                      schedulingDelay:
                        description: |-
                          schedulingDelay keeps every thread of the instance from running for a moment, again and
                          again.
                        properties:
                          delay:
                            description: delay is how long nobody runs each time,
                              from 10ms to 1s.
                            type: string
                            x-kubernetes-validations:
                            - message: must be from 10ms to 1s
                              rule: duration(self) >= duration('10ms') && duration(self)
                                <= duration('1s')
                          every:
                            description: every is how long it is from one time to
                              the next, at most 10s.
                            type: string
                            x-kubernetes-validations:
                            - message: must be at most 10s
                              rule: duration(self) <= duration('10s')
                        required:
                        - delay
                        - every
                        type: object
                        x-kubernetes-validations:
                        - message: every must be at least twice the delay
                          rule: duration(self.delay) + duration(self.delay) <= duration(self.every)
                      startDenied:
                        description: startDenied keeps every program from being started
                          in the instance's pod.
                        type: object
                      statementDelay:
                        description: statementDelay delays one statement.
                        properties:
                          delay:
                            description: delay is the time added to each, from 1us
                              to 1m.
                            type: string
                            x-kubernetes-validations:
                            - message: must be from 1us to 1m
                              rule: duration(self) >= duration('1us') && duration(self)
                                <= duration('1m')
                          peerNamespace:
                            description: |-
                              peerNamespace is where peerPods and peerService are, such as that of the application; the
                              target's own where it is not given.
                            maxLength: 63
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                            type: string
                          peerPods:
                            description: peerPods are the pods at the other end, by
                              label, as they are when the fault begins.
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
                          peerRole:
                            description: peerRole are the other instances of the target's
                              database cluster that have this role.
                            enum:
                            - primary
                            - replica
                            type: string
                          peerService:
                            description: 'peerService is a Service: its own addresses,
                              and the pods behind it.'
                            maxLength: 63
                            pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                            type: string
                          peers:
                            description: |-
                              peers are the addresses and networks at the other end, such as 10.1.2.3 or
                              10.1.0.0/16.
                            items:
                              maxLength: 49
                              pattern: ^[0-9a-fA-F.:]+(/[0-9]{1,3})?$
                              type: string
                            maxItems: 64
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: set
                          ports:
                            description: ports are those at either end of a connection.
                            items:
                              format: int32
                              maximum: 65535
                              minimum: 1
                              type: integer
                            maxItems: 16
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: set
                          replication:
                            description: |-
                              replication narrows the fault to what passes between the target and the other
                              instances of its database cluster, as they are when it begins. Only what reaches the target
                              is delayed or narrowed: for a replica that falls behind, that is the target.
                            type: boolean
                          statement:
                            description: |-
                              statement is its text as dashboards and mooringctl top show it, with ? for
                              literals, or its beginning followed by "...".
                            maxLength: 4096
                            minLength: 1
                            type: string
                        required:
                        - delay
                        - statement
                        type: object
                        x-kubernetes-validations:
                        - message: 'peers, peerPods, peerService, peerRole and replication
                            each choose the peers: leave all but one out'
                          rule: '[has(self.peers), has(self.peerPods), has(self.peerService),
                            has(self.peerRole), has(self.replication) && self.replication].filter(x,
                            x).size() <= 1'
                        - message: peerNamespace is for peerPods and peerService
                          rule: '!has(self.peerNamespace) || has(self.peerPods) ||
                            has(self.peerService)'
                      statementError:
                        description: statementError has one statement fail.
                        properties:
                          peerNamespace:
                            description: |-
                              peerNamespace is where peerPods and peerService are, such as that of the application; the
                              target's own where it is not given.
                            maxLength: 63
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                            type: string
                          peerPods:
                            description: peerPods are the pods at the other end, by
                              label, as they are when the fault begins.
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
                          peerRole:
                            description: peerRole are the other instances of the target's
                              database cluster that have this role.
                            enum:
                            - primary
                            - replica
                            type: string
                          peerService:
                            description: 'peerService is a Service: its own addresses,
                              and the pods behind it.'
                            maxLength: 63
                            pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                            type: string
                          peers:
                            description: |-
                              peers are the addresses and networks at the other end, such as 10.1.2.3 or
                              10.1.0.0/16.
                            items:
                              maxLength: 49
                              pattern: ^[0-9a-fA-F.:]+(/[0-9]{1,3})?$
                              type: string
                            maxItems: 64
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: set
                          percent:
                            anyOf:
                            - type: integer
                            - type: string
                            description: |-
                              percent is the share of them that fail, such as 50 or "0.5"; all of them when it
                              is not given.
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                            x-kubernetes-validations:
                            - message: the exponent must be a whole number below 100
                              rule: type(self) == int || !self.matches('[eE][+-]?([0-9]*[.]|[0-9]{3})')
                          ports:
                            description: ports are those at either end of a connection.
                            items:
                              format: int32
                              maximum: 65535
                              minimum: 1
                              type: integer
                            maxItems: 16
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: set
                          replication:
                            description: |-
                              replication narrows the fault to what passes between the target and the other
                              instances of its database cluster, as they are when it begins. Only what reaches the target
                              is delayed or narrowed: for a replica that falls behind, that is the target.
                            type: boolean
                          statement:
                            description: |-
                              statement is its text as dashboards and mooringctl top show it, with ? for
                              literals, or its beginning followed by "...".
                            maxLength: 4096
                            minLength: 1
                            type: string
                        required:
                        - statement
                        type: object
                        x-kubernetes-validations:
                        - message: 'peers, peerPods, peerService, peerRole and replication
                            each choose the peers: leave all but one out'
                          rule: '[has(self.peers), has(self.peerPods), has(self.peerService),
                            has(self.peerRole), has(self.replication) && self.replication].filter(x,
                            x).size() <= 1'
                        - message: peerNamespace is for peerPods and peerService
                          rule: '!has(self.peerNamespace) || has(self.peerPods) ||
                            has(self.peerService)'
                      tableLock:
                        description: |-
                          tableLock keeps a lock on one table, so that the application's statements wait. It
                          needs the policy's spec.probe.
                        properties:
                          blocks:
                            description: |-
                              blocks is who waits: Writes (and reads FOR UPDATE), or All. A PostgreSQL server with
                              replicas can only have the first. Writes when it is not given.
                            enum:
                            - Writes
                            - All
                            type: string
                          table:
                            description: |-
                              table is schema and table with a dot between them, such as public.orders, as the
                              server has them; for PostgreSQL in the database of the policy's probe.
                            maxLength: 127
                            minLength: 3
                            pattern: ^[^.]+[.][^.]+$
                            type: string
                        required:
                        - table
                        type: object
                      threadLimit:
                        description: threadLimit keeps the instance from starting
                          threads and processes.
                        properties:
                          spare:
                            description: spare is how many more the instance can start.
                            format: int32
                            maximum: 100000
                            minimum: 0
                            type: integer
                        type: object
                    type: object
                  guards:
                    description: guards are what has to stay so meanwhile, or else
                      the fault is ended.
                    items:
                      description: |-
                        Guard is what has to stay so while the fault is in force: the steady state. When it does
                        not, the fault is ended.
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
                          description: maxErrors is the share of statements that may
                            fail, such as 1% or 0.5%.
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
                          - message: must be a time such as 50ms or a percentage from
                              100% such as 300%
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
                          - message: must be a number from 1 to 1000000000 or a percentage
                              up to 99% such as 50%
                            rule: 'type(self) == int ? self >= 1 && self <= 1000000000
                              : self.matches(''^[1-9][0-9]?%$'')'
                        of:
                          default: Others
                          description: |-
                            of says whose figure it is: that of each of the Others in the targets' database
                            clusters, which have to go on, or that of each of the Targets.
                          enum:
                          - Others
                          - Targets
                          type: string
                      type: object
                      x-kubernetes-validations:
                      - message: 'name one figure: maxP99, maxErrors, minRate, maxReplicationDelay,
                          maxThrottled or maxMemoryStall'
                        rule: '[has(self.maxP99), has(self.maxErrors), has(self.minRate),
                          has(self.maxReplicationDelay), has(self.maxThrottled), has(self.maxMemoryStall)].filter(x,
                          x).size() == 1'
                    maxItems: 6
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: atomic
                  metrics:
                    description: |-
                      metrics are values of the cluster's Prometheus that have to keep their limits, too.
                      The controller has to be told of one.
                    items:
                      description: |-
                        MetricGuard is a limit for a value that the cluster's Prometheus knows, such as how many
                        orders are paid in a second. When it does not hold, the fault is ended.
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
                        max:
                          description: max is the most that it may be.
                          maxLength: 32
                          pattern: ^-?[0-9]+([.][0-9]+)?$
                          type: string
                        min:
                          description: min is the least that it may be.
                          maxLength: 32
                          pattern: ^-?[0-9]+([.][0-9]+)?$
                          type: string
                        name:
                          description: name is what people call the value.
                          maxLength: 64
                          minLength: 1
                          type: string
                        query:
                          description: query is PromQL with one value as its result.
                          maxLength: 2048
                          minLength: 1
                          type: string
                      required:
                      - name
                      - query
                      type: object
                      x-kubernetes-validations:
                      - message: give either min or max
                        rule: has(self.min) != has(self.max)
                    maxItems: 6
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                  onAgentRestart:
                    default: End
                    description: onAgentRestart says what becomes of the fault when
                      its agent is replaced.
                    enum:
                    - End
                    - Resume
                    type: string
                  onContainerRestart:
                    default: End
                    description: onContainerRestart says what becomes of the fault
                      when its container is replaced.
                    enum:
                    - End
                    - Resume
                    type: string
                  onControlLoss:
                    default: Recover
                    description: onControlLoss says what an agent does that no longer
                      hears from the controller.
                    enum:
                    - Recover
                    - ContinueUntilDeadline
                    type: string
                  target:
                    description: target says which instances of a policy.
                    properties:
                      count:
                        anyOf:
                        - type: integer
                        - type: string
                        default: 1
                        description: |-
                          count is how many of those that match are broken, as a number or a percentage
                          rounded down, at least one.
                        x-kubernetes-int-or-string: true
                        x-kubernetes-validations:
                        - message: must be a number from 1 to 1000000 or a percentage
                            such as 50%
                          rule: 'type(self) == int ? self >= 1 && self <= 1000000
                            : self.matches(''^([1-9]|[1-9][0-9]|100)%$'')'
                      role:
                        description: role narrows them to the role they have at the
                          moment the fault begins.
                        enum:
                        - primary
                        - replica
                        type: string
                    type: object
                required:
                - duration
                - fault
                type: object
              proves:
                description: proves says what is known of the database after a good
                  result.
                maxLength: 512
                minLength: 1
                type: string
            required:
            - emergency
            - expect
            - experiment
            - proves
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources: {}
