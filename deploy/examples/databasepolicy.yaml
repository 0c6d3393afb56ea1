# Declares the pods with the label app=orders to be PostgreSQL instances of one
# cluster, and lets experiments break them. Put in your own namespace, selector, engine and role.
apiVersion: mooring.dev/v1alpha1
kind: DatabasePolicy
metadata:
  name: orders
  namespace: shop
spec:
  selector:
    matchLabels:
      app: orders
  engine: postgresql
  # Where the pods have more containers than one that could be meant:
  # container: postgres
  # Where the selector matches several database clusters:
  # clusterLabel: cnpg.io/cluster
  role:
    # The label by which the database's operator tells the primary.
    label: role
  # Keeps each on one NUMA node. Running servers are confined to its CPUs and their memory is
  # moved there as soon as this is applied, and to take it out again frees none before its
  # container is restarted. Or Spread, which keeps primaries of one cluster apart, or Pack, which
  # fills one NUMA node before the next.
  # numa: SingleNode
  # How much a business depends on it; MooringConfig says what may be broken of which grade.
  grade: Important
  # For a load that comes in bursts, advice on CPU goes by the busiest minute:
  # access: Bursty
  # What holds for each resize of these instances:
  # resize:
  #   approval: Primary
  # The space of further directories, as the container sees them:
  # directories:
  # - {name: backup, path: /backup}
  # Statements inside TLS are timed in any case. To have them told apart as well, for
  # some microseconds of processor time each:
  # statements:
  #   tlsText: true
  chaos:
    allow: true
    # Fewer than half of a cluster may be broken at a time, so none of one or two instances.
    # maxAffected replaces that rule: with 1 the only primary may be broken, too.
    maxDuration: 5m
