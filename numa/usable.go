package numa

// The usual sizes of instances, for which a node should keep room, are this one
// and its doubles: 2, 4, 8 and 16 CPUs, with 4 GiB of memory for each CPU.
const (
	usualCPU    = 2000
	usualMemory = 8 << 30
	usualSizes  = 4
)

// holds returns how many instances of the smallest usual size have room in what is
// free on a node; of the next ones it is half as many each time, rounded down.
func holds(cpu, memory int64) int64 { return max(0, min(cpu/usualCPU, memory/usualMemory)) }

// usable measures how whole what is free on one node is: what instances of each
// usual size could still have there, added up over the sizes, in instances of the
// smallest. It never grows when something is taken away.
func usable(cpu, memory int64) int64 {
	n, sum := holds(cpu, memory), int64(0)
	for size := range usualSizes {
		sum += n >> size << size
	}
	return sum
}

// lost is how much less usable node i would be with w on it.
func (l *Ledger) lost(i int, w *Workload) int64 {
	a := &l.accounts[i]
	free := a.memoryFor(w, 1)
	return usable(a.cpu, free) - usable(a.cpu-w.CPUMillicores, free-w.MemoryBytes)
}

// Stranded returns what is free on one node and yet of no use: what is left over
// when the node is filled up with instances of one size, as a mean over the usual
// sizes of 2, 4, 8 and 16 CPUs with 4 GiB of memory for each CPU.
func Stranded(cpuMillicores, memoryBytes int64) (cpu, memory int64) {
	cpu, memory = max(0, cpuMillicores), max(0, memoryBytes)
	used := usable(cpu, memory)
	return cpu - used*usualCPU/usualSizes, memory - used*(usualMemory/usualSizes)
}
