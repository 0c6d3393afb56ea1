package operators

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestPodsOfOperators(t *testing.T) {
	const (
		statefulSet = "apps/v1 StatefulSet"
		tikv        = name + "=tidb-cluster," + component + "=tikv"
		kubeBlocks  = managedBy + "=kubeblocks,workloads.kubeblocks.io/instance=x,apps.kubeblocks.io/component-name="
		instanceSet = "workloads.kubeblocks.io/v1 InstanceSet"
	)
	for _, c := range []struct {
		labels, owner string
		operator      string
		engine        state.Engine
		effect        ResizeEffect
	}{
		{"cnpg.io/cluster=x,cnpg.io/podRole=instance", "postgresql.cnpg.io/v1 Cluster", "CloudNativePG", state.PostgreSQL, ResizeIgnored},
		{name + "=postgresql,cnpg.io/podRole=pooler", "apps/v1 ReplicaSet", "", "", ResizeIgnored},
		{name + "=postgresql-ha," + component + "=postgresql", statefulSet, "Bitnami postgresql-ha chart", state.PostgreSQL, ResizeIgnored},
		{name + "=postgresql-ha," + component + "=pgpool", statefulSet, "", "", ResizeIgnored},
		{name + "=mysql," + partOf + "=percona-server", statefulSet, "Percona Operator for MySQL", state.MySQL, ResizeIgnored},
		{kubeBlocks + "mysql", instanceSet, "KubeBlocks", state.MySQL, ResizeRestarts},
		{kubeBlocks + "s-1,apps.kubeblocks.io/sharding-name=s", instanceSet, "KubeBlocks (sharding)", "", ResizeRestarts},
		{kubeBlocks + "pg," + name + "=postgresql", instanceSet, "KubeBlocks", state.PostgreSQL, ResizeRestarts},
		{"", "workloads.kubeblocks.io/v1 Instance", "KubeBlocks", "", ResizeRestarts},
		{"ref-obcluster=x,ref-observer=y", "oceanbase.oceanbase.com/v1alpha1 OBServer", "ob-operator", state.OceanBase, ResizeRestarts},
		{tikv, statefulSet, "TiDB Operator v1", state.TiKV, ResizeIgnored},
		{tikv + ",pingcap.com/cluster=x", "core.pingcap.com/v1alpha1 TiKV", "TiDB Operator v2", state.TiKV, ResizeStalls},
		{"planetscale.com/component=vttablet", "planetscale.com/v2 VitessShard", "Vitess Operator", state.MySQL, ResizeRestartsLater},
		{name + "=redis", "example.com/v1 StatefulSet", "Other charts", state.Redis, ResizeUnknown},
		{"", "v1 Node", "", "", ResizeIgnored},
	} {
		t.Run(c.labels+" "+c.owner, func(t *testing.T) {
			set, err := labels.ConvertSelectorToLabelsMap(c.labels)
			require.NoError(t, err)
			version, kind, _ := strings.Cut(c.owner, " ")
			pod := &metav1.ObjectMeta{Labels: set, OwnerReferences: []metav1.OwnerReference{{APIVersion: version, Kind: kind}}}
			require.Equal(t, c.operator, Of(pod).Name)
			_, engine := ByLabels(set)
			require.Equal(t, c.engine, engine)
			effect, _, owner := OnResize(pod)
			require.Equal(t, c.effect, effect)
			require.True(t, effect == ResizeIgnored || owner.Kind == kind)
		})
	}
}

func TestPerconaMongoDBMembersFormOneReplicaSet(t *testing.T) {
	for member, votes := range map[string]bool{"mongod": true, "arbiter": true, "hidden": true, "nonVoting": false} {
		set := Labels{name: "percona-server-mongodb", instance: "orders", "app.kubernetes.io/replset": "rs0", component: member}
		op, engine := ByLabels(set)
		require.Equal(t, state.MongoDB, engine, member)
		require.Equal(t, "orders/rs0", op.Cluster(set), member)
		require.Equal(t, votes, !op.NonVoters.Match(set), member)
	}
}

func TestEveryRowIsReachableAndComplete(t *testing.T) {
	for _, op := range All() {
		for _, s := range op.Servers {
			found, engine := ByLabels(s.Labels)
			require.Equal(t, op.Name, found.Name, "an earlier row hides %v", s.Labels)
			require.Equal(t, s.Engine, engine)
		}
		require.True(t, op.OnResize == ResizeIgnored || op.ResizeThrough != "", op.Name)
		require.Equal(t, strings.Contains(op.Name, "chart"), op.ResizeThrough == "" && op.Template == Template{},
			"%s: only the StatefulSet of a chart can be patched directly", op.Name)
		require.True(t, op.OnResize == ResizeIgnored || len(op.Owners) > 0, "%s: OnResize goes by owners", op.Name)
	}
}

func TestRoleFollowsOnlyTheOperatorsRoleLabel(t *testing.T) {
	for text, want := range map[string]string{
		"mysql.oracle.com/cluster=x,component=mysqld,mysql.oracle.com/cluster-role=PRIMARY": "primary",
		name + "=mysql," + partOf + "=percona-server,mysql.percona.com/primary=true":        "primary",
		"redis_setup_type=cluster,role=leader,redis-role=slave":                             "replica",
		"redis_setup_type=cluster,role=leader":                                              "",
		name + "=redis,role=master":                                                         "",
	} {
		set, err := labels.ConvertSelectorToLabelsMap(text)
		require.NoError(t, err)
		op, _ := ByLabels(set)
		require.Equal(t, want, op.Role(set), text)
	}
}
