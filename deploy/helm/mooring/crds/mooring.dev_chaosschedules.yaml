---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: chaosschedules.mooring.dev
spec:
  group: mooring.dev
  names:
    categories:
    - mooring
    kind: ChaosSchedule
    listKind: ChaosScheduleList
    plural: chaosschedules
    shortNames:
    - drill
    singular: chaosschedule
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.schedule
      name: Schedule
      type: string
    - jsonPath: .spec.timeZone
      name: Time zone
      type: string
    - jsonPath: .status.lastTime
      name: Last
      type: date
    - jsonPath: .status.nextTime
      name: Next
      type: string
    - jsonPath: .status.conditions[?(@.type=="Scheduled")].reason
      name: State
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: ChaosSchedule creates experiments, or workflows of several, at
          set times.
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
            description: ChaosScheduleSpec says when and what.
            properties:
              blackouts:
                description: blackouts are times in which no experiment begins, and
                  no workflow goes on.
                items:
                  description: Blackout is a time in which nothing is broken.
                  properties:
                    from:
                      description: from is the first moment of it.
                      format: date-time
                      type: string
                    reason:
                      description: reason is for people.
                      maxLength: 256
                      type: string
                    to:
                      description: to is the first moment after it.
                      format: date-time
                      type: string
                  required:
                  - from
                  - to
                  type: object
                  x-kubernetes-validations:
                  - message: must end after it begins
                    rule: self.from < self.to
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              concurrency:
                default: Forbid
                description: |-
                  concurrency says what becomes of an experiment that is due while the one before is not
                  over. Forbid: it waits as long as startingDeadline lets it. Replace: the one before is
                  aborted, and it begins once the end of that was verified.
                enum:
                - Forbid
                - Replace
                type: string
              experiment:
                description: experiment is what each of them does. One begins only
                  when the one before is over.
                properties:
                  abort:
                    description: abort ends the experiment now. It can be set at any
                      time and not unset.
                    type: boolean
                  dryRun:
                    description: dryRun has everything checked and planned and nothing
                      broken.
                    type: boolean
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
                    description: |-
                      onAgentRestart says what becomes of the fault when its agent is restarted or
                      replaced, which ends it on the node: End leaves it ended, Resume has the new
                      agent start it again for the time that is left.
                    enum:
                    - End
                    - Resume
                    type: string
                  onContainerRestart:
                    default: End
                    description: |-
                      onContainerRestart says what becomes of the fault when the container that it is on
                      ends, which takes most faults with it: End leaves it ended, Resume starts it again on
                      the next one for the time that is left. Faults of the network and of whole volumes go on.
                    enum:
                    - End
                    - Resume
                    type: string
                  onControlLoss:
                    default: Recover
                    description: |-
                      onControlLoss says what an agent does that no longer hears from the
                      controller: Recover ends the fault, ContinueUntilDeadline goes on.
                    enum:
                    - Recover
                    - ContinueUntilDeadline
                    type: string
                  priority:
                    description: |-
                      priority decides who begins first of those that wait for others or for a place: the
                      highest, and of equal ones the oldest.
                    format: int32
                    maximum: 1000
                    minimum: -1000
                    type: integer
                  scenario:
                    description: |-
                      scenario says what the experiment is for and what to do when it goes wrong. It is
                      for people, and stands in the report.
                    properties:
                      emergency:
                        description: emergency is what people do, step by step, when
                          it goes wrong.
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
                      proves:
                        description: proves says what is known of the database after
                          a good result.
                        maxLength: 512
                        minLength: 1
                        type: string
                      template:
                        description: template is the name of the ChaosTemplate.
                        maxLength: 253
                        type: string
                    required:
                    - emergency
                    - expect
                    - proves
                    type: object
                  startingDeadline:
                    description: |-
                      startingDeadline is how long the experiment may wait for what keeps it from beginning
                      and may pass, such as others that are under way; 10s where it is not given.
                    type: string
                    x-kubernetes-validations:
                    - message: must be from 10s to 24h
                      rule: duration(self) >= duration('10s') && duration(self) <=
                        duration('24h')
                  suspend:
                    description: |-
                      suspend keeps the experiment from beginning until it is unset. What has begun goes on:
                      to end it, set abort.
                    type: boolean
                  target:
                    description: target says which instances.
                    properties:
                      cluster:
                        description: cluster narrows them to one database cluster.
                        maxLength: 253
                        type: string
                      count:
                        anyOf:
                        - type: integer
                        - type: string
                        default: 1
                        description: |-
                          count is how many of those that match are broken, as a number or a percentage
                          rounded down, at least one. Which ones is decided by the experiment's uid.
                        x-kubernetes-int-or-string: true
                        x-kubernetes-validations:
                        - message: must be a number from 1 to 1000000 or a percentage
                            such as 50%
                          rule: 'type(self) == int ? self >= 1 && self <= 1000000
                            : self.matches(''^([1-9]|[1-9][0-9]|100)%$'')'
                      pods:
                        description: pods narrows them to these pods.
                        items:
                          maxLength: 253
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                          type: string
                        maxItems: 128
                        type: array
                        x-kubernetes-list-type: set
                      policy:
                        description: policy is the DatabasePolicy of the same namespace
                          whose instances these are.
                        maxLength: 253
                        minLength: 1
                        type: string
                      role:
                        description: role narrows them to the role they have at the
                          moment the fault begins.
                        enum:
                        - primary
                        - replica
                        type: string
                      selector:
                        description: selector narrows them by pod label.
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
                    required:
                    - policy
                    type: object
                required:
                - duration
                - fault
                - target
                type: object
                x-kubernetes-validations:
                - message: 'abort is for an experiment that runs: to have none begin,
                    set suspend'
                  rule: '!(has(self.abort) && self.abort)'
              history:
                description: history is how many experiments that are over are kept;
                  10 where it is not given.
                format: int32
                maximum: 100
                minimum: 0
                type: integer
              schedule:
                description: |-
                  schedule has minute, hour, day of the month, month and day of the week, as cron
                  has them, or is one of @hourly, @daily, @weekly, @monthly and @yearly.
                maxLength: 128
                pattern: ^(@(hourly|daily|weekly|monthly|yearly)|[^@\s]+( [^@\s]+){4})$
                type: string
              startingDeadline:
                description: |-
                  startingDeadline is how late an experiment may still begin, when no controller was
                  there or the one before was not over; 5m where it is not given.
                type: string
                x-kubernetes-validations:
                - message: must be from 10s to 24h
                  rule: duration(self) >= duration('10s') && duration(self) <= duration('24h')
              suspend:
                description: suspend has none begin. What runs goes on.
                type: boolean
              timeZone:
                default: UTC
                description: timeZone is that of the schedule, such as Europe/Berlin.
                maxLength: 64
                pattern: ^[A-Za-z][A-Za-z0-9_+/-]*$
                type: string
              windows:
                description: |-
                  windows are the only times in which experiments begin, and by whose end they have to be
                  over; any time where there are none. What is due outside waits for the next window as
                  long as startingDeadline lets it. A workflow has to have room with all its timeouts.
                items:
                  description: Window is a time of some days of the week, in the schedule's
                    time zone.
                  properties:
                    days:
                      description: days are those on which it begins; every day where
                        there are none.
                      items:
                        description: Weekday is a day of the week.
                        enum:
                        - Monday
                        - Tuesday
                        - Wednesday
                        - Thursday
                        - Friday
                        - Saturday
                        - Sunday
                        type: string
                      maxItems: 7
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: set
                    from:
                      description: from is the first minute of it, such as 22:00.
                      pattern: ^([01][0-9]|2[0-3]):[0-5][0-9]$
                      type: string
                    to:
                      description: to is the first minute after it, up to 24:00. One
                        before from is of the next day.
                      pattern: ^(([01][0-9]|2[0-3]):[0-5][0-9]|24:00)$
                      type: string
                  required:
                  - from
                  - to
                  type: object
                  x-kubernetes-validations:
                  - message: must end after it begins; 00:00 to 24:00 is a whole day
                    rule: self.from != self.to
                maxItems: 16
                type: array
                x-kubernetes-list-type: atomic
              workflow:
                description: |-
                  workflow is run in place of an experiment, as a ChaosWorkflow of its own each time. All
                  that is said here of experiments holds for it as a whole.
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
                          description: duration is how long the fault lasts, where
                            that is not to be the template's.
                          type: string
                          x-kubernetes-validations:
                          - message: must be from 1s to 24h
                            rule: duration(self) >= duration('1s') && duration(self)
                              <= duration('24h')
                        name:
                          description: name is what steps call it.
                          maxLength: 32
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          type: string
                        policy:
                          description: policy is the DatabasePolicy whose instances
                            it is for.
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
                        description: listPodsIn are the other namespaces that faults
                          have for their peerNamespace.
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
                          description: approval waits until a person approves the
                            step by its name.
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
                          description: parallel are steps that begin together. The
                            step is over when all are.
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
                                description: run is as in a step by itself, and so
                                  is the rest.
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
                                    description: policy is the DatabasePolicy whose
                                      instances are meant.
                                    maxLength: 253
                                    minLength: 1
                                    type: string
                                  timeout:
                                    description: timeout is how long it is waited
                                      for, from 10s to 168h; 15m where it is not given.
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
                            - message: a step in parallel is one of run, pause and
                                settled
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
                            rule: duration(self) >= duration('1s') && duration(self)
                              <= duration('24h')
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
                      - message: a step is one of run, pause, approval, settled and
                          parallel
                        rule: '[has(self.run), has(self.pause), has(self.approval),
                          has(self.settled), has(self.parallel)].filter(x, x).size()
                          == 1'
                      - message: 'timeout is for run: approval and settled have their
                          own'
                        rule: '!has(self.timeout) || has(self.run)'
                      - message: each step needs a name of its own, those in parallel
                          as well
                        rule: '!has(self.parallel) || self.parallel.all(p, p.name
                          != self.name)'
                    maxItems: 32
                    minItems: 1
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                  suspend:
                    description: suspend has no further step begin. What runs goes
                      on.
                    type: boolean
                required:
                - experiments
                - steps
                type: object
                x-kubernetes-validations:
                - message: 'abort is for a workflow that runs: to have none begin,
                    set suspend'
                  rule: '!(has(self.abort) && self.abort)'
                - message: run has to name experiments of this workflow
                  rule: self.steps.all(s, (!has(s.run) || s.run.all(r, self.experiments.exists_one(e,
                    e.name == r))) && (!has(s.parallel) || s.parallel.all(p, !has(p.run)
                    || p.run.all(r, self.experiments.exists_one(e, e.name == r)))))
                - message: each step needs a name of its own, those in parallel as
                    well
                  rule: self.steps.all(s, !has(s.parallel) || s.parallel.all(p, self.steps.exists_one(t,
                    t.name == p.name || has(t.parallel) && t.parallel.exists(q, q.name
                    == p.name))))
            required:
            - schedule
            type: object
            x-kubernetes-validations:
            - message: give an experiment or a workflow, and not both
              rule: has(self.experiment) != has(self.workflow)
          status:
            description: ChaosScheduleStatus is what came of it.
            properties:
              conditions:
                description: conditions has Scheduled.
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
              lastExperiment:
                description: lastExperiment is its name, or that of the workflow.
                maxLength: 253
                type: string
              lastTime:
                description: lastTime is when the last experiment was due that was
                  created.
                format: date-time
                type: string
              nextTime:
                description: nextTime is when the next one is due.
                format: date-time
                type: string
              requestedBy:
                description: requestedBy is the user who created it, or changed it
                  last, where the webhook is in use.
                maxLength: 512
                type: string
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: the name may have 230 characters, as those of its experiments have
            the time behind it
          rule: self.metadata.name.size() <= 230
        - message: the name may have 166 characters with a workflow, as those of its
            experiments have time, step and name behind it
          rule: '!has(self.spec.workflow) || self.metadata.name.size() <= 166'
    served: true
    storage: true
    subresources:
      status: {}
