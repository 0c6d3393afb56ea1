package chaos

import (
	"fmt"
	"strconv"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/units"
)

func memoryPressure() Kind {
	return Kind{
		Name:        "memory-pressure",
		Help:        "Limits the instance to less memory than it uses. The kernel reclaims its page cache and throttles its allocations, but kills no process.",
		Family:      Memory,
		Symptom:     MeasuredSymptom,
		Needs:       "memory-pressure",
		Ending:      Guarded,
		MaxDuration: MaxDuration,
		Params: []Param{
			{
				Name:    "percent",
				Help:    "percentage of its current memory usage, including page cache, that the instance keeps, from 50 to 99",
				Default: "80",
				Example: "70",
			},
		},
		plan: planMemoryPressure,
	}
}

func planMemoryPressure(p *params) build {
	percent := p.integer("percent", 50, 99)
	return func(t Target, _ time.Duration) ([]change.Change, error) {
		c := t.Controls.Memory
		if c.Err != nil {
			return nil, fmt.Errorf("cannot apply memory pressure to instance %q: %w", t.Instance.ID, c.Err)
		}

		// Round to a multiple of every page size, so that the kernel reports exactly the written value.
		const page = 64 << 10
		high := c.Used / 100 * percent / page * page
		if high == 0 || c.Limit > 0 && high >= c.Limit {
			return nil, fmt.Errorf("instance %q uses %s of memory and is already limited to %s, so a limit of %d%% of its usage has no effect",
				t.Instance.ID, units.RoundedBytes(c.Used, 2), units.RoundedBytes(c.Limit, 2), percent)
		}

		c.File.New = strconv.FormatInt(high, 10)
		return []change.Change{{Class: change.File, File: &c.File}}, nil
	}
}
