package exporter

// resizes exports the resizes that the agent runs itself. The phases are the same as for the targets of
// an InstanceResize.
func resizes() family {
	var (
		percent = gauge("mooring_resize_percent",
			"Progress of a resize run by this agent, by phase: Resizing, Soaking (observing the new size) or RollingBack. Absent once finished. For an InstanceResize, see mooring_controller_resize_percent.",
			instanceLabels("phase")...)
		total = counter("mooring_resizes_total",
			"Resizes finished since this agent started, by phase: Verified, RolledBack, Failed, or Refused with a reason (invalid, no_room, not_allowed or later). Excludes InstanceResizes and dry runs.",
			"phase", "reason")
		took = counter("mooring_resize_duration_seconds_total",
			"Total time from request to completion of the resizes that this agent ran.", "phase")
	)
	return family{
		name:    "resizes",
		metrics: []*metric{percent, total, took},
		collect: func(s *scrape) {
			labels := labelsByID(s.snap)
			for _, r := range s.snap.Resizes.UnderWay {
				s.set(percent, float64(r.Percent), labels(r.Instance, r.Phase)...)
			}
			for how, n := range s.snap.Resizes.Ended {
				s.set(total, float64(n.Count), how.Phase, how.Reason)
				if how.Reason == "" {
					s.set(took, n.Took.Seconds(), how.Phase)
				}
			}
		},
	}
}
