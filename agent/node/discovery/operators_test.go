package discovery

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestEveryServerInAPodIsNamedAfterIt(t *testing.T) {
	main := postgres(100, 1, groupOf(0), 27017)
	sidecar := postgres(200, 1, groupOf(1), 6379)
	main.exe = "/usr/bin/mongod"
	sidecar.exe = "/usr/bin/redis-server"
	for name, c := range map[string]struct {
		labels    map[string]string
		processes []fakeProcess
		want      map[string]string // name by container
	}{
		"unknown labels": {map[string]string{"app": "ledger-svc"}, []fakeProcess{main}, map[string]string{"db": "ledger-0"}},
		"a sidecar":      {named("mongodb"), []fakeProcess{main, sidecar}, map[string]string{"db": "ledger-0", "cache": "ledger-0/cache"}},
	} {
		t.Run(name, func(t *testing.T) {
			n := newFakeNode(t, "v2").add(c.processes...)
			names := map[string]string{}
			for _, in := range Merge(scanPods(t, n, podWith(c.labels, nil, "db", "cache")), instances(t, n)).Instances {
				require.Equal(t, "bank/ledger-0", in.Namespace+"/"+in.Pod)
				names[in.Container] = in.Name
			}
			require.Equal(t, c.want, names)
		})
	}
}

func TestAPoolerIsNotReportedAsUnresolved(t *testing.T) {
	labels := map[string]string{nameLabel: "postgresql", "cnpg.io/cluster": "orders", "cnpg.io/podRole": "pooler"}
	r := scanPods(t, newFakeNode(t, "v2"), podWith(labels, nil, "pgbouncer"))
	require.Empty(t, r.Instances)
	require.Empty(t, r.Unresolved)
}

func TestTheOperatorsContainerIsPreferred(t *testing.T) {
	n := newFakeNode(t, "v2").add(postgres(100, 1, groupOf(0), 5433), postgres(200, 1, groupOf(1), 5432))
	labels := map[string]string{nameLabel: "postgresql-ha", componentLabel: "postgresql"}
	require.Equal(t, "postgresql", only(t, scanPods(t, n, podWith(labels, nil, "restore", "postgresql"))).Container)
}

func TestTheDataOfOceanBaseIsWhereItsBlockFileIs(t *testing.T) {
	n := newFakeNode(t, "v2")
	p := postgres(100, 1, unit, 2881)
	n.write("data-file/sstable/block_file", "")
	p.exe = "/home/admin/oceanbase/bin/observer"
	p.files = []string{n.dir + "/data-file/sstable/block_file"}
	in := only(t, instances(t, n.add(p)))
	require.Equal(t, state.OceanBase, in.Engine)
	require.Equal(t, n.dir+"/data-file/sstable", in.DataDir)
}
