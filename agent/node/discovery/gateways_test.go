package discovery

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func listener(pid, parent int, group, exe string, ports ...uint16) fakeProcess {
	p := child(pid, parent, group, "/usr/bin/"+exe)
	p.tcp = map[uint64]uint16{}
	for _, port := range ports {
		p.tcp[uint64(pid)<<16|uint64(port)] = port
	}
	return p
}

func TestGatewayDoesNotChangeItsDatabase(t *testing.T) {
	for name, c := range map[string]struct {
		db, gateway string
		labels      map[string]string
	}{
		"sidecar":                     {groupOf(0), groupOf(1), named("postgresql")},
		"sidecar in an unlabeled pod": {groupOf(0), groupOf(1), nil},
		"same container":              {groupOf(0), groupOf(0), named("postgresql")},
		"same service":                {unit, unit, nil},
	} {
		t.Run(name, func(t *testing.T) {
			scan := func(exe string) []state.Instance {
				n := newFakeNode(t, "v2").add(postgres(100, 1, c.db, 5432), listener(90, 1, c.gateway, exe, 6432))
				return Merge(scanPods(t, n, podWith(c.labels, nil, "postgres", "pooler")), instances(t, n)).Instances
			}
			want := scan("unknown")[0]
			all := scan("pgbouncer")
			require.Len(t, all, 2)
			i := slices.IndexFunc(all, func(in state.Instance) bool { return in.MonitoredOnly() })
			gateway := all[i]
			db := all[1-i]
			require.Equal(t, []any{want.ID, want.Name, want.PIDs, want.Cgroup.Shared == ""},
				[]any{db.ID, db.Name, db.PIDs, db.Cgroup.Shared == ""})
			require.Equal(t, c.gateway+":pgbouncer:6432", gateway.ID)
			require.Equal(t, db.Name+"/pgbouncer", gateway.Name)
			require.Equal(t, []int{90}, gateway.PIDs)
			require.Equal(t, c.db == c.gateway, gateway.Cgroup.Shared != "")
			require.Empty(t, gateway.PodUID+gateway.DataDir)
		})
	}
}

func TestProxySQLBelowItsSupervisor(t *testing.T) {
	n := newFakeNode(t, "v2").add(listener(90, 1, unit, "proxysql"), listener(91, 90, unit, "proxysql", 6032, 6033))
	in := only(t, instances(t, n))
	require.Equal(t, 91, in.MainPID)
	require.Empty(t, in.Cgroup.Shared)
}

func TestClientPorts(t *testing.T) {
	for _, c := range []struct {
		args         []string
		others, want []uint16
	}{
		{[]string{"tidb-server"}, []uint16{3999}, []uint16{4000}},
		{[]string{"tidb-server", "--config=a"}, []uint16{10080}, []uint16{4001}},
		{[]string{"tidb-server", "-P=4001", "--status=4000"}, []uint16{4000}, []uint16{4001}},
		{[]string{"observer", "-P", "3881", "-p", "3882"}, []uint16{3881}, []uint16{3882}},
		{[]string{"obproxy", "-p3306"}, []uint16{3000, 2885}, []uint16{3306}},
		{[]string{"mariadbd"}, []uint16{4567}, []uint16{5000}},
		{[]string{"pgpool"}, []uint16{9898}, []uint16{9999}},
		{[]string{"proxysql"}, []uint16{6032, 6070}, []uint16{6033}},
		{[]string{"mysqlrouter"}, []uint16{6448, 6449, 8443}, []uint16{6446, 6447}},
		{[]string{"vtgate", "--port", "80", "--mysql-server-port", "15306"}, []uint16{80, 15991}, []uint16{15306}},
		{[]string{"vtgate", "--mysql_server_port=3307"}, []uint16{81}, []uint16{3307}},
		{[]string{"mongos"}, nil, []uint16{27017}},
	} {
		p := listener(90, 1, unit, c.args[0], slices.Concat(c.others, c.want)...)
		p.args = c.args
		in := only(t, instances(t, newFakeNode(t, "v2").add(p)))
		require.Equal(t, c.want, in.ClientPorts(), c.args)
	}
}

func declaredProxy(executable string, port uint16) state.Declared {
	return ledger(func(d *state.Declared) {
		d.Engine = state.MySQLGateway
		d.Gateway = state.GatewayProcess{Executable: executable, Port: port}
	})
}

func TestDeclaredGateway(t *testing.T) {
	proxy := listener(91, 90, groupOf(0), "dbproxy", 80, 8880)
	for name, other := range map[string]fakeProcess{
		"with a supervisor":          listener(90, 1, groupOf(0), "dbproxy"),
		"with a worker":              listener(92, 91, groupOf(0), "dbproxy", 8880),
		"with a tool on other ports": listener(92, 1, groupOf(1), "dbproxy", 81),
		"with a namesake elsewhere":  listener(92, 1, unit, "dbproxy", 8880),
	} {
		t.Run(name, func(t *testing.T) {
			k, _ := start(t, newFakeNode(t, "v2").add(proxy, other).options(), podWith(nil, nil, "proxy", "tool"))
			scan := func() Result {
				declared := find(t, k)
				alone, err := k.Standalone().Instances(t.Context())
				require.NoError(t, err)
				return Merge(declared, alone)
			}
			require.Empty(t, scan().Instances)

			texts := []state.GatewayTexts{{Namespace: "other", Pod: "ledger-0"}, {Namespace: "bank", Pod: "ledger-0"}}
			k.LimitGatewayTexts(texts)
			k.Declare([]state.Declared{declaredProxy("dbproxy", 8880)})
			in := only(t, scan())
			require.Equal(t, []any{state.MySQLGateway, 91, []uint16{8880}}, []any{in.Engine, in.MainPID, in.ClientPorts()})
			require.Equal(t, &texts[1], in.GatewayTexts)
			require.Empty(t, in.Cgroup.Shared)

			k.Declare(nil)
			require.Empty(t, scan().Instances)
		})
	}
}

func TestMisdeclaredGateway(t *testing.T) {
	n := newFakeNode(t, "v2").add(listener(91, 1, groupOf(0), "dbproxy", 8880), listener(92, 1, unit, "mysqld", 8880))
	k, _ := start(t, n.options(), podWith(nil, nil, "proxy"))
	for want, d := range map[string]state.Declared{
		"runs dbproxy on ports [8880], not on gateway.port 3306": declaredProxy("dbproxy", 3306),
		`matches gateway.executable "mysqld"`:                    declaredProxy("mysqld", 8880),
	} {
		k.Declare([]state.Declared{d})
		require.Contains(t, find(t, k).Unresolved[0], want)
		alone, err := k.Standalone().Instances(t.Context())
		require.NoError(t, err)
		require.Equal(t, state.MySQL, only(t, alone).Engine, "a declaration has no effect outside its pod")
	}
}
