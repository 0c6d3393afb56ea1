//go:build drivers

package drivertest

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

const (
	// history is how long explain must have watched an instance to know its baseline, with one step to spare.
	history = 70 * time.Second
	// minFault lets a cause add enough time to measure, even if explain finds it immediately.
	minFault = 10 * time.Second
	// findingDelay is how long explain may take: a cause must last for three whole steps of ten seconds.
	findingDelay = 90 * time.Second
)

// diagnosis is a cause of slowness and how the agent must report it.
type diagnosis struct {
	engine engine
	name   string
	// args and setup prepare the server for the loads.
	args  []string
	setup []string
	// cold keeps the table out of the page cache.
	cold  bool
	loads []load
	cause cause
	// class must get 80% of the added time, and finding must be the first of explain.
	class, finding string
}

// cause slows down an instance until stop is called.
type cause func(t *testing.T, a *agent, id string, c *clients) (stop func())

func fault(kind string, parameters ...string) cause {
	return func(t *testing.T, a *agent, id string, _ *clients) func() {
		uid := fmt.Sprintf("%s-%d", kind, time.Now().UnixNano())
		args := []string{"fault", "start", kind, id, "--uid", uid, "--duration", (findingDelay + patience).String()}
		for _, p := range parameters {
			args = append(args, "--set", p)
		}
		a.ctl(t, args...)
		return func() { a.ctl(t, "fault", "stop", uid) }
	}
}

// slowClient is not one of the agent's faults, because those for the network need a pod's own interface.
func slowClient(_ *testing.T, _ *agent, _ string, c *clients) func() {
	c.slow.Store(true)
	return func() { c.slow.Store(false) }
}

// fsyncLock blocks writes as a backup of MongoDB does. The fault table-lock supports only SQL servers.
func fsyncLock(t *testing.T, _ *agent, _ string, c *clients) func() {
	run := c.connect(t)
	require.NoError(t, run(t.Context(), `{"fsync": 1, "lock": true}`))
	return func() { require.NoError(t, run(t.Context(), `{"fsyncUnlock": 1}`)) }
}

var (
	postgresTable = []string{
		"CREATE TABLE account AS SELECT id, repeat('x', 1000) AS note FROM generate_series(0, 19999) id",
		"ALTER TABLE account ADD PRIMARY KEY (id)", "VACUUM ANALYZE account", "CREATE ROLE mooring LOGIN SUPERUSER", "CHECKPOINT",
	}
	lookups = load{"SELECT note FROM account WHERE id = :id", 4, 40 * time.Millisecond}
)

func hostDiagnoses() []diagnosis {
	const ms = time.Millisecond
	// Each of these needs more CPU time than a throttled server gets in one period.
	computing := map[engine]string{
		postgres: "SELECT count(md5(i::text)) FROM generate_series(1, 40000) i",
		mysql:    "SELECT benchmark(120000, md5(:id))",
		mariadb:  "SELECT benchmark(120000, md5(:id))",
		redis:    `EVAL "for i = 1, 50000 do redis.sha1hex(i) end" 0`,
		mongodb: `{"aggregate": 1, "cursor": {}, "pipeline": [{"$documents": [{"n": 200000}]},
			{"$project": {"sum": {"$reduce": {"input": {"$range": [0, "$n"]}, "initialValue": 0, "in": {"$add": ["$$value", "$$this"]}}}}}]}`,
	}
	mysqlTable := []string{"CREATE DATABASE shop; CREATE TABLE shop.account (id int PRIMARY KEY, note text)"}
	mysqlProbe := "CREATE USER mooring IDENTIFIED WITH mysql_native_password BY '" + password + "'; GRANT ALL ON *.* TO mooring"
	updates := load{"UPDATE account SET note = NULL WHERE id = :id", 4, 40 * ms}
	throttle := fault("cpu-throttle", "cpu=0.1")

	all := []diagnosis{
		{
			engine: postgres, name: "table_lock", setup: postgresTable, loads: []load{lookups},
			cause: fault("table-lock", "table=public.account", "blocks=all"), class: "asleep", finding: "lock-shaped-wait",
		},
		{
			engine: postgres, name: "slow_client", setup: postgresTable, loads: []load{lookups, {"SELECT * FROM account", 1, time.Second}},
			cause: slowClient, class: "client", finding: "client-blocked",
		},
		{
			engine: postgres, name: "heavy_query", setup: postgresTable, loads: []load{lookups},
			cause: fault("query-burst", "weight=heavy", "rate=40"), class: "cpu", finding: "cpu-heavy-statement",
		},
		{
			engine: mysql, name: "table_lock", setup: append(mysqlTable, mysqlProbe), loads: []load{lookups, updates},
			cause: fault("table-lock", "table=shop.account"), class: "asleep", finding: "lock-shaped-wait",
		},
		{
			engine: mariadb, name: "table_lock", setup: mysqlTable, loads: []load{lookups, updates},
			cause: fault("table-lock", "table=shop.account"), class: "asleep", finding: "lock-shaped-wait",
		},
		{
			engine: redis, name: "slow_client", setup: []string{"SETRANGE large 20000000 x"},
			loads: []load{{"GET key-:id", 4, 40 * ms}, {"GET large", 1, time.Second}},
			cause: slowClient, class: "client", finding: "client-blocked",
		},
		{
			engine: mongodb, name: "write_lock",
			loads: []load{{`{"insert": "account", "documents": [{"n": 1}]}`, 4, 100 * ms}},
			cause: fsyncLock, class: "asleep", finding: "lock-shaped-wait",
		},
	}
	for e, statement := range computing {
		d := diagnosis{
			engine: e, name: "cpu_throttling", loads: []load{{statement, 2, 400 * ms}},
			cause: throttle, class: "run_queue", finding: "cpu-throttled",
		}
		switch e {
		case postgres:
			d.setup, d.loads = postgresTable, append(d.loads, lookups)
		case mysql, mariadb:
			d.setup = mysqlTable
		}
		all = append(all, d)
	}
	return all
}

