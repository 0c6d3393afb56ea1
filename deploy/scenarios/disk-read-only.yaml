apiVersion: mooring.dev/v1alpha1
kind: ChaosTemplate
metadata:
  name: disk-read-only
spec:
  proves: >-
    A replica whose file system became read-only is noticed, and harms nobody else.
  expect: >-
    The replica ends or stops replaying, and monitoring says so. Reads go on elsewhere, the
    primary is as fast as before. After the end the replica goes on by itself.
    PostgreSQL may lose rows of the replica: there it begins only with `--set accept=damage`.
  emergency:
  - >-
    End the fault: `kubectl mooring chaos abort NAME -n NAMESPACE`.
  - >-
    If the API server does not answer, on the target's node: `mooringctl fault list`, then
    `mooringctl fault stop UID`. Without either, the fault ends at its deadline.
  - >-
    It is still read-only after the end: the kernel did that for a reason. `dmesg` on the node
    names the device; give the instance another volume.
  - >-
    Its container waits to be started again (CrashLoopBackOff):
    `kubectl delete pod POD -n NAMESPACE` starts it at once. Its volume stays.
  - >-
    Reads bring old data: the replica serves what it had. Take it out of the Service for reads
    until it has caught up.
  experiment:
    target: {role: replica}
    fault:
      diskReadOnly: {}
    duration: 30s
    onContainerRestart: Resume
    guards:
    - maxErrors: 1%
