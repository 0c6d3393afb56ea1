package exporter

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// sources exports each collector's result and duration in the last tick.
func sources() family {
	var (
		success = gauge("mooring_collector_success",
			"1 if this collector succeeded in the last tick, otherwise 0.", "collector")
		duration = gauge("mooring_collector_duration_seconds",
			"Time this collector took in the last tick.", "collector")
	)
	return family{
		name:    "collectors",
		metrics: []*metric{success, duration},
		collect: func(s *scrape) {
			for _, c := range s.snap.Collectors {
				s.set(success, boolean(c.Err == ""), c.Name)
				s.set(duration, c.Duration.Seconds(), c.Name)
			}
		},
	}
}

// collectorNamed returns the status of one collector.
func collectorNamed(snap *state.Snapshot, name string) (state.Collector, bool) {
	i := slices.IndexFunc(snap.Collectors, func(c state.Collector) bool { return c.Name == name })
	if i < 0 {
		return state.Collector{}, false
	}
	return snap.Collectors[i], true
}
