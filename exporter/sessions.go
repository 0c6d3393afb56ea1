package exporter

import "github.com/mooring-dev/mooring/agent/api/state"

// sessions exports unexpected access, the matches of audit rules, and the load by the dimensions that a policy has opted in to.
func sessions() family {
	var (
		load = counter("db_server_session_load_seconds_total",
			"Sampled statement time by user, database, application or client. Each dimension has up to 20 names, and the rest "+
				"counts as other, as do all names without a token. Requires sessions.loadMetrics.", instanceLabels("dimension", "name")...)
		access = counter("db_server_unexpected_access_total",
			"Unexpected access by kind: login, drop (also TRUNCATE) or privilege. Requires sessions.expected.",
			instanceLabels("kind")...)
		unchecked = counter("db_server_unchecked_logins_total",
			"Logins whose user or address was not visible, as inside TLS. Requires sessions.expected.", instanceLabels()...)
		rules = counter("db_server_audit_rule_matches_total",
			"Statements that an audit rule has matched. alert is false if the rule only records, or the user is unknown.",
			instanceLabels("rule", "alert")...)
	)
	return family{
		name:    "sessions",
		metrics: []*metric{load, access, unchecked, rules},
		collect: func(s *scrape) {
			for i := range s.snap.Instances {
				in := &s.snap.Instances[i]
				if in.Sessions == nil {
					continue
				}

				for _, l := range in.Sessions.Totals {
					s.set(load, l.Time.Seconds(), labelValues(&in.Instance, l.Dimension, l.Name)...)
				}

				for _, m := range in.Sessions.Rules {
					s.set(rules, float64(m.Alerting), labelValues(&in.Instance, m.Rule, "true")...)
					s.set(rules, float64(m.Quiet), labelValues(&in.Instance, m.Rule, "false")...)
				}
				if totals := in.Sessions.AccessTotals; totals != nil {
					for _, kind := range []string{state.AccessLogin, state.AccessDrop, state.AccessPrivilege} {
						s.set(access, float64(totals[kind]), labelValues(&in.Instance, kind)...)
					}
					s.set(unchecked, float64(totals[state.AccessUnchecked]), labelValues(&in.Instance)...)
				}
			}
		},
	}
}
