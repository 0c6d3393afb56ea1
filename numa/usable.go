package numa

// The typical instance sizes for which placement preserves capacity are 2, 4, 8 and 16 CPUs, with 4 GiB
// of memory per CPU. These constants are the smallest size and the number of sizes.
const (
	usualCPU    = 2000
	usualMemory = 8 << 30
	usualSizes  = 4
)

// smallestFitCount returns how many instances of the smallest typical size fit in the given free capacity. The
// count halves for each larger size.
func smallestFitCount(cpu, memory int64) int64 { return max(0, min(cpu/usualCPU, memory/usualMemory)) }

// usable scores a node's free capacity. For each typical size, it computes how much capacity instances
// of that size could use, and returns the sum in units of the smallest size. Less free capacity never
// scores higher.
func usable(cpu, memory int64) int64 {
	n := smallestFitCount(cpu, memory)
	sum := int64(0)
	for size := range usualSizes {
		sum += n >> size << size
	}
	return sum
}

// lost returns how much placing w would reduce the usable capacity of node i.
func (l *Ledger) lost(i int, w *Workload) int64 {
	a := &l.accounts[i]
	free := a.memoryFor(w, 1)
	return usable(a.cpu, free) - usable(a.cpu-w.CPUMillicores, free-w.MemoryBytes)
}

// Stranded returns the part of a node's free capacity that is unusable. This is the remainder after
// filling the node with instances of one size, averaged over sizes of 2, 4, 8 and 16 CPUs with 4 GiB of
// memory per CPU.
func Stranded(cpuMillicores, memoryBytes int64) (cpu, memory int64) {
	cpu = max(0, cpuMillicores)
	memory = max(0, memoryBytes)
	used := usable(cpu, memory)
	return cpu - used*usualCPU/usualSizes, memory - used*(usualMemory/usualSizes)
}
