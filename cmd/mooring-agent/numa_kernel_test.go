//go:build kernel

package main

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/numa"
)

var (
	pinAgent   = flag.String("pin-agent", "/proc/self/exe", "the agent of TestPinsNeverKill, for a comparison with a release")
	pinTimeout = flag.Duration("pin-timeout", 3*time.Minute, "how long TestPinsNeverKill waits for a cpuset")
)

// The cases continue after a wrong decision, to show whether the kernel kills the server.
func TestPinsNeverKill(t *testing.T) {
	n := newNode(t)
	n.agent.Program = *pinAgent
	n.agent.Args = []string{noProbe}
	n.start()

	t.Run("too few huge pages", func(t *testing.T) {
		db := postgresWithHugePages(t, 24)
		assert.ErrorContains(t, n.pinToNode1(t, db), "free huge pages")
		touchBuffers(t, db)
	})
	t.Run("the huge pages are taken later", func(t *testing.T) {
		db := postgresWithHugePages(t, 48)
		require.NoError(t, n.pinToNode1(t, db))
		setHugePages(t, 1, 16)
		awaitMems(t, db, "0-1")
		touchBuffers(t, db)
	})
	t.Run("another process fills the node", func(t *testing.T) {
		db := dbserver.Postgres(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
		require.NoError(t, n.pinToNode1(t, db))
		dir := t.TempDir()
		dbserver.Run(t, "mount", "-t", "tmpfs", "-o", "size=100%,mpol=prefer:1", "none", dir)
		defer dbserver.Run(t, "umount", dir)
		dbserver.Run(t, "sh", "-c", "sync; echo 1 >/proc/sys/vm/drop_caches")
		node, err := numa.ReadMemory("/sys", numa.Node{ID: 1})
		require.NoError(t, err)
		dbserver.Run(t, "fallocate", "-l", fmt.Sprint(node.MemFreeBytes), dir+"/filler")

		awaitMems(t, db, "0-1")
		requireAnswer(t, db, "SELECT octet_length(repeat(repeat('x', 1048576), 256))")
		require.Contains(t, n.log(), "NUMA node 1 ran short of memory")
		require.NoError(t, os.Remove(dir+"/filler"))
		awaitMems(t, db, "1")
	})
}

func (n *node) pinToNode1(t *testing.T, db *dbserver.Database) error {
	require.Eventually(t, func() bool {
		return slices.ContainsFunc(n.status().GetInstances(), func(in *agentpb.Instance) bool { return in.GetId() == id(db) })
	}, 5*time.Minute, 200*time.Millisecond)
	pin := &agentpb.ApplyRequest_Placement{Placement: &agentpb.Placement{Node: new(int32(1))}}
	_, err := n.apply(&agentpb.ApplyRequest{Instance: id(db), Desired: pin})
	return err
}

func awaitMems(t *testing.T, db *dbserver.Database, want string) {
	assert.Eventually(t, func() bool {
		mems, err := os.ReadFile(filepath.Join(db.Cgroup, "cpuset.mems.effective"))
		return err == nil && strings.TrimSpace(string(mems)) == want
	}, *pinTimeout, 100*time.Millisecond, "memory nodes %s", want)
}

func setHugePages(t *testing.T, node, pages int) {
	path := fmt.Sprintf("/sys/devices/system/node/node%d/hugepages/hugepages-2048kB/nr_hugepages", node)
	require.NoError(t, os.WriteFile(path, fmt.Append(nil, pages), 0))
}

// postgresWithHugePages starts a server that maps about 38 huge pages.
func postgresWithHugePages(t *testing.T, pagesPerNode int) *dbserver.Database {
	for node := range 2 {
		setHugePages(t, node, pagesPerNode)
		t.Cleanup(func() { setHugePages(t, node, 0) })
	}
	return dbserver.Postgres(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t), "huge_pages=on", "shared_buffers=64MB")
}

// touchBuffers writes one row to each shared buffer.
func touchBuffers(t *testing.T, db *dbserver.Database) {
	requireAnswer(t, db, "CREATE UNLOGGED TABLE t (x text) WITH (fillfactor = 10); "+
		"INSERT INTO t SELECT repeat('x', 700) FROM generate_series(1, 8192)")
}

func requireAnswer(t *testing.T, db *dbserver.Database, statement string) {
	out, err := exec.Command("/usr/lib/postgresql/15/bin/psql", "-X", "-c", statement,
		"postgres://postgres@"+db.Address()+"?sslmode=disable").CombinedOutput()
	events, _ := os.ReadFile(filepath.Join(db.Cgroup, "memory.events")) // only for the message
	require.NoError(t, err, "%s%s", out, events)
}
