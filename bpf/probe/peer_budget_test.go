package probe

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOneServerCannotUseTheBudgetForClients(t *testing.T) {
	const (
		period = 10 * time.Minute
		cost   = 40 * time.Millisecond
	)
	var node, server timeBudget
	var spent time.Duration

	for now := time.Hour; now < time.Hour+period; now += cost {
		require.True(t, node.allows(now, budgetWindow), "another server is locked out")
		if server.allows(now, budgetWindow) {
			chargeBoth(&node, &server, now, now+cost)
			spent += cost
		}
	}
	require.InDelta(t, (period+budgetWindow)/serverShare, spent, float64(2*cost))
}
