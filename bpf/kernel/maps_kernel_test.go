//go:build kernel

package kernel

import (
	"testing"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/rlimit"
	"github.com/stretchr/testify/require"
)

// TestEachEntryOfAMap deletes every other one while it reads, as sweeps do.
func TestEachEntryOfAMap(t *testing.T) {
	require.NoError(t, rlimit.RemoveMemlock())
	const entries = 3*BatchSize + 1
	for name, read := range map[string]func(*ebpf.Map, func(uint32, *uint64)) error{
		"batched": Each[uint32, uint64], "one by one": eachByKey[uint32, uint64],
	} {
		t.Run(name, func(t *testing.T) {
			m, err := ebpf.NewMap(&ebpf.MapSpec{Type: ebpf.Hash, KeySize: 4, ValueSize: 8, MaxEntries: 2 * entries})
			require.NoError(t, err)
			defer m.Close()
			want := map[uint32]uint64{}
			for k := range uint32(entries) {
				want[k] = uint64(k) + 7
				require.NoError(t, m.Put(k, want[k]))
			}

			got := map[uint32]uint64{}
			require.NoError(t, read(m, func(k uint32, v *uint64) {
				require.NotContains(t, got, k)
				got[k] = *v
				if k%2 == 0 {
					require.NoError(t, m.Delete(k))
				}
			}))
			require.Equal(t, want, got)
			left, err := Contents[uint32, uint64](m)
			require.NoError(t, err)
			require.Len(t, left, entries/2)
		})
	}
}
