package explain

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

func TestSaturationNamesTheServersCeiling(t *testing.T) {
	for usable, saturated := range map[int64]bool{0: false, 2000: true, 4000: false} {
		h := calm(4, spending(orders, 9000, state.TimeSplit{Unattributed: 10 * step}), func(p *trend.Summary) {
			p.CPU.Total = step * 17 / 10
			p.Limits.UsableMillicores = usable
		})
		h.Engine = string(state.TiDB)
		all := warnings(h)
		require.NotEmpty(t, all)
		require.Equal(t, saturated, strings.Contains(all[0].Next, "max-procs"), "%d: %+v", usable, all)
	}
}
