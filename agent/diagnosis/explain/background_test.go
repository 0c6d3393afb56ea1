package explain

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

func TestThrottledBurstsOnAnIdleServerAreANotice(t *testing.T) {
	const (
		used      = 300 * time.Millisecond
		throttled = 900 * time.Millisecond
	)
	for name, c := range map[string]struct {
		change func(*trend.Summary)
		want   Severity
	}{
		"no statements":               {func(*trend.Summary) {}, Notice},
		"health checks":               {spending(orders, 10, state.TimeSplit{CPU: 10 * time.Millisecond}), Notice},
		"the bursts are statements":   {spending(orders, 3, state.TimeSplit{CPU: used, RunQueue: throttled}), Critical},
		"statements are not measured": {func(p *trend.Summary) { p.Statements = false }, Critical},
		"work without a pause":        {func(p *trend.Summary) { p.Waits[trend.Throttled].Total = step - used }, Critical},
	} {
		t.Run(name, func(t *testing.T) {
			h := history(6, func(p *trend.Summary) {
				p.Total = trend.Counts{}
				p.Digests = nil
				p.Gauges = trend.Gauges{}
				p.P99 = 0
				p.CPU.Total = used
				p.Waits[trend.Throttled].Total = throttled
				c.change(p)
			})
			h.Points = h.Points[len(h.Points)-6:]
			found := page(h).Findings
			require.NotEmpty(t, found)
			require.Equal(t, KindThrottled, found[0].Kind)
			require.Equal(t, c.want, found[0].Severity, found[0].Title)
		})
	}
}
