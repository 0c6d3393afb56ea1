//go:build drivers

package drivers

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// password is the one that the clients log in with.
const password = "hush-password"

// secrets matches the literals of all clients.
var secrets = regexp.MustCompile(`(?i).{0,80}(hush|秘密|[^0-9a-f.]73519846[^0-9a-f.]).{0,80}`)

// scenario is one run of a client, and what the agent must show afterwards.
type scenario struct {
	// client is a file in testdata, and name the scenario that it runs.
	client, name string
	check        check
	// whileRunning is a pattern. If set, the client holds such a statement in flight until its input is closed.
	whileRunning string
}

type check func(t *assert.CollectT, r result)

// result is what the agent and the client report about a scenario.
type result struct {
	report
	agent *agent
	// measured is what the client printed, in seconds.
	measured struct{ Started, Elapsed float64 }
}

// endpoint is how the clients reach a server.
type endpoint struct {
	port int
	tls  bool
}

func TestDrivers(t *testing.T) {
	t.Run("plaintext", func(t *testing.T) { runDrivers(t, false) })
	t.Run("tls", func(t *testing.T) { runDrivers(t, true) })
}

func runDrivers(t *testing.T, tls bool) {
	tree := debianTree(t)
	// The engines mostly wait, so they run concurrently, regardless of -parallel.
	var engines sync.WaitGroup
	for e, scenarios := range map[engine][]scenario{
		postgres: postgresScenarios(), mariadb: mysqlScenarios(), mysql: mysqlScenarios(),
		redis: redisScenarios(), mongodb: mongoScenarios(),
	} {
		engines.Go(func() {
			t.Run(string(e), func(t *testing.T) {
				server, to := startForDrivers(t, e, tree, tls)
				createSchema(t, e, server)
				a := startAgent(t, fmt.Sprint("--tls-text=", tls))
				id := a.await(t, server)
				for _, s := range scenarios {
					t.Run(s.name, func(t *testing.T) { s.run(t, a, server, to) })
				}
				t.Run("time_split_adds_up", func(t *testing.T) { checkTimeSplits(t, a, server) })
				t.Run("no_literal_in_any_output", func(t *testing.T) { checkNoSecrets(t, a, id) })
			})
		})
	}
	engines.Wait()
}

func createSchema(t *testing.T, e engine, s *dbserver.Server) {
	tables := `CREATE TABLE item (id int PRIMARY KEY, name text NOT NULL, note text, stock int);
		CREATE TABLE long_600 (a int, b int); CREATE TABLE long_9216 (a int, b int); CREATE TABLE long_15360 (a int, b int);
		CREATE TABLE bulk (id int, name text);`
	switch e {
	case postgres:
		// The method "password" sends it in the clear.
		hba := "host all app all password\nhost all all all trust\n"
		require.NoError(t, os.WriteFile(filepath.Join(s.Root, s.Dir, "pg_hba.conf"), []byte(hba), 0o644))
		query(t, s, "SELECT pg_reload_conf()", "CREATE USER app SUPERUSER PASSWORD '"+password+"'",
			"CREATE DATABASE shop TEMPLATE template0 ENCODING 'UTF8' LOCALE 'C'")
		runInTree(t, s.Root, "psql", "-h", s.Address, "-p", fmt.Sprint(s.Port), "-U", "postgres", "shop",
			"-c", tables+"INSERT INTO item SELECT i, 'item', NULL, 0 FROM generate_series(1, 100) i")
	case mysql:
		query(t, s, "CREATE USER app IDENTIFIED WITH mysql_native_password BY '"+password+"'; GRANT ALL ON *.* TO app")
		fallthrough
	case mariadb:
		query(t, s, "CREATE DATABASE shop; USE shop;"+tables+`INSERT INTO item
			WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 100) SELECT i, 'item', NULL, 0 FROM n`)
	case redis:
		query(t, s, "ACL SETUSER app on >"+password+" ~* +@all")
	case mongodb:
		require.NoError(t, dbserver.MakeMongoUser(s, "app", password, "root"))
	}
}

