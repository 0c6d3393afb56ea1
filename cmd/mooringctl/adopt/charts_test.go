package adopt

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRolesOfReplicationCharts(t *testing.T) {
	for release, hasRoles := range map[string]bool{
		"postgresql primary read read":  true,
		"mysql primary secondary":       true,
		"mariadb primary":               true,
		"redis master replica replica":  true,
		"valkey primary replica":        true,
		"redis node node node":          false,
		"redis master replica sentinel": false,
		"redis master master replica":   false,
		"mongodb primary secondary":     false,
	} {
		words := strings.Fields(release)
		var pods []Pod
		for i, component := range words[1:] {
			pods = append(pods, pod(t, fmt.Sprint("db-", i), "@instance=db,@name="+words[0]+",@component="+component))
		}

		role := Propose(pods, nil, Options{})[0].Policy.Spec.Role
		require.Equal(t, hasRoles, role != nil, release)
		if hasRoles {
			require.Equal(t, componentLabel, role.Label)
			require.Contains(t, role.PrimaryValues, words[1])
			require.Subset(t, role.ReplicaValues, words[2:])
		}
	}
}

func TestShardedMongoDBGetsOnePolicyForItsShards(t *testing.T) {
	const chart = "@name=mongodb-sharded,@instance=db,@component="
	pods := []Pod{
		pod(t, "shard0-0", chart+"shardsvr,shard=0"), pod(t, "arbiter0-0", chart+"shardsvr-arbiter,shard=0"),
		pod(t, "shard1-0", chart+"shardsvr,shard=1"), pod(t, "config-0", chart+"configsvr"),
	}
	selected := map[string][]string{}
	for _, p := range Propose(pods, nil, Options{}) {
		for _, pod := range pods {
			if selects(&p.Policy.Spec.Selector, pod.Pod) {
				selected[p.Name] = append(selected[p.Name], pod.Name)
			}
		}
	}

	require.Equal(t, map[string][]string{
		"db": {"shard0-0", "arbiter0-0", "shard1-0"}, "db-configsvr": {"config-0"},
	}, selected)
}
