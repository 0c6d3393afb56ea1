//go:build kernel

package runqueue

import (
	"fmt"
	"testing"
	"time"

	"github.com/cilium/ebpf"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestRunQueueSampler(t *testing.T) { testSampler(t, "cpu.max") }

// BenchmarkSampler reports the program's run time with eight watched threads in the queue. It omits the interrupt.
func BenchmarkSampler(b *testing.B) {
	s := open(b)
	groups := map[uint64]bool{}
	for i := range 8 {
		id, _ := spin(b, fmt.Sprint("db", i), 0)
		groups[id] = true
	}

	timing, err := ebpf.EnableStats(unix.BPF_STATS_RUN_TIME)
	require.NoError(b, err)
	defer timing.Close()
	require.NoError(b, s.Watch(groups, []int{0}))
	for b.Loop() {
		time.Sleep(time.Second)
	}

	stats, err := s.objects.OnCpuTimer.Stats()
	require.NoError(b, err)
	b.ReportMetric(100*float64(stats.Runtime)/float64(stats.RunCount)/float64(period), "%CPU")
}
