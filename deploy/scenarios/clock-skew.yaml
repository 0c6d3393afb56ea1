# For PostgreSQL and Redis; others are refused. Run it on data that may have wrong times afterwards.
apiVersion: mooring.dev/v1alpha1
kind: ChaosTemplate
metadata:
  name: clock-skew
spec:
  proves: >-
    A primary whose clock jumps ahead, and later back, goes on serving, and nothing fails over.
  expect: >-
    Statements that are under way at the first jump may run into their timeouts, and replicas may
    connect anew. Then all goes on as before. Monitoring that compares clocks tells of the skew, and
    no application takes rows of the future for an error, or their order for that of time.
  emergency:
  - >-
    End the fault: `kubectl mooring chaos abort NAME -n NAMESPACE`.
  - >-
    If the API server does not answer, on the target's node: `mooringctl fault list`, then
    `mooringctl fault stop UID`. Without either, the fault ends at its deadline.
  - >-
    A session still waits after the end, as in `pg_sleep` or for a lock with a timeout: it has
    reckoned by the wrong clock and waits longer by the offset. End it with `pg_cancel_backend`.
  - >-
    Rows that were written meanwhile have times of the future, and keys of Redis expire late: give
    the data's owner the begin and the end from the report.
  - >-
    Recovery of PostgreSQL to a time from the begin of the fault until the offset after its end
    stops too early. Recover to a position in the log (`recovery_target_lsn`), and take a new base
    backup afterwards.
  experiment:
    target: {role: primary}
    fault:
      clockSkew:
        accept: Damage
        offset: 2m
    duration: 1m
    guards:
    - maxErrors: 5%
      of: Targets
