package testbed

// podsCgroup contains the pods of the first node.
func (b *Bed) podsCgroup() cgroup { return b.node(NodeName).root + "/kubepods" }

// SetPodWeight gives all pods together the CPU weight of a request for that many CPUs. The clients and the control
// plane together have the weight of one.
func (b *Bed) SetPodWeight(cpus int64) { b.check(b.podsCgroup().setWeight(1000 * cpus)) }

// LeaveBestEffortMemory limits the BestEffort pods together to their usage plus some bytes, as if the node were full.
func (b *Bed) LeaveBestEffortMemory(bytes int64) {
	class := b.podsCgroup() + "/besteffort"
	b.check(class.write(byVersion("memory.limit_in_bytes", "memory.max"), class.memoryUsage()+bytes))
}

// SetHostWeight is SetPodWeight for the clients and the control plane.
func (b *Bed) SetHostWeight(cpus int64) { b.check(cgroup("/system").setWeight(1000 * cpus)) }

// LimitPodMemory lets all pods together allocate only that much more, like a node's allocatable memory. The result
// removes the limit.
func (b *Bed) LimitPodMemory(freeMiB int64) (remove func()) {
	pods := b.podsCgroup()
	file := byVersion("memory.limit_in_bytes", "memory.max")
	cached := pods.number("memory.stat", byVersion("total_inactive_file", "inactive_file"))
	b.check(pods.write(file, pods.memoryUsage()-cached+freeMiB<<20))
	return func() { b.check(pods.write(file, byVersion("-1", "max"))) }
}
