//go:build drivers

package drivers

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/testbed/expect"
)

const (
	// history is how long explain must have watched an instance to know its baseline, with one step to spare.
	history = 70 * time.Second
	// minFault lets a cause add enough time to measure, even if explain finds it immediately.
	minFault = 10 * time.Second
	// findingDelay is how long explain may take: a cause must last for three whole steps of ten seconds.
	findingDelay = 90 * time.Second
)

var postgresTable = []string{
	"CREATE TABLE account AS SELECT id, repeat('x', 1000) AS note FROM generate_series(0, 19999) id",
	"ALTER TABLE account ADD PRIMARY KEY (id)", "VACUUM ANALYZE account", "CHECKPOINT",
}

// TestDiagnosisInVM needs the virtual machine, because disk-throttle rejects a file system that others may use.
// It also covers the fentry probe and cgroup v2.
func TestDiagnosisInVM(t *testing.T) {
	require.NotEmpty(t, os.Getenv("VMTEST"), "run this test with -exec bin/vmtest, as make diagnosis-test does")
	const (
		name    = "postgres-throttled_reads"
		finding = "io-slow"
	)
	a := startAgent(t)
	id := cgroupOf(name)
	server := startServer(t, postgres, "/", name, "-c", "shared_buffers=1MB")
	// With the highest weight, other work on the machine does not make the server wait for a CPU.
	for file, value := range map[string]string{"cpu.max": "200000 100000", "cpu.weight": "10000"} {
		require.NoError(t, os.WriteFile(filepath.Join("/sys/fs/cgroup", id, file), []byte(value), 0))
	}
	query(t, server, postgresTable...)
	keepCold(t, filepath.Join("/", server.Dir, query(t, server, "SELECT pg_relation_filepath('account')")))
	// The agent can find the server before it has moved to its own cgroup.
	require.EventuallyWithT(t, func(c *assert.CollectT) { assert.Equal(c, id, a.instance(c, server).ID) }, 10*time.Minute, tick)

	startLookups(t, server)
	time.Sleep(2 * tick)
	start := a.times(t, id)
	time.Sleep(history)
	healthy := a.times(t, id)
	read := a.instance(t, server).Traffic.TimeSplit.DiskReadBytes

	stop := a.fault(t, "disk-throttle", id, "riops=20", "wiops=none")
	time.Sleep(minFault)
	var kinds []string
	for deadline := time.Now().Add(findingDelay); !slices.Contains(kinds, finding) && time.Now().Before(deadline); {
		time.Sleep(5 * time.Second)
		kinds = findings(t, a, id)
	}
	if len(kinds) == 0 || kinds[0] != finding {
		t.Errorf("the findings are %q, but the first must be %q:\n%s", kinds, finding, a.ctl(t, "explain", id))
	}
	stop()

	time.Sleep(3 * tick) // statements are counted when they end
	added := expect.Added(start, healthy, a.times(t, id))
	t.Logf("added seconds: %+v", added)
	assert.NoError(t, added.Check("disk"))
	assert.Greater(t, a.instance(t, server).Traffic.TimeSplit.DiskReadBytes, read, "bytes read from disk")
}

// fault slows down an instance until stop is called.
func (a *agent) fault(t *testing.T, kind, id string, parameters ...string) (stop func()) {
	uid := fmt.Sprintf("%s-%d", kind, time.Now().UnixNano())
	args := []string{"fault", "start", kind, id, "--uid", uid, "--duration", (findingDelay + patience).String()}
	for _, p := range parameters {
		args = append(args, "--set", p)
	}
	a.ctl(t, args...)
	return func() { a.ctl(t, "fault", "stop", uid) }
}

func (a *agent) times(t *testing.T, id string) expect.Times {
	times, err := expect.ReadTimes(a.ctl(t, "instances", "-o", "json"), id)
	require.NoError(t, err)
	return times
}

func findings(t *testing.T, a *agent, id string) (kinds []string) {
	var page struct{ Findings []struct{ Kind string } }
	require.NoError(t, json.Unmarshal(a.ctl(t, "explain", id, "-o", "json"), &page))
	for _, f := range page.Findings {
		kinds = append(kinds, f.Kind)
	}
	return kinds
}

// startLookups reads random rows until the test ends.
func startLookups(t *testing.T, server *dbserver.Server) {
	const (
		connections = 4
		rows        = 20_000
		pause       = 40 * time.Millisecond
	)
	url := "postgres://postgres@" + net.JoinHostPort(server.Address, strconv.Itoa(server.Port)) + "/postgres?sslmode=disable"
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	for range connections {
		conn, err := pgconn.Connect(t.Context(), url)
		require.NoError(t, err)
		running.Go(func() {
			defer conn.Close(context.Background())
			for ctx := t.Context(); ; time.Sleep(pause/2 + rand.N(pause)) {
				err := conn.Exec(ctx, fmt.Sprint("SELECT note FROM account WHERE id = ", rand.N(rows))).Close()
				if ctx.Err() != nil || !assert.NoError(t, err) {
					return
				}
			}
		})
	}
}

// keepCold evicts a file from the page cache until the test ends, as if the table were larger than the memory.
func keepCold(t *testing.T, path string) {
	file, err := os.Open(path)
	require.NoError(t, err)
	require.NoError(t, file.Sync())
	var evicting sync.WaitGroup
	evicting.Go(func() {
		defer file.Close()
		for t.Context().Err() == nil && assert.NoError(t, unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED)) {
			time.Sleep(poll)
		}
	})
	t.Cleanup(evicting.Wait)
}
