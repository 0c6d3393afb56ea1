package exporter

import "github.com/mooring-dev/mooring/agent/api/state"

// pool exports the node's committed capacity and its thresholds.
func pool() family {
	var (
		committed = gauge("mooring_pool_committed_ratio",
			"CPU or memory committed to instances, as a fraction of the capacity of the node's density class. numa_node \"all\" is the whole machine. Absent if the node has no thresholds.",
			"numa_node", "resource")
		line = gauge("mooring_pool_line_ratio",
			"The node's capacity thresholds, as fractions. Above \"blue\" it accepts no new instances, above \"yellow\" instances should move away, and no limit is raised above \"red\".",
			"resource", "line")
	)
	return family{
		name:    "pool",
		metrics: []*metric{committed, line},
		collect: func(s *scrape) {
			if s.snap.Pool == nil {
				return
			}

			for _, p := range s.snap.Pool.Places {
				s.set(committed, float64(p.Committed)/float64(max(1, p.Capacity)), numaNode(p.Node), p.Resource)
				if p.Node != state.AllNodes {
					continue
				}
				s.set(line, p.Blue, p.Resource, "blue")
				s.set(line, p.Yellow, p.Resource, "yellow")
				s.set(line, p.Red, p.Resource, "red")
			}
		},
	}
}
