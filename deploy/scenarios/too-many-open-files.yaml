# Exec probes of the container fail as well, so the kubelet may restart it.
apiVersion: mooring.dev/v1alpha1
kind: ChaosTemplate
metadata:
  name: too-many-open-files
spec:
  proves: >-
    A replica that can open no file and take no connection is taken out of use, and comes back.
  expect: >-
    Reads go on elsewhere within seconds. The server reports the cause and does not end, or is
    started again. After the end it takes connections without anybody's help.
    PostgreSQL may lose rows of the replica: there it begins only with `--set accept=damage`.
  emergency:
  - >-
    End the fault: `kubectl mooring chaos abort NAME -n NAMESPACE`.
  - >-
    If the API server does not answer, on the target's node: `mooringctl fault list`, then
    `mooringctl fault stop UID`. Without either, the fault ends at its deadline.
  - >-
    Reads fail: take the pod out of the Service for reads until it is ready.
  - >-
    Its container waits to be started again (CrashLoopBackOff):
    `kubectl delete pod POD -n NAMESPACE` starts it at once. Its volume stays.
  - >-
    It happens without a fault, too: raise the limit of open files, or lower the number of
    connections and of files that the server keeps open.
  experiment:
    target: {role: replica}
    fault:
      descriptorExhaustion: {}
    duration: 30s
    guards:
    - maxErrors: 1%
