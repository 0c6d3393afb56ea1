//go:build kernel && release

package canary

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// failOverOnce runs one failover at a time, although the pairs make their tests parallel.
func failOverOnce(
	t *testing.T, name string, lag time.Duration, start func(*testing.T) *pair,
) (canary *v1alpha1.LostCommits, witness int64) {
	require.True(t, t.Run(fmt.Sprint(lag), func(t *testing.T) {
		t.Run(name, func(t *testing.T) {
			p := start(t)
			p.experiment.Spec.Canary.RecoveryTimeout = new(crdtypes.Duration("2s"))
			canary, witness = p.measureLoss(lag, p.crash)
		})
	}))
	return canary, witness
}

func TestLossInTwentyFailovers(t *testing.T) {
	engines := []struct {
		name  string
		start func(*testing.T) *pair
	}{
		{"postgresql", func(t *testing.T) *pair { return postgresPair(t, 2) }},
		{"mariadb", mariaDBPair},
		{"redis", func(t *testing.T) *pair {
			p := redisPair(t)
			return p.replicateRedis("127.0.0.1", p.link.port)
		}},
	}
	const rounds = 20
	seen := 0
	for i := range rounds {
		e := engines[i%len(engines)]
		lag := time.Duration(5+45*i/(rounds-1)) * time.Millisecond
		canary, witness := failOverOnce(t, e.name, lag, e.start)
		require.Equal(t, v1alpha1.ReplicationAsynchronous, canary.Replication)
		if witness > 0 && canary.Count > 0 {
			seen++
		}
	}
	t.Logf("both clients lost commits in %d of %d failovers", seen, rounds)
	require.GreaterOrEqual(t, seen, 18)

	for _, lag := range []time.Duration{5 * time.Millisecond, 50 * time.Millisecond} {
		canary, _ := failOverOnce(t, "synchronous", lag, func(t *testing.T) *pair { return postgresPair(t, 2).makeSynchronous() })
		require.Equal(t, v1alpha1.ReplicationSynchronous, canary.Replication)
	}
}
