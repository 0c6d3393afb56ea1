//go:build kernel

package clockfault

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/system/proc"
	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// clockRule is for the first process of a server.
func clockRule(t *testing.T, db *dbserver.Database, offset, lasts time.Duration) change.ClockRule {
	t.Helper()
	pids := dbserver.PIDs(t, db.Cgroup)
	first := pids[slices.IndexFunc(pids, func(pid int) bool {
		parent := kernel.ProcFS{Root: "/proc"}.Parent(pid)
		return parent != 0 && !slices.Contains(pids, parent)
	})]
	started, err := proc.Started("/proc", first)
	require.NoError(t, err)
	return change.ClockRule{PID: first, Started: started, Offset: offset, Deadline: kernel.BootTime() + lasts}
}

func clockFaults(t *testing.T) *ClockFaults {
	t.Helper()
	f := NewClockFaults("/proc")
	t.Cleanup(func() { require.NoError(t, f.Close()) })
	return f
}

// isOff says whether the clock of a session is off by so much, give or take a minute.
func isOff(c *dbserver.PostgresClient, by time.Duration) bool {
	return slices.Contains(c.Query(fmt.Sprintf("SELECT WHERE abs(extract(epoch FROM clock_timestamp()) - %d) < 60",
		time.Now().Add(by).Unix())).Types, 'D')
}

// trapped says whether a process has a breakpoint at the stub of gettimeofday.
func trapped(t *testing.T, pid int) bool {
	t.Helper()
	p := kernel.ProcFS{Root: "/proc"}
	program, err := os.Open(p.Path(pid, "exe"))
	require.NoError(t, err)
	defer program.Close()
	offset, err := timeStub(program)
	require.NoError(t, err)
	memory, err := os.Open(p.Path(pid, "mem"))
	require.NoError(t, err)
	defer memory.Close()
	was := make([]byte, 4)
	is := make([]byte, 4)
	_, err = program.ReadAt(was, int64(offset))
	require.NoError(t, err)
	require.NoError(t, p.Mappings(strconv.Itoa(pid), func(m *kernel.Mapping) bool {
		if m.Code { // the first is the program's
			_, err = memory.ReadAt(is, int64(m.Start+offset-m.Offset))
		}
		return !m.Code
	}))
	require.NoError(t, err)
	return !bytes.Equal(was, is)
}

