# PostgreSQL and Redis only. Use data that may keep incorrect timestamps afterwards.
apiVersion: mooring.dev/v1alpha1
kind: ChaosTemplate
metadata:
  name: clock-skew
spec:
  proves: >-
    The primary keeps serving, without a failover, when its clock jumps forward and back.
  expect: >-
    Statements that are running at the first jump may time out, and replicas may reconnect. Service
    then continues normally. Monitoring that compares clocks reports the skew. Applications do not
    treat future timestamps as errors or rely on them for ordering. Timestamps stay incorrect and keys
    can expire early, so it requires `--set accept=damage`.
  emergency:
  - >-
    Stop the fault: `kubectl mooring chaos abort NAME -n NAMESPACE`.
  - >-
    If the API server is unreachable, run `mooringctl fault list` and `mooringctl fault stop UID` on
    the target's node. Otherwise the fault expires at its deadline.
  - >-
    If a session is still waiting after the fault, for example in `pg_sleep` or for a lock with a
    timeout, its wait was extended by the offset. Cancel it with `pg_cancel_backend`.
  - >-
    Rows written during the fault have future timestamps, and Redis keys expire late. Give the data
    owner the start and end times from the report.
  - >-
    PostgreSQL point-in-time recovery stops too early if the target time is between the start of the
    fault and its end plus the offset. Use `recovery_target_lsn` instead, and take a new base
    backup.
  ask: [accept]
  experiment:
    target: {role: primary}
    fault:
      clockSkew:
        offset: 2m
    duration: 1m
    guards:
    - maxErrors: 5%
      of: Targets
