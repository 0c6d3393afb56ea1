package numa

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestStrandedCapacityFitsNoUsualSize(t *testing.T) {
	for _, c := range []struct {
		name                        string
		cpu, memory                 int64
		strandedCPU, strandedMemory int64
	}{
		{"a whole node", 32000, 128 * gib, 0, 0},
		{"nothing", 0, 0, 0, 0},
		{"too much given away", -1000, -gib, 0, 0},
		{"CPUs without memory", 8000, 0, 8000, 0},
		{"memory without CPUs", 1000, 64 * gib, 1000, 64 * gib},
		// Instances of 2 and of 4 CPUs use all 12, one of 8 leaves 4, none of 16 has room.
		{"room for all but the largest", 12000, 48 * gib, 4000, 16 * gib},
	} {
		cpu, memory := Stranded(c.cpu, c.memory)
		require.Equal(t, []int64{c.strandedCPU, c.strandedMemory}, []int64{cpu, memory}, c.name)
	}
}

func TestUsableNeverGrowsWhenSomethingIsTaken(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		cpu := rapid.Int64().Draw(t, "cpu")
		memory := rapid.Int64().Draw(t, "memory")
		less := rapid.Int64Range(0, 1<<40).Draw(t, "taken")
		require.GreaterOrEqual(t, usable(cpu, memory), usable(subtract(cpu, less), memory))
		require.GreaterOrEqual(t, usable(cpu, memory), usable(cpu, subtract(memory, less)))
		strandedCPU, strandedMemory := Stranded(cpu, memory)
		require.True(t, 0 <= strandedCPU && strandedCPU <= max(0, cpu), "stranded CPU")
		require.True(t, 0 <= strandedMemory && strandedMemory <= max(0, memory), "stranded memory")
	})
}
