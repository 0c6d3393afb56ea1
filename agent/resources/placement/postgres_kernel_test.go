//go:build kernel

package placement

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// postgres starts a server on node 0, and returns it as an instance that can use both nodes. A backend that has exited
// has filled usedMiB of its buffers, so no process has them mapped.
func postgres(t testing.TB, buffersMiB, usedMiB int, hugePages string) (*dbserver.Server, state.Instance) {
	t.Helper()
	group := dbserver.Cgroup(t)
	mems := filepath.Join(group, "cpuset.mems")
	require.NoError(t, os.WriteFile(mems, []byte("0"), 0))
	s, err := dbserver.StartPostgres(t.Context(), dbserver.Options{
		Dir: "/scratch/ledger", Address: "127.0.0.1", Port: int(dbserver.Port(t)), Cgroup: group,
		Args: strings.Fields(fmt.Sprintf("-F -B %dMB -N 170 -c autovacuum=off -c huge_pages=%s", buffersMiB, hugePages)),
	})
	require.NoError(t, err)
	t.Cleanup(func() {
		require.NoError(t, s.Stop())
		require.NoError(t, os.RemoveAll(s.Dir))
	})
	query(t, s, "CREATE EXTENSION pg_prewarm; CREATE TABLE pages (id int); CREATE TABLE payments (amount int)")
	table := filepath.Join(s.Dir, query(t, s, "SELECT pg_relation_filepath('pages')"))
	require.NoError(t, os.Truncate(table, int64(usedMiB)<<20))
	query(t, s, "SELECT pg_prewarm('pages')")
	require.NoError(t, os.WriteFile(mems, []byte("0-1"), 0))
	return s, state.Instance{
		ID: group, Name: "ledger", Source: "standalone", MainPID: s.PID, PIDs: []int{s.PID}, DataDir: s.Dir, Engine: state.PostgreSQL,
		Cgroup: state.Cgroup{Version: 2, Path: "/" + filepath.Base(group), ID: dbserver.CgroupID(t, group)},
	}
}

func query(t testing.TB, s *dbserver.Server, sql string) string {
	t.Helper()
	out, err := s.Query(t.Context(), sql)
	require.NoError(t, err)
	return strings.TrimSpace(out)
}

func connect(t testing.TB, s *dbserver.Server) *pgconn.PgConn {
	t.Helper()
	c, err := pgconn.Connect(t.Context(), fmt.Sprintf("postgres://postgres@127.0.0.1:%d?sslmode=disable", s.Port))
	require.NoError(t, err)
	t.Cleanup(func() { c.Conn().Close() })
	return c
}

// reserveHugePages gives each node a pool, and returns a function that counts a node's pages in use.
func reserveHugePages(t testing.TB, perNode int) (used func(node int) int) {
	t.Helper()
	file := func(node int, name string) string {
		return fmt.Sprintf("/sys/devices/system/node/node%d/hugepages/hugepages-2048kB/%s_hugepages", node, name)
	}
	for node := range 2 {
		require.NoError(t, os.WriteFile(file(node, "nr"), []byte(strconv.Itoa(perNode)), 0))
	}

	t.Cleanup(func() { require.NoError(t, os.WriteFile("/proc/sys/vm/nr_hugepages", []byte("0"), 0)) })
	return func(node int) int {
		var all, free int
		text := bytes.NewBufferString(fakenode.Read(t, file(node, "nr")) + " " + fakenode.Read(t, file(node, "free")))
		_, err := fmt.Fscan(text, &all, &free)
		require.NoError(t, err)
		return all - free
	}
}

func TestPostgresOnHugePagesIsPinnedUnderLoad(t *testing.T) {
	const (
		buffersMiB = 96
		usedMiB    = 48
		clients    = 4
	)
	used := reserveHugePages(t, 64)
	s, in := postgres(t, buffersMiB, usedMiB, "on")
	require.GreaterOrEqual(t, used(0), usedMiB/2)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	type result struct {
		commits int
		err     error
	}
	results := make(chan result, clients)
	for range clients {
		c := connect(t, s)
		go func() {
			var r result
			for ; ctx.Err() == nil && r.err == nil; r.commits++ {
				r.err = c.Exec(context.Background(), "INSERT INTO payments VALUES (1); SELECT pg_sleep(0.02)").Close()
			}
			results <- r
		}()
	}

	a := pinnerOf(t, pinConfig(t), in)
	for _, node := range []int{1, 0} {
		a.tick(t.Context())
		out, err := a.Place(t.Context(), "ledger", "", &node, Options{})
		require.NoError(t, err)
		t.Log(out.Reasons)
		isOn(t, &in, node)
		require.Zero(t, used(1-node))
		require.GreaterOrEqual(t, used(node), usedMiB/2)
		require.Less(t, used(node), buffersMiB/2, "the agent allocates no untouched page")
	}

	stop()
	commits := 0
	for range clients {
		r := <-results
		require.NoError(t, r.err)
		require.Positive(t, r.commits)
		commits += r.commits
	}
	require.Equal(t, strconv.Itoa(commits), query(t, s, "SELECT sum(amount) FROM payments"))
}

// BenchmarkEstimate compares the duration of a migration with its estimate. Each agent is new, and has learned nothing.
func BenchmarkEstimate(b *testing.B) {
	for _, hugePages := range []string{"off", "on"} {
		b.Run("huge_pages="+hugePages, func(b *testing.B) {
			const (
				mib  = 128
				goal = 2
			)
			if hugePages == "on" {
				reserveHugePages(b, 96)
			}

			s, in := postgres(b, mib, mib, hugePages)
			connected := 0
			for i, backends := range []int{10, 150} {
				for ; connected < backends; connected++ {
					connect(b, s)
				}

				a := pinnerOf(b, pinConfig(b), in)
				node := 1 - i
				e := a.placer.estimator.measure(b.Context(), a.Snapshot().Nodes, &in).moveTo([]int{node})
				began := time.Now()
				out, err := a.Place(b.Context(), "ledger", "", &node, Options{})
				require.NoError(b, err)
				ratio := time.Since(began).Seconds() / e.takes.Seconds()
				b.Logf("%v; %v; %+v", e, out.Reasons, a.placer.estimator.speed)
				b.ReportMetric(ratio, fmt.Sprintf("real/estimated-%d-backends", backends))
				if ratio > goal || ratio < 1.0/goal {
					b.Errorf("with %d backends, the migration took %.2f times its estimate", backends, ratio)
				}
				a.Close()
			}
		})
	}
}
