package testbed

// SetCPUWeights gives a benchmark precedence over the rest of the machine, and all its pods together the weight of a
// request for that many CPUs. The clients and the control plane together have the weight of one.
func (b *Bed) SetCPUWeights(podCPUs int64) {
	const maxMillicores = 256_000
	b.check(cgroup("/").setWeight(maxMillicores))
	b.check(cgroup("/kubepods").setWeight(1000 * podCPUs))
}
