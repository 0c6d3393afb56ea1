package report

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestAnotherShardDoesNotHideAnOutage(t *testing.T) {
	frozen := went(100, 0, 60, 0, -900, Primary, 2, Silent)
	steady := went(100, 0, 0, 0, -900, Primary)
	recovery := func(target Memory, own, other string) Cluster {
		e := experiment()
		e.Status.Targets = e.Status.Targets[:1]
		e.Status.Targets[0].Shard = own
		r := New(e, noon, nil, func(*v1alpha1.ChaosTargetStatus) Memory { return target },
			Bystander{Pod: "heir", Cluster: "orders", Shard: own, Memory: went(0, 0, 0, 0, -900, Replica, 16, Primary)},
			Bystander{Pod: "other", Cluster: "orders", Shard: other, Memory: steady})
		require.Len(t, r.Clusters, 1)
		return r.Clusters[0]
	}
	c := recovery(frozen, "a", "b")
	require.Equal(t, "orders (shard a)", c.Title())
	require.Equal(t, []*float64{new(16.0), new(0.2)}, []*float64{c.RecoveryTime.Seconds, c.DataLoss.Seconds})

	for _, c := range []Cluster{
		recovery(frozen, "", ""), recovery(frozen, "a", ""), recovery(frozen, "a", "a"), recovery(Memory{}, "", "b"),
	} {
		require.Nil(t, c.RecoveryTime.Seconds)
		require.Nil(t, c.DataLoss.Seconds)
		require.Contains(t, c.RecoveryTime.Text, "shardLabel")
	}

	frozen.InGroup = true
	require.Equal(t, new(0.0), recovery(frozen, "a", "a").RecoveryTime.Seconds, "Galera has other primaries")
}
