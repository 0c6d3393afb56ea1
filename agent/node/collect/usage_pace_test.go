package collect

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestUsageIsReadWhenItCanHaveChanged(t *testing.T) {
	for name, c := range map[string]struct {
		resources         state.Resources
		statements        state.Statements
		age, lastRunDelay time.Duration
		lastSegments      int64
		threads, counters bool
	}{
		"idle":            {resources: state.Resources{CPUUsage: littleWork / 2}},
		"one statement":   {statements: state.Statements{Traffic: state.Traffic{Requests: 1}}, counters: true},
		"replication":     {statements: state.Statements{Traffic: state.Traffic{StreamOutBytes: 1}}, counters: true},
		"more memory":     {resources: state.Resources{MemoryUsageBytes: 4096}, counters: true},
		"busy":            {resources: state.Resources{CPUUsage: littleWork}, threads: true, counters: true},
		"starved":         {statements: state.Statements{Load: state.TimeSplit{Queued: littleWork}}, threads: true, counters: true},
		"starved before":  {lastRunDelay: littleWork, threads: true, counters: true},
		"health checks":   {lastSegments: fewSegments},
		"refused clients": {lastSegments: 100, counters: true},
		"old":             {age: maxUsageAge, threads: true, counters: true},
	} {
		var p usagePace
		start := time.Now()
		p.due(usageMark{at: start})
		p.observe(&state.Usage{Network: &state.NetworkUsage{}}, &state.Usage{
			Tasks: state.TaskUsage{RunDelay: c.lastRunDelay}, Network: &state.NetworkUsage{SentSegments: c.lastSegments},
		})
		threads, counters := p.due(markOf(&state.InstanceStatus{Resources: c.resources}, &c.statements, start.Add(c.age)))
		assert.Equal(t, []bool{c.threads, c.counters}, []bool{threads, counters}, name)
	}
}
