package testbed

// SetPodWeight gives all pods together the CPU weight of a request for that many CPUs. The clients and the control
// plane together have the weight of one.
func (b *Bed) SetPodWeight(cpus int64) { b.check(cgroup("/kubepods").setWeight(1000 * cpus)) }
