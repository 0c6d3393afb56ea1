package state

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestUnusedGrowth(t *testing.T) {
	for _, c := range []struct {
		engine              Engine
		usable, cpu, memory int64
		want                string
	}{
		{TiDB, 1000, 2000, 0, "1000m until it restarts.*no effect.*max-procs"},
		{TiDB, 2000, 2000, 2 << 30, "^$"},
		{TiDB, 0, 2000, 0, "unknown"},
		{TiDB, 0, 500, 0, "^$"},
		{TiKV, 0, 2000, 2 << 30, "thread pools.*memory-usage-limit.*not tested"},
		{OceanBase, 0, 0, 2 << 30, "MEMORY_SIZE.*not tested"},
		{PostgreSQL, 0, 2000, 2 << 30, "^$"},
	} {
		has := Resources{CPUMillicores: 1000, UsableMillicores: c.usable, MemoryLimitBytes: 1 << 30}
		require.Regexp(t, c.want, strings.Join(c.engine.Sizing().Unused(has, c.cpu, c.memory), "; "), "%+v", c)
	}
}

func TestSaturatedServerWaitsForCPU(t *testing.T) {
	v := Interval{Length: time.Second, HasCgroup: true, CPU: time.Second, Time: TimeSplit{Unattributed: 4 * time.Second}}
	v.UsableMillicores = 1000
	require.Equal(t, TimeSplit{CPU: time.Second, RunQueue: 3 * time.Second}, v.Waits())
	v.UsableMillicores = 2000
	require.Equal(t, TimeSplit{CPU: time.Second, Unattributed: 3 * time.Second}, v.Waits())
}
