package exporter

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// diagnosis exports the findings of the continuous diagnosis.
func diagnosis() family {
	finding := gauge("mooring_instance_finding",
		"1 while the continuous diagnosis has a finding of this kind, then 0 for up to an hour. "+
			"severity is the highest of its last 5 minutes: warning or critical.",
		instanceLabels("kind", "severity")...)
	silenced := gauge("mooring_instance_finding_silenced",
		"1 while the policy silences a finding of this kind. Otherwise absent.", instanceLabels("kind")...)
	verdict := gauge("mooring_instance_verdict",
		"Always 1. verdict is healthy, problem or unknown, and basis is the kind of its reason. Absent in the first minute.",
		instanceLabels("verdict", "basis")...)
	return family{
		name:    "diagnosis",
		metrics: []*metric{finding, silenced, verdict},
		collect: func(s *scrape) {
			for i := range s.snap.Instances {
				in := &s.snap.Instances[i]
				d := cmp.Or(in.Diagnosis, &state.Diagnosis{})
				if v := alertedVerdict(d); v.Value != "" {
					s.set(verdict, 1, labelValues(&in.Instance, v.Value, v.Basis)...)
				}
				for _, kind := range d.Silenced {
					s.set(silenced, 1, labelValues(&in.Instance, kind)...)
				}
				for _, f := range d.Findings {
					s.set(finding, boolean(f.Until.IsZero()), labelValues(&in.Instance, f.Kind, f.Severity)...)
				}
			}
		},
	}
}

// alertedVerdict is a problem for as long as a finding's metric is 1, so that alerts on it do not flap either.
func alertedVerdict(d *state.Diagnosis) state.Verdict {
	alerts := slices.ContainsFunc(d.Findings, func(f state.Finding) bool { return f.Until.IsZero() })
	if alerts && d.Verdict.Value != "" && d.Verdict.Value != state.VerdictProblem {
		return state.Verdict{Value: state.VerdictProblem, Basis: "finding"}
	}
	return d.Verdict
}

// alerting exports the settings of policies that the alerts use.
func alerting() family {
	var (
		routing = gauge("mooring_instance_routing_info",
			"Always 1 for a declared pod, also while its server is down. db_cluster is namespace/cluster. "+
				"grade is that of the DatabasePolicy, or Normal.",
			instanceLabels("policy", "db_cluster", "grade")...)
		bound = gauge("db_server_objective_latency_seconds",
			"Latency of the policy's objective. Absent without spec.objective.", instanceLabels("db_system_name")...)
		target = gauge("db_server_objective_target_ratio",
			"Share of statements that must complete within that latency.", instanceLabels("db_system_name")...)
		operations = counter("db_server_objective_operations_total",
			"Statements that met or missed that latency, without auth, copy, ddl, admin and fetch. "+
				"Those within 9% of the latency are interpolated.",
			instanceLabels("db_system_name", "latency", "result")...)
		threshold = gauge("mooring_instance_alert_threshold_ratio",
			"Threshold in spec.alerts of the policy. resource is cpu, throttled, memory or connections.", instanceLabels("resource")...)
		connections = gauge("mooring_instance_connections_used_ratio",
			"Share of the server's connection limit in use. Absent without spec.alerts.connectionsPercent and a probe.",
			instanceLabels()...)
	)
	route := func(s *scrape, in *state.Instance, d *state.Declared) {
		var cluster string
		if d.Cluster != "" {
			cluster = in.Namespace + "/" + d.Cluster
		}
		s.set(routing, 1, labelValues(in, d.Policy, cluster, string(cmp.Or(d.Alerting.Grade, state.GradeNormal)))...)
	}
	return family{
		name:    "alerting",
		metrics: []*metric{routing, bound, target, operations, threshold, connections},
		collect: func(s *scrape) {
			for i := range s.snap.Missing {
				route(s, placeholderInstance(&s.snap.Missing[i]), &s.snap.Missing[i])
			}

			for i := range s.snap.Instances {
				in := &s.snap.Instances[i].Instance
				engine := string(s.snap.Instances[i].Engine)
				if in.Declared == nil {
					continue
				}

				route(s, in, in.Declared)
				a := in.Declared.Alerting
				setThresholds(s, threshold, connections, &s.snap.Instances[i])
				if a.Latency <= 0 {
					continue
				}

				s.set(bound, a.Latency.Seconds(), labelValues(in, engine)...)
				s.set(target, a.Target, labelValues(in, engine)...)
				if all := s.snap.Instances[i].Operations; len(all) > 0 {
					met, missed := splitAt(all, a.Latency)
					s.set(operations, float64(met), labelValues(in, engine, a.Latency.String(), "met")...)
					s.set(operations, float64(missed), labelValues(in, engine, a.Latency.String(), "missed")...)
				}
			}
		},
	}
}

func setThresholds(s *scrape, threshold, connections *metric, in *state.InstanceStatus) {
	t := in.Declared.Alerting.Thresholds
	shares := [...]float64{t.CPU, t.Throttled, t.Memory, t.Connections}
	for i, resource := range [...]string{"cpu", "throttled", "memory", "connections"} {
		if shares[i] > 0 {
			s.set(threshold, shares[i], labelValues(&in.Instance, resource)...)
		}
	}
	if t.Connections == 0 || in.Active == nil {
		return
	}

	for _, x := range in.Active.Supplies {
		if x.Kind == state.SupplyConnections && x.Limit > 0 {
			s.set(connections, float64(x.Used)/float64(x.Limit), labelValues(&in.Instance)...)
		}
	}
}

// splitAt counts the interactive statements up to a latency and above it. Neither result ever decreases.
func splitAt(all []state.Operation, latency time.Duration) (below, above uint64) {
	position := 8 * math.Log2(latency.Seconds()) // see state.Operation.Native
	edge := math.Ceil(position)
	for i := range all {
		if operationClass(all[i].Name) != interactive {
			continue
		}

		for bucket, n := range all[i].Native {
			var late uint64
			if bucket > int(edge) {
				late = n
			} else if bucket == int(edge) {
				late = uint64(float64(n) * (edge - position))
			}
			below = below + n - late
			above = above + late
		}
	}
	return below, above
}
