package isolation

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

func TestClientsOfADatabase(t *testing.T) {
	f := onFakeNode(t, t.TempDir())
	pid := 9000
	link := func(pid int, name, target string) {
		name = filepath.Join(f.host.ProcRoot(), fmt.Sprint(pid), name)
		require.NoError(t, os.RemoveAll(name))
		require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o755))
		require.NoError(t, os.Symlink(target, name))
	}
	pod := func(name, netns string, connections ...string) int {
		pid++
		f.addPod(name, "/kubepods/pod"+name)
		f.write("/kubepods/pod"+name+"/main", "cgroup.procs", fmt.Sprint(pid))
		link(pid, "ns/net", netns)
		table := ""
		for _, c := range connections {
			table += "0: " + c + " 01 0:0 0:0 0 0 0 77\n"
		}
		fakenode.Write(t, fmt.Sprint(f.host.ProcRoot(), "/", pid, "/net/tcp"), table)
		return pid
	}
	const (
		db       = "0100000A:1538 "
		pooler   = "0200000A:1920 "
		service  = " 0100600A:0050"
		loopback = "0100007F:1538 0100007F:9000"
	)
	link(1, "ns/net", "host")
	f.db.Engine = "postgresql"
	f.db.Ports = []uint16{5432}
	f.db.MainPID = pod("db", "db", db+"0200000A:9000", db+"0000000000000000FFFF00000300000A:9000", db+"0900000A:9000",
		"0100000A:23E3 0500000A:9000", loopback)
	gateway := pod("pooler", "pooler", "0200000A:9000"+service, pooler+"0400000A:9000")
	f.snap.Instances = append(f.snap.Instances, state.InstanceStatus{
		Instance: state.Instance{PodUID: "pooler", Engine: "pgbouncer", MainPID: gateway, Ports: []uint16{6432}},
	})
	pod("reconnecting", "a", "0300000A:9001"+service)
	pod("pooled", "b", "0400000A:9000"+service)
	pod("scraper", "c", "0500000A:9000 0100000A:23E3", loopback)
	link(pod("host-client", "host", "0900000A:9000 "+db), "fd/3", "socket:[77]")
	pod("host-job", "host", "0900000A:9000 "+db)
	pod("remote-pooler", "d", "0600000A:9000 0200600A:1920")
	pod("pooler-service", "e", "0700000A:9000 0200600A:1538")
	pod("mysql-client", "f", "0800000A:9000 0200600A:0CEA")
	pod("other-client", "g", "0A00000A:9000 0300600A:1538")
	replica := pod("other", "other", "0B00000A:1538 0A00000A:9000", "0B00000A:9000 0400600A:1538")
	f.snap.Instances = append(f.snap.Instances, state.InstanceStatus{
		Instance: state.Instance{PodUID: "other", Engine: "postgresql", MainPID: replica, Ports: []uint16{5432}},
	})

	f.capper.node.refresh(&f.snap)
	for name, want := range map[string]bool{
		"pooler": true, "reconnecting": true, "pooled": true, "host-client": true, "scraper": false, "host-job": false,
		"remote-pooler": true, "pooler-service": true, "mysql-client": false, "other-client": false, "other": false,
	} {
		require.Equal(t, want, f.capper.node.IsClient(name, "db"), name)
	}
}
