package exporter

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFamilyNamesAndMetricNamesAreUnique(t *testing.T) {
	seen := make(map[string]bool)
	for _, f := range New(new(holder), bounds()).families {
		require.False(t, seen[f.name], f.name)
		seen[f.name] = true
		for _, m := range f.metrics {
			require.False(t, seen[m.name], m.name)
			seen[m.name] = true
			require.NotEmpty(t, m.help)
		}
	}
}

// TestLabelsAreBounded holds new metrics to labels whose values are few. A
// label that is added here needs a reason why its values are.
func TestLabelsAreBounded(t *testing.T) {
	known := map[string]string{
		"namespace":               "an instance on this node",
		"pod":                     "an instance on this node",
		"container":               "an instance on this node",
		"instance":                "an instance on this node",
		"db_system_name":          "the known engines",
		"engine":                  "the known engines",
		"db_operation_name":       "the list in package probe",
		"error_type":              "two values",
		"cpu":                     "the machine's",
		"device":                  "the machine's",
		"result":                  "seven values",
		"map":                     "the list in package probe",
		"program":                 "the list in package bpf",
		"direction":               "two values",
		"directory":               "three values",
		"event":                   "five values",
		"failure_type":            "one",
		"operation":               "two values",
		"scope":                   "one",
		"stat":                    "two values",
		"state":                   "one",
		"source":                  "two values",
		"backend":                 "256 addresses for each gateway",
		"cgroup_version":          "two values",
		"numa_node":               "the machine's",
		"policy":                  "the known policies",
		"cpus":                    "one at a time for an instance",
		"mems":                    "one at a time for an instance",
		"kind":                    "the known faults, parts of memory",
		"phase":                   "as many as a fault, or a resize, has",
		"name":                    "the known capabilities",
		"mode":                    "eight values",
		"probe":                   "three values",
		"reason":                  "the list in package probe",
		"cluster":                 "an instance on this node",
		"role":                    "three values",
		"digest":                  "one at a time, or those an instance shows, see agent/statements/digest",
		"writer":                  "two values",
		"outcome":                 "three values",
		"stage":                   "four values",
		"ended_by":                "three values",
		"wait_class":              "six values",
		"query":                   "one for each digest",
		"db_response_status_code": "forty of an instance and other",
		"protocol":                "one",
		"detail":                  "one for each capability, once at start",
		"limit":                   "five values",
		"action":                  "two values",
		"resource":                "five values",
		"line":                    "three values",
		"partner":                 "an instance on this node",
		"severity":                "two values",
		"grade":                   "four values",
		"db_cluster":              "an instance on this node",
		"latency":                 "one at a time",
		"dimension":               "four values",
		"verdict":                 "three values",
		"basis":                   "the list in package evidence",
		"collector":               "the agent's own",
		"version":                 "one",
		"family":                  "the table",
		"rule":                    "the 16 audit rules of a policy",
		"alert":                   "two values",
	}
	e := New(new(holder), bounds())
	for _, f := range append(e.families, family{metrics: e.self.metrics()}) {
		for _, m := range f.metrics {
			for _, l := range m.labels {
				require.Contains(t, known, l, m.name)
			}
		}
	}
}
