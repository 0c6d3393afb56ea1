package probe

import (
	"path/filepath"
	"runtime"

	"github.com/cilium/ebpf"
	"golang.org/x/sys/unix"
)

// Capacity determines the sizes of the probe's maps.
type Capacity struct {
	// Instances is the number of typical servers that the maps hold. A node can have more or larger ones, as long
	// as the total fits.
	Instances int
	// CPUs is the number of CPUs of the machine.
	CPUs int
}

const (
	// MaxInstances is the number of servers that the probe can watch.
	MaxInstances = maxServers / 2
	// The range of CapacityFor, and the share of a memory limit that it uses.
	minDerived  = 4
	maxDerived  = 128
	mapsPercent = 35

	// Entries for each instance, including the reserves.
	instanceConnections = 640
	instancePrepared    = 2560
	// serverCodes is SERVER_CODES, and one more for all other codes.
	serverCodes = 65
	// minServers have room for their errors and transactions, because a node can have more instances than its size.
	// One more would double the buckets of the map of errors.
	minServers = 8192 / serverCodes
	// lruBatch is how many free entries of an LRU map each CPU can hold back (LOCAL_FREE_TARGET in
	// kernel/bpf/bpf_lru_list.c). Without room for them, the map evicts entries that are in use.
	lruBatch = 128

	// The memory of the maps when they are full. Some LRU maps are sized for either the instances or the CPUs.
	baseBytes        = 16_000_000
	instanceBytes    = 1_050_000
	cpuBytes         = 190_000
	lruInstanceBytes = 250_000
	lruCPUBytes      = 110_000
)

// CapacityFor returns the capacity for this machine, within a memory limit in bytes. A limit of 0 means none.
func CapacityFor(limit int64) Capacity {
	var info unix.Sysinfo_t
	_ = unix.Sysinfo(&info) // it fails only for a bad address
	// The agent's own cpuset can be much smaller than the machine.
	present, _ := filepath.Glob("/sys/devices/system/cpu/cpu[0-9]*")
	return deriveCapacity(max(len(present), runtime.NumCPU()), int64(info.Totalram)*int64(info.Unit), limit)
}

func deriveCapacity(cpus int, memory, limit int64) Capacity {
	const smallestServer = 256 << 20
	n := min(12+2*int64(cpus), memory/smallestServer, maxDerived)
	c := Capacity{Instances: max(minDerived, int(n)), CPUs: cpus}
	for limit > 0 && c.Instances > minDerived && c.Bytes() > limit/100*mapsPercent {
		c.Instances--
	}
	return c
}

// Bytes estimates the memory of the maps when they are full.
func (c Capacity) Bytes() int64 {
	n := int64(c.Instances)
	cpus := int64(c.CPUs)
	return baseBytes + n*instanceBytes + cpus*cpuBytes + max(n*lruInstanceBytes, cpus*lruCPUBytes)
}

// Connections returns how many connections the servers can have together, apart from their reserves.
func (c Capacity) Connections() int { return unreserved(c.Instances * instanceConnections) }

// Digests returns how many digests from FirstDigest on the servers can have together.
func (c Capacity) Digests() int { return 2400 + 96*c.Instances }

// entries returns the size of each map that is SIZED_AT_LOAD.
func (c Capacity) entries() map[string]int {
	n := c.Instances
	held := c.CPUs * lruBatch
	servers := max(minServers, 2*n)
	return map[string]int{
		"connections":  n * instanceConnections,
		"pids":         n * instanceConnections,
		"prepared":     n * instancePrepared,
		"long_texts":   min(16+2*n, 64+n),
		"woken":        max(4096, n*80),
		"templates":    256 + n*40,
		"digests":      c.Digests() + max(c.Digests()*2/5, MaxInstances*int(DigestBatch)), // and the reserved digests
		"errors":       servers * serverCodes,
		"transactions": servers * len(outcomeNames()),
		"tls_calls":    2048 + n*instanceConnections/4,

		"tls_sessions": max(n*instanceConnections, 2*held),
		"tls_streams":  n*instanceConnections + held,
		"tls_threads":  n*instanceConnections/2 + held,
		"sockets":      n*instanceConnections + held,
		"held_streams": 1024 + n*instanceConnections/4 + held,
		"spilled":      max(n*512, 2*held),
		"texts":        max(8192+n*512, 2*held),
		"requests":     4096 + n*32 + held,
		"cursors":      2048 + n*64 + held,
		"waits":        2048 + n*64 + held,
		"traces":       max(2048+n*32, held/4),
		"trails":       max(512+n*64, held/2),
		"batches":      512 + n*16 + held,
		"cut_names":    max(1024, held/4),
	}
}

func (c Capacity) resize(spec *ebpf.CollectionSpec) {
	for name, n := range c.entries() {
		if m := spec.Maps[name]; m != nil {
			m.MaxEntries = uint32(n)
		}
	}
}

// perfBuffer returns the size of each CPU's event buffer in system call mode.
func (c Capacity) perfBuffer() int {
	if c.CPUs > 64 {
		return 64 << 10
	}
	return 256 << 10
}
