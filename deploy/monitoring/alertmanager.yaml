# Routes and inhibition for Mooring's alerts, for Alertmanager 0.22 or later.
# Merge them into your configuration; see docs/alerts.md.
route:
  receiver: databases
  group_by: [alertname]
  routes:
  # This alert exists only for the inhibition rule.
  - matchers: ['alertname="MooringExperimentRunning"']
    receiver: discard
  - matchers: ['grade=~"Core|Important"', 'severity="critical"']
    receiver: databases-urgent
    group_by: [db_cluster]
    # Longer than a scrape and an evaluation, so that a new experiment mutes its first alerts.
    group_wait: 90s
  - matchers: ['db_cluster=~".+/.+"']
    receiver: databases
    group_by: [db_cluster]
    group_wait: 90s

inhibit_rules:
- source_matchers: ['alertname="MooringExperimentRunning"', 'db_cluster=~".+/.+"']
  target_matchers:
  - 'alertname=~"DB.*|MooringInstance(MayBe)?Dead"'
  # Diverging data and security events need attention during an experiment too.
  - 'alertname!~"DBTwoPrimaries|DBUnexpectedAccess|DBProbeLoginStopped"'
  equal: [db_cluster]

receivers:
- name: discard
- name: databases
- name: databases-urgent