func (d diagnosis) serverName() string { return string(d.engine) + "-" + d.name }

func TestDiagnosis(t *testing.T) { diagnose(t, debianTree(t), hostDiagnoses()...) }

// TestDiagnosisInVM needs the virtual machine, because disk-throttle rejects a file system that others may use.
// It also covers the fentry probe and cgroup v2.
func TestDiagnosisInVM(t *testing.T) {
	require.NotEmpty(t, os.Getenv("VMTEST"), "run this test with -exec bin/vmtest, as make diagnosis-test does")
	diagnose(t, "/", diagnosis{
		engine: postgres, name: "throttled_reads", args: []string{"-c", "shared_buffers=1MB"}, setup: postgresTable, cold: true,
		loads: []load{lookups}, cause: fault("disk-throttle", "riops=20", "wiops=none"), class: "disk", finding: "io-slow",
	})
}

// diagnose runs the cases concurrently, each on its own server, because each takes two minutes and little CPU time.
func diagnose(t *testing.T, tree string, diagnoses ...diagnosis) {
	a := startAgent(t, "--probe-logins", writeLogins(t, diagnoses))
	var started, cases sync.WaitGroup
	started.Add(len(diagnoses))
	for _, d := range diagnoses {
		cases.Go(func() {
			done := sync.OnceFunc(started.Done)
			defer done()
			t.Run(d.serverName(), func(t *testing.T) {
				defer done()
				c := d.prepare(t, tree)
				// The agent can find the server before it has moved to its own cgroup.
				id := cgroupOf(d.serverName())
				require.EventuallyWithT(t, func(try *assert.CollectT) {
					assert.Equal(try, id, a.instance(try, c.server).ID)
				}, 10*time.Minute, tick)
				// A server that is starting would disturb the baseline of the others.
				done()
				started.Wait()
				d.run(t, a, id, c)
			})
		})
	}
	cases.Wait()
}

// writeLogins gives the agent the account that the faults table-lock and query-burst use.
func writeLogins(t *testing.T, diagnoses []diagnosis) string {
	logins := map[string]map[string]string{}
	for _, d := range diagnoses {
		if d.name == "table_lock" || d.name == "heavy_query" {
			logins[cgroupOf(d.serverName())] = map[string]string{"username": "mooring", "password": password, "read": "1s"}
		}
	}
	text, err := json.Marshal(logins)
	require.NoError(t, err)
	path := filepath.Join(t.TempDir(), "logins.json")
	require.NoError(t, os.WriteFile(path, text, 0o600))
	return path
}

func (d diagnosis) prepare(t *testing.T, tree string) *clients {
	server := startServer(t, d.engine, tree, d.serverName(), d.args...)
	setCPU(t, cgroupOf(d.serverName()))
	query(t, server, d.setup...)
	if d.cold {
		keepCold(t, filepath.Join(tree, server.Dir, query(t, server, "SELECT pg_relation_filepath('account')")))
	}
	return &clients{engine: d.engine, server: server}
}

