//go:build kernel

package activeprobe

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

func TestGaleraNodeThatLeavesItsClusterHasNoRole(t *testing.T) {
	s, err := dbserver.StartMariaDB(t.Context(), dbserver.Options{
		Root: tree(), Dir: dir(t, "galera"), Address: "127.0.0.1", Port: int(dbserver.Port(t)),
		Args: []string{
			"--wsrep-on=ON", "--wsrep-provider=/usr/lib/galera/libgalera_smm.so", "--wsrep-cluster-address=gcomm://",
			"--wsrep-node-address=127.0.0.1", "--binlog-format=ROW",
			fmt.Sprintf("--wsrep-provider-options=gcache.size=4M;gmcast.listen_addr=tcp://127.0.0.1:%d", dbserver.Port(t)),
		},
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	query(t, s, "FLUSH PRIVILEGES; CREATE USER root@127.0.0.1; GRANT ALL ON *.* TO root@127.0.0.1; "+
		"CREATE USER mooring@localhost IDENTIFIED BY 'secret'; GRANT REPLICA MONITOR ON *.* TO mooring@localhost")
	spec := replicated()
	spec.Write = state.WriteOff
	p := begin(t, &own{user: "mooring", password: "secret"}, target("g", state.MariaDB, s, spec))
	a := becomes(t, p, "g", is(state.RolePrimary))
	require.True(t, a.MultiPrimary)
	require.Nil(t, a.Replicating)

	query(t, s, "SET GLOBAL wsrep_cluster_address=''")
	a = becomes(t, p, "g", func(a *state.Active) bool { return a.Replicating != nil })
	require.False(t, *a.Replicating)
	require.True(t, a.MultiPrimary)
	require.Empty(t, a.Role)
	require.Contains(t, a.Note, "not in the primary component")
}
