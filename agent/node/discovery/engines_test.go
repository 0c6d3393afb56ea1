package discovery

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Those that share an executable are what they are declared to be, and without
// a declaration what the executable means.
func TestDeclarationDistinguishesDerivedEngines(t *testing.T) {
	tests := []struct {
		executable string
		undeclared state.Engine
		declared   []state.Engine
		refused    []state.Engine
	}{
		{"/usr/sbin/mysqld", state.MySQL,
			[]state.Engine{state.MySQL, state.MariaDB, state.Percona, state.GoldenDB, state.TDSQL},
			[]state.Engine{state.TiDB, state.OceanBase, state.PostgreSQL}},
		{"/data/tdengine/bin/postgres", state.PostgreSQL,
			[]state.Engine{state.PostgreSQL, state.TDSQLPG}, []state.Engine{state.OpenGauss, state.KingbaseES}},
		{"/usr/bin/redis-server", state.Redis,
			[]state.Engine{state.Redis, state.Valkey}, []state.Engine{state.MongoDB}},
		{"/usr/bin/valkey-server", state.Valkey, []state.Engine{state.Valkey}, []state.Engine{state.Redis}},
		{"/opt/gaussdb/bin/gaussdb", state.OpenGauss, []state.Engine{state.OpenGauss}, []state.Engine{state.PostgreSQL}},
		{"/opt/Kingbase/ES/V8/Server/bin/kingbase", state.KingbaseES, []state.Engine{state.KingbaseES}, []state.Engine{state.PostgreSQL}},
		{"/home/admin/oceanbase/bin/observer", state.OceanBase, []state.Engine{state.OceanBase}, []state.Engine{state.MySQL}},
		{"/usr/bin/mongod", state.MongoDB, []state.Engine{state.MongoDB}, []state.Engine{state.FerretDB}},
	}
	for _, tt := range tests {
		t.Run(tt.executable, func(t *testing.T) {
			p := postgres(100, 1, groupOf(0), 5000)
			p.exe = tt.executable
			require.Equal(t, tt.undeclared, only(t, instances(t, newFakeNode(t, "v2").add(p))).Engine)
			for _, engine := range tt.declared {
				pod := podWith(nil, map[string]string{engineAnnotation: string(engine)}, "db")
				require.Equal(t, engine, only(t, scanPods(t, newFakeNode(t, "v2").add(p), pod)).Engine)

				k, _ := start(t, newFakeNode(t, "v2").add(p).options(), podWith(nil, nil, "db"))
				k.Declare([]state.Declared{ledger(func(d *state.Declared) { d.Engine = engine })})
				require.Equal(t, engine, only(t, find(t, k)).Engine)
			}
			for _, engine := range tt.refused {
				r := scanPods(t, newFakeNode(t, "v2").add(p), podWith(nil, map[string]string{engineAnnotation: string(engine)}, "db"))
				require.Empty(t, r.Instances)
				require.Contains(t, r.Unresolved[0], "no "+string(engine)+" server is listening in any container")
			}
		})
	}
}
