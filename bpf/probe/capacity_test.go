package probe

import (
	"math/bits"
	"testing"
	"time"

	"github.com/cilium/ebpf"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestDeriveCapacity(t *testing.T) {
	for name, tt := range map[string]struct {
		cpus          int
		memory, limit int64
		want          int
	}{
		"small node":    {2, 8 << 30, 320 << 20, 16},
		"little memory": {8, 2 << 30, 0, 8},
		"large node":    {96, 512 << 30, 320 << 20, 64},
		"many CPUs":     {256, 1 << 40, 320 << 20, 23},
		"shipped limit": {384, 2 << 40, 768 << 20, maxDerived},
		"no limit":      {256, 1 << 40, 0, maxDerived},
		"tiny limit":    {256, 1 << 40, 32 << 20, minDerived},
	} {
		require.Equal(t, Capacity{tt.want, tt.cpus}, deriveCapacity(tt.cpus, tt.memory, tt.limit), name)
	}
}

// mapBytes follows the allocations of kernel/bpf/hashtab.c and arraymap.c.
func mapBytes(m *ebpf.MapSpec, cpus int64) int64 {
	const (
		elementHeader = 48
		bucket        = 16
	)
	aligned := func(size uint32) int64 { return int64(size+7) &^ 7 }
	entries := int64(m.MaxEntries)
	value := aligned(m.ValueSize)
	element := elementHeader + aligned(m.KeySize) + value
	buckets := int64(bucket) << bits.Len32(m.MaxEntries-1)
	switch m.Type {
	case ebpf.Hash:
		return buckets + (entries+cpus)*element
	case ebpf.LRUHash:
		return buckets + entries*element
	case ebpf.PerCPUArray:
		return entries * value * cpus
	case ebpf.RingBuf:
		return entries
	}
	return entries * value
}

func TestTheEstimateCoversEveryMap(t *testing.T) {
	spec, err := loadQueryTLS() // it has all maps
	require.NoError(t, err)
	for _, cpus := range []int{2, 16, 64, 128, 256, 384} {
		for _, instances := range []int{minDerived, 16, 44, 100, maxDerived, 200} {
			c := Capacity{Instances: instances, CPUs: cpus}
			c.resize(spec)
			var allocated int64
			for _, m := range spec.Maps {
				allocated += mapBytes(m, int64(cpus))
			}
			require.GreaterOrEqual(t, c.Bytes(), allocated, "%+v", c)
			require.InEpsilon(t, allocated, c.Bytes(), 0.2, "%+v", c)
		}
	}
}

func TestEveryHashMapIsSized(t *testing.T) {
	const cpus = 256
	spec, err := loadQueryTLS() // it has all maps
	require.NoError(t, err)
	Capacity{Instances: 1, CPUs: cpus}.resize(spec)
	for name, m := range spec.Maps {
		if m.Type == ebpf.Hash || m.Type == ebpf.LRUHash {
			require.Greater(t, int(m.MaxEntries), 1, name)
		}
	}

	for _, name := range []string{"batches", "requests", "cursors", "waits", "texts", "spilled"} {
		require.Greater(t, int(spec.Maps[name].MaxEntries), cpus*lruBatch, name)
	}
}

func TestSweepChecksFewIdleConnections(t *testing.T) {
	const n = 40_000
	sw := sweeper{registry: &registry{}, began: [2]time.Duration{10, 20}}
	sw.tables[tableConnections].total = n
	checked := map[uint64]bool{}
	for ; sw.round <= n/checkRate; sw.round++ {
		before := len(checked)
		for key := range uint64(n) {
			if sw.isDue(key<<11, sw.checkOf(&queryCoreConnection{Started: 1})) {
				checked[key] = true
			}
		}
		require.Less(t, len(checked)-before, 2*checkRate)
	}

	require.Len(t, checked, n)
	for key := range uint64(10) {
		require.True(t, sw.isDue(key, sw.checkOf(&queryCoreConnection{Closing: 1, Family: unix.AF_INET})))
		require.True(t, sw.isDue(key, sw.checkOf(&queryCoreConnection{Started: 15})))
	}
}