func (d diagnosis) run(t *testing.T, a *agent, id string, c *clients) {
	for _, l := range d.loads {
		c.start(t, l)
	}
	// Throttling shows without a baseline. These cases end first and leave the CPUs to the others.
	baseline := history
	if d.finding == "cpu-throttled" {
		baseline = 10 * time.Second
	}
	time.Sleep(2 * tick)
	start := a.instance(t, c.server)
	time.Sleep(baseline)
	healthy := a.instance(t, c.server)

	stop := sync.OnceFunc(d.cause(t, a, id, c))
	defer stop()
	time.Sleep(minFault)
	var kinds []string
	for deadline := time.Now().Add(findingDelay); !slices.Contains(kinds, d.finding) && time.Now().Before(deadline); {
		time.Sleep(5 * time.Second)
		kinds = findings(t, a, id)
	}
	if len(kinds) == 0 || kinds[0] != d.finding {
		t.Errorf("the findings are %q, but the first must be %q:\n%s", kinds, d.finding, a.ctl(t, "explain", id))
	}
	stop()

	// Statements that waited for a lock are counted when they end.
	time.Sleep(3 * tick)
	end := a.instance(t, c.server)
	added, total := addedTime(start, healthy, end)
	for _, class := range slices.Sorted(maps.Keys(added)) {
		if share := added[class] / total; share >= 0.005 {
			t.Logf("%.0f%% of %.1f added seconds are %s", 100*share, total, class)
		}
	}
	if d.finding == "cpu-throttled" { // a throttled server also reads its requests late
		added[d.class] += added["queued"]
	}
	require.Greater(t, total, 2.0, "added seconds")
	assert.GreaterOrEqual(t, added[d.class]/total, 0.8, "share of the class %s", d.class)
	if d.class == "disk" {
		assert.Greater(t, end.Traffic.TimeSplit.DiskReadBytes, healthy.Traffic.TimeSplit.DiskReadBytes, "bytes read from disk")
	}
}

func findings(t *testing.T, a *agent, id string) (kinds []string) {
	var page struct{ Findings []struct{ Kind string } }
	require.NoError(t, json.Unmarshal(a.ctl(t, "explain", id, "-o", "json"), &page))
	for _, f := range page.Findings {
		kinds = append(kinds, f.Kind)
	}
	return kinds
}

// addedTime returns how many more seconds the statements between healthy and end took than as many calls of the
// same digests took between start and healthy, by wait class and in total.
func addedTime(start, healthy, end instance) (byClass map[string]float64, total float64) {
	find := func(in instance, id string) digest {
		if i := slices.IndexFunc(in.Digests, func(d digest) bool { return d.ID == id }); i >= 0 {
			return in.Digests[i]
		}
		return digest{}
	}
	byClass = map[string]float64{}
	for _, last := range end.Digests {
		first, middle := find(start, last.ID), find(healthy, last.ID)
		scale := float64(last.calls()-middle.calls()) / float64(max(1, middle.calls()-first.calls()))
		added := func(first, middle, last float64) float64 { return last - middle - scale*(middle-first) }
		total += added(first.seconds(), middle.seconds(), last.seconds())
		for class, seconds := range last.TimeSplit.byClass() {
			byClass[class] += added(first.TimeSplit.byClass()[class], middle.TimeSplit.byClass()[class], seconds)
		}
	}
	// A class that shrank, because the machine was busier during the baseline, must not raise the share of the others.
	grown := 0.0
	for class, seconds := range byClass {
		byClass[class] = max(0, seconds)
		grown += byClass[class]
	}
	return byClass, max(total, grown)
}

// setCPU gives a cgroup the limit that the faults require, and the highest weight, so that other work on the machine
// does not make the server wait for a CPU.
func setCPU(t *testing.T, cgroup string) {
	dir, files := "/sys/fs/cgroup", map[string]string{"cpu.max": "200000 100000", "cpu.weight": "10000"}
	if _, err := os.Stat("/sys/fs/cgroup/cgroup.controllers"); err != nil {
		dir, files = "/sys/fs/cgroup/cpu", map[string]string{"cpu.cfs_quota_us": "200000", "cpu.shares": "262144"}
	}
	for name, value := range files {
		require.NoError(t, os.WriteFile(filepath.Join(dir, cgroup, name), []byte(value), 0))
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