func (s scenario) run(t *testing.T, a *agent, server *dbserver.Server, to endpoint) {
	before := a.instance(t, server)
	oldRecords := len(a.records(t, before))

	ctx, cancel := context.WithTimeout(t.Context(), 4*patience)
	defer cancel()
	client := s.command(ctx, t, to)
	var stdout, stderr bytes.Buffer
	client.Stdout = &stdout
	client.Stderr = &stderr
	stdin, err := client.StdinPipe()
	require.NoError(t, err)
	require.NoError(t, client.Start())
	if s.whileRunning != "" {
		checkRunning(t, a, server, s.whileRunning)
	}
	require.NoError(t, stdin.Close())
	require.NoError(t, client.Wait(), "%s", &stderr)

	r := result{agent: a}
	if stdout.Len() > 0 {
		require.NoError(t, json.Unmarshal(stdout.Bytes(), &r.measured), "%s", &stdout)
	}
	// A count that is too high passes through the right value, so an older snapshot must not decide.
	time.Sleep(tick + poll)
	var last lastReport
	if !assert.EventuallyWithT(t, func(c *assert.CollectT) {
		after := a.instance(c, server)
		r.report = newReport(before, after, a.records(c, after)[oldRecords:])
		last.set(r.report)
		s.check(c, r)
	}, patience/3, 2*poll) {
		t.Log("the agent shows:\n" + last.String())
	}
}

// lastReport is locked because a check may still run when its time is up.
type lastReport struct {
	mu     sync.Mutex
	report report
}

func (l *lastReport) set(r report) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.report = r
}

func (l *lastReport) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.report.String()
}

func (s scenario) command(ctx context.Context, t *testing.T, to endpoint) *exec.Cmd {
	cache, err := dbserver.Cache()
	require.NoError(t, err)
	drivers := filepath.Join(cache, "drivers")
	require.FileExists(t, filepath.Join(drivers, ".stamp"), "cmd/test/setup.sh drivers installs the drivers")
	runtime := map[string][]string{
		".py":   {"python", "-B"},
		".js":   {"node"},
		".java": {"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", filepath.Join(drivers, "jdbc/*")},
	}[filepath.Ext(s.client)]
	cmd := exec.CommandContext(ctx, filepath.Join(drivers, "bin", runtime[0]),
		append(runtime[1:], filepath.Join("testdata", s.client), s.name)...)
	cmd.Env = []string{
		"LANG=C.UTF-8", "NODE_PATH=" + filepath.Join(drivers, "node/node_modules"),
		fmt.Sprint("DB_PORT=", to.port), fmt.Sprint("DB_TLS=", to.tls), "DB_PASSWORD=" + password,
	}
	return cmd
}

// checkRunning expects a statement that has not ended in mooringctl instances and top.
func checkRunning(t *testing.T, a *agent, server *dbserver.Server, pattern string) {
	assert.EventuallyWithT(t, func(c *assert.CollectT) {
		in := a.instance(c, server)
		require.Len(c, in.Open.Running, 1)
		assert.Regexp(c, "(?i)"+pattern, in.Open.Running[0].Text)
		require.GreaterOrEqual(c, float64(in.Open.Running[0].Age), 1.0)
		assert.Contains(c, string(a.ctl(c, "top", "--once", in.ID)), in.Open.Running[0].Text)
	}, patience, poll)
}

func checkTimeSplits(t *testing.T, a *agent, server *dbserver.Server) {
	in := a.instance(t, server)
	require.NotEmpty(t, in.Digests)
	for _, d := range in.Digests {
		sum := 0.0
		for _, part := range d.TimeSplit.byClass() {
			sum += part
		}
		assert.InDelta(t, d.seconds(), sum, 1e-6*float64(1+d.calls()), "%v: %+v", d, d.TimeSplit)
	}

	for _, r := range a.records(t, in) {
		if r.Kind == "slow" {
			sum := r.CPUSeconds + r.RunQueueSeconds + r.DiskSeconds + r.ClientSeconds +
				r.QueuedSeconds + r.AsleepSeconds + r.UnattributedSeconds
			require.InDelta(t, r.DurationSeconds, sum, 1e-5, "%+v", r)
		}
	}
}

// checkNoSecrets also checks more outputs, by name.
func checkNoSecrets(t *testing.T, a *agent, id string, more ...map[string][]byte) {
	// A new instance has no history to explain for ten seconds.
	require.EventuallyWithT(t, func(c *assert.CollectT) { a.ctl(c, "explain", id) }, patience, poll)
	outputs := map[string][]byte{"/metrics": []byte(a.metrics(t))}
	for _, m := range more {
		maps.Copy(outputs, m)
	}

	for _, args := range [][]string{
		{"instances", "-o", "json"}, {"explain", id, "-o", "json"}, {"top", "--once", id, "-o", "json"},
	} {
		outputs["mooringctl "+strings.Join(args, " ")] = a.ctl(t, args...)
	}

	require.NoError(t, filepath.WalkDir(a.dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			outputs[path], err = os.ReadFile(path)
		}
		return err
	}))
	require.NotEmpty(t, outputs[a.path("records.jsonl")])
	for name, text := range outputs {
		assert.Empty(t, secrets.FindAllString(string(text), 3), name)
	}
}
