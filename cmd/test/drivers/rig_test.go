//go:build drivers

package drivers

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/lab"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

const (
	// patience bounds every wait for something that must happen.
	patience = 30 * time.Second
	poll     = 250 * time.Millisecond
	// tick is how often the agent reads its counters.
	tick = time.Second
)

// TestMain reruns the tests in a mount namespace of their own, so that no mount outlives them.
func TestMain(m *testing.M) {
	const inside = "MOORING_TEST_OWN_MOUNTS"
	if os.Getenv(inside) != "" {
		os.Exit(m.Run())
	}

	cmd := exec.Command("/proc/self/exe", os.Args[1:]...)
	cmd.Env = append(os.Environ(), inside+"=1")
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL}
	if err := cmd.Run(); err != nil {
		if exit := (*exec.ExitError)(nil); !errors.As(err, &exit) {
			fmt.Fprintln(os.Stderr, "enter a mount namespace, which needs root:", err)
		}
		os.Exit(1)
	}
}

type engine string

const (
	postgres engine = "postgres"
	mariadb  engine = "mariadb"
	mysql    engine = "mysql"
	tidb     engine = "tidb"
	redis    engine = "redis"
	mongodb  engine = "mongodb"
)

// debianTree mounts the tree that holds PostgreSQL 15, MariaDB and Redis.
func debianTree(t *testing.T) string {
	dir := t.TempDir()
	t.Cleanup(func() {
		for _, mount := range []string{"root", "work"} {
			assert.NoError(t, syscall.Unmount(filepath.Join(dir, mount), syscall.MNT_DETACH))
		}
	})
	root, err := lab.Tree(dir)
	require.NoError(t, err)
	return root
}

// cgroupOf returns the path of a server's cgroup, which is also its instance ID.
func cgroupOf(name string) string { return fmt.Sprintf("/mooring-test-%d-%s", os.Getpid(), name) }

// dataDir returns the data directory of a server, as a path inside the tree. In the virtual machine, it is on a disk.
func dataDir(name string) string { return filepath.Join("/scratch", name, "data") }

// startServer starts a server on loopback, in a cgroup of its own.
func startServer(t *testing.T, e engine, tree, name string, args ...string) *dbserver.Server {
	port, err := rig.FreePort()
	require.NoError(t, err)
	o := dbserver.Options{Root: tree, Dir: dataDir(name), Address: "127.0.0.1", Port: port, Args: args}
	var s *dbserver.Server
	switch e {
	case postgres:
		s, err = dbserver.StartPostgres(t.Context(), o)
	case mariadb:
		o.Args = append(o.Args, "--character-set-server=utf8mb4")
		s, err = dbserver.StartMariaDB(t.Context(), o)
	case redis:
		o.Args = append(o.Args, "--enable-debug-command", "yes")
		s, err = dbserver.StartRedis(t.Context(), o)
	case mysql:
		// These three run outside the tree. They only use its memory for their data.
		o.Dir = filepath.Join(filepath.Dir(tree), "work", name)
		o.Args = append(o.Args, "--mysql-native-password=ON", "--skip-log-bin", "--performance-schema=OFF")
		s, err = dbserver.StartMySQL(t.Context(), "8.4", o)
	case tidb:
		o.Dir = filepath.Join(filepath.Dir(tree), "work", name)
		s, err = dbserver.StartTiDB(t.Context(), o)
	case mongodb:
		o.Dir = filepath.Join(filepath.Dir(tree), "work", name)
		s, err = dbserver.StartMongoDB(t.Context(), "8", o)
	}

	require.NoError(t, err)
	leave, err := lab.Apart(s.PID, cgroupOf(name))
	t.Cleanup(func() {
		assert.NoError(t, s.Stop())
		// PostgreSQL's logger ends after the server.
		assert.EventuallyWithT(t, func(c *assert.CollectT) { assert.NoError(c, leave()) }, patience, poll)
	})
	require.NoError(t, err)
	children, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", s.PID))
	require.NoError(t, err)
	for child := range strings.FieldsSeq(string(children)) {
		pid, err := strconv.Atoi(child)
		require.NoError(t, err)
		_, err = lab.Apart(pid, cgroupOf(name))
		require.NoError(t, err)
	}
	return s
}

func runInTree(t *testing.T, tree, program string, args ...string) {
	t.Helper()
	cmd, err := dbserver.Command(t.Context(), tree, "", program, args...)
	require.NoError(t, err)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
}

func query(t *testing.T, s *dbserver.Server, statements ...string) (last string) {
	t.Helper()
	for _, statement := range statements {
		var err error
		last, err = s.Query(t.Context(), statement)
		require.NoError(t, err, statement)
	}
	return last
}

// agent is a running mooring-agent. All files that it writes are in dir.
type agent struct {
	*rig.Agent
	dir string
}

func executable(name string) string {
	return filepath.Join(cmp.Or(os.Getenv("MOORING_TEST_BIN"), "../../../bin"), name)
}

func startAgent(t *testing.T, flags ...string) *agent {
	dir := t.TempDir()
	a, err := rig.NewAgent(executable("mooring-agent"), dir, "--records", dir+"/records.jsonl", "--runtime", "off", "--discover", "1s")
	require.NoError(t, err)
	require.NoError(t, a.Launch(flags...), "make build writes the binaries")
	t.Cleanup(func() { assert.NoError(t, errors.Join(a.Died(), a.Stop(patience), a.Wait(context.Background()))) })
	return &agent{a, dir}
}

func (a *agent) path(name string) string { return filepath.Join(a.dir, name) }

// ctl runs mooringctl and returns its standard output.
func (a *agent) ctl(t require.TestingT, args ...string) []byte {
	out, err := a.Ctl(context.Background(), args...)
	require.NoError(t, err)
	return []byte(out)
}

// instance returns what the agent currently reports about a server.
func (a *agent) instance(t require.TestingT, s *dbserver.Server) instance {
	var reply struct{ Instances []instance }
	require.NoError(t, json.Unmarshal(a.ctl(t, "instances", "-o", "json"), &reply))
	for _, in := range reply.Instances {
		if in.MainPID == s.PID && in.Traffic != nil {
			return in
		}
	}
	require.Fail(t, "the agent does not watch the server", "process %d", s.PID)
	return instance{}
}

// await waits until the agent watches a server, and returns its instance ID.
func (a *agent) await(t *testing.T, s *dbserver.Server) (id string) {
	// The emulated machine needs minutes to verify the BPF programs.
	require.EventuallyWithT(t, func(c *assert.CollectT) { id = a.instance(c, s).ID }, 10*time.Minute, tick)
	return id
}

// metrics scrapes the agent in the OpenMetrics format, which has exemplars.
func (a *agent) metrics(t require.TestingT) string {
	body, err := a.Scrape(context.Background(), "application/openmetrics-text; version=1.0.0")
	require.NoError(t, err)
	return body
}
