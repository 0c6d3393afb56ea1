package explain

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

func TestOnlyARestartAfterADemotionIsANotice(t *testing.T) {
	for demoted, want := range map[time.Duration]Severity{-time.Second: Notice, 0: Warning, time.Second: Warning, -time.Hour: Warning} {
		p := page(history(1, func(p *trend.Summary) {
			restart := p.Start.Add(5 * time.Second)
			p.Restarts = 1
			p.Changes = []state.Change{
				{Time: restart.Add(demoted), Kind: state.ChangeRole, Detail: "from primary to replica"},
				{Time: restart, Kind: state.ChangeRestart},
			}
		}))
		require.Equal(t, want, p.Findings[0].Severity, demoted)
	}
}
