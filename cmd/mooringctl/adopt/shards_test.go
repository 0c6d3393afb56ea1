package adopt

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestOnePolicySelectsAllShards(t *testing.T) {
	const shardLabel = "planetscale.com/shard"
	tablet := func(keyspace, shard string) Pod {
		return pod(t, keyspace+shard+"-0", "planetscale.com/component=vttablet,planetscale.com/cluster=bank,"+
			"planetscale.com/keyspace="+keyspace+","+shardLabel+"="+shard)
	}
	pods := []Pod{tablet("cards", "x-80"), tablet("cards", "80-x"), tablet("loans", "x-x")}
	all := Propose(pods, nil, Options{})
	require.Len(t, all, 2)
	p := all[0].Policy
	require.Equal(t, []string{"bank-cards", shardLabel}, []string{p.Name, p.Spec.ShardLabel})
	require.True(t, selects(&p.Spec.Selector, tablet("cards", "x-40").Pod), "a shard that is added later")
	require.False(t, selects(&p.Spec.Selector, pods[2].Pod))
	require.Equal(t, p.Name, Propose(pods, []*v1alpha1.DatabasePolicy{p}, Options{})[0].Name, "a second run")
	require.Len(t, Propose(pods, nil, Options{PerShard: true}), 3)

	all = Propose(pods, []*v1alpha1.DatabasePolicy{existing("old", map[string]string{shardLabel: "x-80"})}, Options{})
	require.Equal(t, "bank-cards-80-x", all[0].Policy.Name)
	require.True(t, all[1].Covered)
}
