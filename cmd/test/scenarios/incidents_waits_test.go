//go:build scenario

package scenarios

import (
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed/expect"
)

// addedWaits says how the agent must measure the time that an incident adds.
type addedWaits struct {
	// finding is the kind of the first finding, and classes must get most of the added time.
	finding string
	classes []string
	// relief ends the incident, because statements are counted when they end.
	relief func(*ledger)
}

func lockWaits(relief func(*ledger)) *addedWaits {
	return &addedWaits{"lock-shaped-wait", []string{"asleep"}, relief}
}

func (w *addedWaits) check(k *ledger, findings []expect.Finding) {
	const ticksToCount = 3 * time.Second
	if assert.NotEmpty(k.bed.T, findings) {
		assert.Equal(k.bed.T, w.finding, findings[0].Kind, findings[0].Title)
	}
	w.relief(k)
	time.Sleep(ticksToCount)
	added := expect.Added(k.atStart, k.atTrigger, k.times())
	k.bed.T.Logf("%s: added seconds: %.1f", k.Name, added.Total)
	assert.NoError(k.bed.T, added.Check(w.classes...))
}

func (k *ledger) times() expect.Times {
	times, err := expect.ReadTimes([]byte(k.ctl("instances", "-o", "json")), k.Name)
	require.NoError(k.bed.T, err)
	return times
}

func (k *ledger) ctl(args ...string) string {
	out, err := k.bed.Ctl(args...)
	require.NoError(k.bed.T, err, out)
	return out
}

// injecting returns a trigger that starts one of the agent's faults, which stopFault ends.
func injecting(kind string, parameters ...string) func(*ledger) {
	args := []string{"fault", "start", kind, "--duration=2m"}
	for _, p := range parameters {
		args = append(args, "--set", p)
	}
	return func(k *ledger) { k.ctl(append(args, "default/"+k.Name+"/main", "--uid", k.Name)...) }
}

func stopFault(k *ledger) { k.ctl("fault", "stop", k.Name) }

// repeated is a statement that some clients repeat, with a pause of about this length after each reply.
// Each :id becomes a random row of the table of notes.
type repeated struct {
	statement string
	clients   int
	pause     time.Duration
}

func repeating(all ...repeated) workload {
	const rows = 20_000
	return func(k *ledger) func() {
		return func() {
			for _, r := range all {
				k.loop("teller", r.clients, 0, func(s *ledgerSession) {
					k.timed(running(strings.ReplaceAll(r.statement, ":id", fmt.Sprint(rand.N(rows)))), s)
					time.Sleep(r.pause/2 + rand.N(r.pause))
				})
			}
		}
	}
}

// slowReader is a connection that reads about 3 MB per second while slow is set.
type slowReader struct {
	net.Conn
	slow *atomic.Bool
}

func newSlowReader(socket *net.TCPConn, slow *atomic.Bool) (net.Conn, error) {
	// Otherwise the buffer grows until it holds a whole reply, and the server never waits.
	const buffer = 128 << 10
	return slowReader{socket, slow}, socket.SetReadBuffer(buffer)
}

func (c slowReader) Read(p []byte) (int, error) {
	const perByte = 300 * time.Nanosecond
	n, err := c.Conn.Read(p)
	if c.slow.Load() {
		time.Sleep(time.Duration(n) * perByte)
	}
	return n, err
}

var (
	postgresNotes = []string{
		"create table account as select id, repeat('x', 1000) as note from generate_series(0, 19999) id",
		"alter table account add primary key (id)", "vacuum analyze account",
	}
	mysqlNotes  = []string{"create table account (id int primary key, note text)"}
	noteLookups = repeated{"select note from account where id = :id", 4, 40 * time.Millisecond}
)

// waitIncidents have one cause each, and little else that takes time.
func waitIncidents() map[string]incident {
	all := map[string]incident{
		"postgresql-heavy-query": {
			millicores: 500, schema: postgresNotes, load: repeating(noteLookups), cause: []string{titled("statement")},
			trigger: injecting("query-burst", "weight=heavy", "rate=40"),
			waits:   &addedWaits{"cpu-heavy-statement", []string{"cpu"}, stopFault},
		},
		"postgresql-slow-client": slowClient("postgresql", postgresNotes, noteLookups, "select * from account"),
		"redis-slow-client": slowClient("redis", []string{"setrange large 20000000 x"},
			repeated{"get key-:id", 4, 40 * time.Millisecond}, "get large"),
	}
	for _, engine := range []string{"mysql", "mariadb"} {
		all[engine+"-table-lock"] = incident{
			engine: engine, schema: mysqlNotes, cause: []string{titled(`\block`)},
			load:    repeating(noteLookups, repeated{"update account set note = null where id = :id", 4, 40 * time.Millisecond}),
			trigger: injecting("table-lock", "table=shop.account"), waits: lockWaits(stopFault),
		}
	}

	// Each of these needs more CPU time than a throttled server gets in one period.
	for engine, statement := range map[string]string{
		"postgresql": "select count(md5(i::text)) from generate_series(1, 40000) i",
		"mysql":      "select benchmark(120000, md5(:id))",
		"mariadb":    "select benchmark(120000, md5(:id))",
		"redis":      "eval string.gsub(string.rep('x',50000),'.',redis.sha1hex) 0",
		"mongodb": `{"aggregate": 1, "cursor": {}, "pipeline": [{"$documents": [{"n": 200000}]}, {"$project": {"sum": {"$reduce":
			{"input": {"$range": [0, "$n"]}, "initialValue": 0, "in": {"$add": ["$$value", "$$this"]}}}}}]}`,
	} {
		all[engine+"-throttled"] = throttled(engine, repeated{statement, 2, 400 * time.Millisecond})
	}

	for name, in := range all {
		in.empty = true
		in.happened = served
		all[name] = in
	}
	return all
}

func slowClient(engine string, schema []string, small repeated, large string) incident {
	return incident{
		engine: engine, schema: schema, load: repeating(small, repeated{large, 1, time.Second}), cause: []string{titled("client")},
		setup:   func(k *ledger) { k.slowReads = new(atomic.Bool) },
		trigger: func(k *ledger) { k.slowReads.Store(true) },
		waits:   &addedWaits{"client-blocked", []string{"client"}, func(k *ledger) { k.slowReads.Store(false) }},
	}
}

func throttled(engine string, computing repeated) incident {
	in := incident{
		engine: engine, load: repeating(computing), cause: []string{titled("throttled")},
		trigger: injecting("cpu-throttle", "cpu=0.1"),
		// A throttled server also reads its requests late.
		waits: &addedWaits{"cpu-throttled", []string{"run_queue", "queued"}, stopFault},
	}
	if engine == "postgresql" {
		in.schema = postgresNotes
		in.load = repeating(computing, noteLookups)
	}
	return in
}
