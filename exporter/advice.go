package exporter

// advice exports size recommendations based on one week of usage. An instance has at most five series,
// and none without a recommendation.
func advice() family {
	var (
		cpu = gauge("mooring_instance_advised_cpu_cores",
			"Recommended CPU limit, based on one week of usage. Present only if a change is worthwhile, and never applied automatically. See mooringctl advise.",
			instanceLabels()...)
		spareCPU = gauge("mooring_instance_spare_cpu_cores",
			"CPU limit minus the recommended limit. Negative if the instance needs more.",
			instanceLabels()...)
		memory = gauge("mooring_instance_advised_memory_bytes",
			"Recommended memory limit, based on one week of usage. Present only if a change is worthwhile.",
			instanceLabels()...)
		spareMemory = gauge("mooring_instance_spare_memory_bytes",
			"Memory limit minus the recommended limit. Negative if the instance needs more.",
			instanceLabels()...)
		partner = gauge("mooring_instance_partner_ratio",
			"Fraction of their combined CPU peaks that the instance and its partner save because their busy hours differ. The partner is the best match on the node.",
			instanceLabels("partner")...)
	)
	return family{
		name:    "advice",
		metrics: []*metric{cpu, spareCPU, memory, spareMemory, partner},
		collect: func(s *scrape) {
			for i := range s.snap.Instances {
				in := &s.snap.Instances[i]
				if in.Advice == nil {
					continue
				}

				labels := labelValues(&in.Instance)
				// A limit may have changed since advice was given.
				if has, better := in.Resources.CPUMillicores, in.Advice.CPUMillicores; better > 0 && has > 0 && has != better {
					s.set(cpu, float64(better)/1000, labels...)
					s.set(spareCPU, float64(has-better)/1000, labels...)
				}
				if has, better := in.Resources.MemoryLimitBytes, in.Advice.MemoryBytes; better > 0 && has > 0 && has != better {
					s.set(memory, float64(better), labels...)
					s.set(spareMemory, float64(has-better), labels...)
				}

				if in.Advice.Partner != "" {
					s.set(partner, in.Advice.Complement, labelValues(&in.Instance, in.Advice.Partner)...)
				}
			}
		},
	}
}
