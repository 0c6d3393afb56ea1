package systemd

import (
	"context"
	"maps"
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestUpdateSetsOnlyWhatDiffers(t *testing.T) {
	const none = uint64(math.MaxUint64)
	v2 := unit{
		"CPUQuotaPerSecUSec": uint64(500_000), "MemoryMax": uint64(1 << 30), "MemoryLimit": none, "MemorySwapMax": none,
		"CPUWeight": none, "AllowedCPUs": []byte{3, 0, 0, 0}, "AllowedMemoryNodes": []byte{},
	}
	// systemd 219 has no properties of cgroup v2.
	v1 := unit{"CPUQuotaPerSecUSec": uint64(500_000), "MemoryLimit": uint64(1 << 30), "CPUShares": uint64(512)}
	for name, c := range map[string]struct {
		record  unit
		desired Resources
		want    []string
	}{
		"unchanged": {v2, Resources{CPUMillicores: 500, MemoryBytes: 1 << 30, CPUWeight: 100, CPUs: []int{0, 1}}, nil},
		"all of v2": {v2, Resources{MemoryBytes: 1 << 29, CPUWeight: 20, NoSwap: true, CPUs: []int{1, 8}, MemoryNodes: []int{1}}, []string{
			"CPUQuotaPerSecUSec=18446744073709551615", "MemoryMax=536870912", "CPUWeight=20", "MemorySwapMax=0",
			"AllowedCPUs=[2 1]", "AllowedMemoryNodes=[2]",
		}},
		"all of v1": {v1, Resources{CgroupV1: true, CPUMillicores: 1000, MemoryBytes: 1 << 31, CPUWeight: 1024}, []string{
			"CPUQuotaPerSecUSec=1000000", "MemoryLimit=2147483648", "CPUShares=1024",
		}},
		"MemoryMax on v1": {v2, Resources{CgroupV1: true, CPUMillicores: 500, MemoryBytes: 1 << 31}, []string{"MemoryMax=2147483648"}},
		"limit of a fault": {
			v1, Resources{CgroupV1: true, CPUMillicores: 100, MemoryBytes: 1 << 31, KeepHigher: true}, []string{"MemoryLimit=2147483648"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := &fake{units: map[string]unit{"pod.slice": maps.Clone(c.record), "unmanaged.slice": c.record}}
			f.units["pod.slice"]["ControlGroup"] = "/pod.slice"
			units := &Units{connect: func(context.Context) (manager, error) { return f, nil }}
			for name := range f.units {
				require.NoError(t, units.Update(name, func() (Resources, error) { return c.desired, nil }))
			}
			var want []string
			for _, property := range c.want {
				want = append(want, "set pod.slice "+property+" runtime=true")
			}
			require.Equal(t, want, f.calls)
		})
	}
}

func TestUnitsWithoutSystemd(t *testing.T) {
	units := NewUnits(t.TempDir())
	require.False(t, units.Booted())
	_, err := units.Version()
	require.ErrorIs(t, err, ErrUnreachable)
}
