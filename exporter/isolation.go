package exporter

import "github.com/mooring-dev/mooring/agent/api/state"

// isolation exports limits and noisy neighbors. Tenants can read the series of their namespace, so none names a
// neighbor.
func isolation() family {
	var (
		limit = gauge("mooring_instance_io_limit",
			"Applied limit from the DatabasePolicy, in requests or bytes per second.", instanceLabels("limit")...)
		atLimit = counter("mooring_instance_io_limited_seconds_total",
			"Time during which usage was at least 90% of the limit.", instanceLabels("limit")...)
		unenforced = gauge("mooring_instance_isolation_unenforced",
			"Number of limits and protections that the node cannot fully enforce. See the policy's Isolated condition.",
			instanceLabels()...)
		neighbor = gauge("mooring_instance_noisy_neighbor",
			"1 while another pod competes with the instance for cpu, disk, page_cache or network. "+
				"The action is capped, reported or suspected.",
			instanceLabels("resource", "action")...)
		capped = gauge("mooring_instance_capped",
			"1 while the instance is itself capped as a noisy neighbor.", instanceLabels()...)
	)
	return family{
		name:    "isolation",
		metrics: []*metric{limit, atLimit, unenforced, neighbor, capped},
		collect: func(s *scrape) {
			for i := range s.snap.Instances {
				in := &s.snap.Instances[i].Instance
				is := s.snap.Instances[i].Isolation
				if is == nil {
					continue
				}

				s.set(unenforced, float64(len(is.Unenforced)), labelValues(in)...)
				s.set(capped, boolean(is.Capped), labelValues(in)...)
				for _, l := range is.Limits {
					if l.Applied {
						s.set(limit, float64(l.PerSecond), labelValues(in, string(l.Name))...)
						s.set(atLimit, l.AtLimit.Seconds(), labelValues(in, string(l.Name))...)
					}
				}

				series := map[[2]string]bool{} // several neighbors share one
				for _, n := range is.Neighbors {
					if n.Until.IsZero() {
						series[[2]string{string(n.Resource), neighborAction(n)}] = true
					}
				}

				for labels := range series {
					s.set(neighbor, 1, labelValues(in, labels[:]...)...)
				}
			}
		},
	}
}

func neighborAction(n state.NoisyNeighbor) string {
	switch {
	case n.Capped:
		return "capped"
	case n.Suspected:
		return "suspected"
	}
	return "reported"
}
