# Writes fail as if the disk were full, but df still shows free space. To fill the volume, use
# replica-disk-full.
apiVersion: mooring.dev/v1alpha1
kind: ChaosTemplate
metadata:
  name: disk-full
spec:
  proves: >-
    The cluster recovers from a full disk on the primary and loses no acknowledged commit.
  expect: >-
    Writes fail immediately with an error that names the cause, or the server exits and a replica
    takes over. Reads continue. Within one minute after the fault, one primary accepts writes
    without manual action. Recovery is not verified, so it requires `--set accept=damage`.
  emergency:
  - >-
    Stop the fault: `kubectl mooring chaos abort NAME -n NAMESPACE`.
  - >-
    If the API server is unreachable, run `mooringctl fault list` and `mooringctl fault stop UID` on
    the target's node. Otherwise the fault expires at its deadline.
  - >-
    Do not delete files from the data or log directory. The disk has free space; the fault only made
    writes fail.
  - >-
    If the container is in CrashLoopBackOff, restart it immediately with
    `kubectl delete pod POD -n NAMESPACE`. The volume is kept.
  - >-
    If there is no primary one minute after the fault, fail over manually with your cluster manager,
    for example `patronictl failover` or `kubectl cnpg promote CLUSTER POD`.
  experiment:
    target: {role: primary}
    fault:
      diskFull: {}
    duration: 30s
    onContainerRestart: Resume