func TestClockFaultOnPostgres(t *testing.T) {
	feature := ProbeClock(t.Context())
	require.True(t, feature.OK, feature.Detail)
	db := dbserver.Postgres(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	other := dbserver.Postgres(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	dial := func(t *testing.T, db *dbserver.Database) *dbserver.PostgresClient {
		return dbserver.DialPostgres(t, "tcp4", db.Address())
	}
	old := dial(t, db)
	neighbour := dial(t, other)

	t.Run("for old sessions and new ones, and not for a neighbour of the same program", func(t *testing.T) {
		f := clockFaults(t)
		r := clockRule(t, db, time.Hour, time.Hour)
		require.NoError(t, f.Check(r))
		require.False(t, trapped(t, r.PID))
		require.NoError(t, f.Set(r))
		require.NoError(t, f.Renew(time.Hour))
		require.True(t, isOff(old, time.Hour))
		require.True(t, isOff(neighbour, 0))
		require.True(t, trapped(t, r.PID))
		require.False(t, trapped(t, clockRule(t, other, 0, 0).PID))
		// Sessions that take turns on a processor, of which some end.
		kept := []*dbserver.PostgresClient{old}
		for i := range 24 {
			kept = append(kept, dial(t, db))
			for _, c := range kept {
				c.Start(dbserver.Message('Q', "SELECT count(*) FROM generate_series(1, 3000)\x00"))
			}
			for _, c := range kept {
				c.Receive()
			}
			if i >= 4 {
				kept[1].Close()
				kept = slices.Delete(kept, 1, 2)
			}
			for n, c := range kept {
				require.True(t, isOff(c, time.Hour), "session %d in round %d", n, i)
			}
		}
		hits, err := f.Hits(r)
		require.NoError(t, err)
		require.NotZero(t, hits)

		theirs := clockRule(t, other, -30*time.Minute, time.Hour)
		require.NoError(t, f.Set(theirs))
		require.NoError(t, f.Renew(time.Hour))
		require.True(t, isOff(neighbour, -30*time.Minute))
		require.True(t, isOff(old, time.Hour))
		require.NoError(t, f.Remove(r))
		require.True(t, isOff(neighbour, -30*time.Minute), "each has an end of its own")
		for _, c := range kept {
			require.True(t, isOff(c, 0))
		}
		children, err := f.proc.Children(r.PID)
		require.NoError(t, err)
		for _, pid := range append(children[:3], r.PID, children[len(children)-1]) {
			require.False(t, trapped(t, pid))
		}
		left, err := f.Remains(r)
		require.NoError(t, err)
		require.Empty(t, left)
	})

	t.Run("for many sessions", func(t *testing.T) {
		var all []*dbserver.PostgresClient
		for range 20 {
			all = append(all, dial(t, db))
		}
		f := clockFaults(t)
		r := clockRule(t, db, time.Hour, time.Hour)
		begun := time.Now()
		require.NoError(t, f.Set(r))
		t.Logf("set in %v", time.Since(begun))
		require.NoError(t, f.Renew(time.Hour))
		for _, c := range all {
			require.True(t, isOff(c, time.Hour))
		}
		begun = time.Now()
		require.NoError(t, f.Remove(r))
		t.Logf("removed in %v", time.Since(begun))
	})

	t.Run("until its deadline", func(t *testing.T) {
		f := clockFaults(t)
		r := clockRule(t, db, time.Hour, 4*time.Second)
		require.NoError(t, f.Set(r))
		require.NoError(t, f.Renew(time.Hour))
		require.True(t, isOff(old, time.Hour))
		time.Sleep(r.Deadline - kernel.BootTime())
		require.True(t, isOff(old, 0))
	})

	t.Run("until its lease has run out", func(t *testing.T) {
		f := clockFaults(t)
		r := clockRule(t, db, time.Hour, time.Hour)
		require.NoError(t, f.Set(r))
		require.True(t, isOff(old, time.Hour))
		time.Sleep(kernel.Lease)
		require.True(t, isOff(old, 0))
	})

	t.Run("until its descriptors are closed, as by the end of the agent", func(t *testing.T) {
		f := clockFaults(t)
		r := clockRule(t, db, time.Hour, time.Hour)
		require.NoError(t, f.Set(r))
		require.NoError(t, f.Renew(time.Hour))
		require.NoError(t, f.skews[skewName(r)].probes.keep(func(int) bool { return false }))
		require.True(t, isOff(old, 0))
		require.False(t, trapped(t, r.PID))
		next := clockFaults(t)
		left, err := next.Remains(r)
		require.NoError(t, err)
		require.Len(t, left, 2)
		require.NoError(t, next.Remove(r))
		left, err = next.Remains(r)
		require.NoError(t, err)
		require.Empty(t, left)
	})

	t.Run("and not for another process of that number", func(t *testing.T) {
		r := clockRule(t, db, time.Hour, time.Hour)
		r.Started++
		require.ErrorIs(t, clockFaults(t).Set(r), proc.ErrEnded)
	})
}

func TestClockFaultOnRedis(t *testing.T) {
	db := dbserver.Redis(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	ask := func(words ...string) []string {
		return strings.Fields(dbserver.Run(t, "redis-cli", append([]string{"-s", db.Socket}, words...)...))
	}
	off := func(by time.Duration) {
		t.Helper()
		before := time.Now().Truncate(time.Microsecond)
		told := ask("TIME")
		var seconds, microseconds int64
		_, err := fmt.Sscan(strings.Join(told, " "), &seconds, &microseconds)
		require.NoError(t, err)
		require.Less(t, microseconds, int64(1e6))
		require.WithinRange(t, time.Unix(seconds, 1000*microseconds).Add(-by), before, time.Now())
	}
	f := clockFaults(t)
	for offset, exists := range map[time.Duration]string{
		-10*time.Minute - time.Millisecond:    "1",
		20*time.Minute + 999*time.Millisecond: "0",
	} {
		ask("SET", "session", "1", "EX", "600")
		r := clockRule(t, db, offset, time.Hour)
		require.NoError(t, f.Set(r))
		require.NoError(t, f.Renew(time.Hour))
		off(offset)
		require.Equal(t, []string{exists}, ask("EXISTS", "session"))
		require.NoError(t, f.Shut(r))
		off(0)
		require.NoError(t, f.Remove(r))
	}
}

func TestAClockStaysRightWhereAFaultWouldOutlastItsEnd(t *testing.T) {
	mariadb, err := exec.LookPath("mariadbd")
	require.NoError(t, err)
	for program, why := range map[string]string{
		mariadb:          "waits for absolute times (pthread_cond_timedwait)",
		"/bin/true":      "does not import gettimeofday",
		"/proc/self/exe": "read the server's program",
	} {
		file, err := os.Open(program)
		require.NoError(t, err)
		_, err = timeStub(file)
		require.ErrorContains(t, err, why)
		require.NoError(t, file.Close())
	}
}
