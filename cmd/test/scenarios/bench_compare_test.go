//go:build scenario

package scenarios

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// benchedChange is a change with what it should do to the clients.
type benchedChange struct {
	siteLayout
	make func(*changeSite)
	// culprit matches the reason of a harmful change, which starts with the statement or the client. It is empty for a
	// harmless one.
	culprit string
}

var (
	onPostgres = siteLayout{engine: "postgresql"}
	onMySQL    = siteLayout{engine: "mysql"}
	onMariaDB  = siteLayout{engine: "mariadb"}
	onRedis    = siteLayout{engine: "redis"}
)

func withReplica(l siteLayout, args string) siteLayout {
	l.replica = &args
	return l
}

func executing(statements string) func(*changeSite) {
	return func(s *changeSite) { s.sql(statements) }
}

func releasing(stream, statement string) func(*changeSite) {
	return func(s *changeSite) { s.release(stream, statement) }
}

func scaling(factor float64, streams ...string) func(*changeSite) {
	return func(s *changeSite) { s.scale(factor, streams...) }
}

const (
	blamesRead    = `"select balance`
	blamesWrite   = `"update account`
	blamesAccount = blamesRead + "|" + blamesWrite
	blamesReport  = `"select count`
	blamesBatch   = `batch.* no longer connects`
	// everyTwentieth of the writes is 1.2% of all calls.
	everyTwentieth = "ALTER TABLE account ADD CONSTRAINT frozen CHECK (id % 20 <> 0 OR note = 'frozen' AND balance = 0)"
	freezeAccounts = "UPDATE account SET balance = 0, note = 'frozen' WHERE id % 20 = 0; "
)

var harmfulChanges = map[string]benchedChange{
	"pg-parameter":     {onPostgres, executing(disableIndexScans), blamesAccount},
	"pg-slow-primary":  {withReplica(onPostgres, withoutIndexScans), (*changeSite).switchOver, blamesAccount},
	"pg-dropped-index": {onPostgres, executing("ALTER TABLE account DROP CONSTRAINT account_pkey"), blamesAccount},
	"pg-more-rows":     {onPostgres, executing("INSERT INTO payment SELECT * FROM payment; VACUUM payment"), blamesReport},
	"pg-trigger": {onPostgres, executing(`CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS
		$$ BEGIN PERFORM count(*) FROM payment; RETURN NEW; END $$;
		CREATE TRIGGER audit BEFORE UPDATE ON account FOR EACH ROW EXECUTE FUNCTION audit()`), blamesWrite},
	"pg-slow-release": {onPostgres, releasing("read", "SELECT balance, note FROM account a WHERE a.id + 0 = ID"), blamesRead},
	"pg-synchronous": {withReplica(onPostgres, "-c recovery_min_apply_delay=3"), executing(
		"ALTER SYSTEM SET synchronous_standby_names = '*';\nALTER SYSTEM SET synchronous_commit = remote_apply;\nSELECT pg_reload_conf()",
	), blamesWrite},
	"pg-constraint":    {onPostgres, executing("BEGIN; LOCK account; " + freezeAccounts + everyTwentieth + "; COMMIT"), blamesWrite},
	"pg-renamed-table": {onPostgres, executing("ALTER TABLE rate RENAME TO rates"), `"select value`},
	"pg-cut-off":       {onPostgres, (*changeSite).cutOffBatch, blamesBatch},

	"my-dropped-index": {onMySQL, executing("ALTER TABLE account DROP KEY by_id"), blamesAccount},
	"my-constraint":    {onMySQL, executing("LOCK TABLES account WRITE; " + freezeAccounts + everyTwentieth), blamesWrite},
	"my-more-rows":     {onMariaDB, executing("INSERT INTO payment SELECT * FROM payment"), blamesReport},
	"my-trigger": {onMariaDB, executing(
		"CREATE TRIGGER audit BEFORE UPDATE ON account FOR EACH ROW SET @n = (SELECT count(*) FROM payment WHERE branch = 1)",
	), blamesWrite},
	"my-cut-off": {onMariaDB, (*changeSite).cutOffBatch, blamesBatch},

	"redis-longer-list": {onRedis, executing(redisPayments + "\n" + redisPayments), `"lrem`},
	"redis-wrong-type": {onRedis, executing(
		`EVAL "for i = 1, 1000, 50 do redis.call('del', 'account:' .. i) redis.call('sadd', 'account:' .. i, 1) end" 0`,
	), `"get|"incr`},
	"redis-slow-release": {onRedis, releasing("read", "LPOS payment itemID"), `"lpos`},
	"redis-cut-off":      {onRedis, (*changeSite).cutOffBatch, blamesBatch},
	"redis-one-shard": {siteLayout{engine: "redis", shards: 16}, func(s *changeSite) {
		s.members[11].Query(redisPayments + "\n" + redisPayments)
	}, `"lrem.*s11`},
}

var harmlessChanges = map[string]benchedChange{
	"pg-nothing":         {onPostgres, func(*changeSite) {}, ""},
	"pg-doubled":         {onPostgres, scaling(2), ""},
	"pg-switchover":      {withReplica(onPostgres, ""), (*changeSite).switchOver, ""},
	"pg-rolling-restart": {withReplica(onPostgres, ""), (*changeSite).rollingRestart, ""},
	"pg-work-mem":        {onPostgres, executing("ALTER SYSTEM SET work_mem = '16MB';\nSELECT pg_reload_conf()"), ""},
	"pg-new-column":      {onPostgres, executing("ALTER TABLE account ADD COLUMN branch int"), ""},
	"pg-new-index":       {onPostgres, executing("CREATE INDEX ON payment (branch)"), ""},
	"pg-release":         {onPostgres, releasing("read", "SELECT a.balance, a.note FROM account a WHERE a.id = ID"), ""},
	"pg-new-report": {onPostgres, func(s *changeSite) {
		s.addStream("new", s.members[0], "SELECT sum(balance) FROM account", time.Second)
	}, ""},
	"pg-new-clients": {onPostgres, func(s *changeSite) {
		old := s.teller
		s.teller = startClientPod(s.Bed, s.name+"-teller-1")
		old.stop()
		s.startTeller()
		old.pod.Delete()
	}, ""},

	"my-doubled":     {onMySQL, scaling(2), ""},
	"my-restart":     {onMariaDB, (*changeSite).rollingRestart, ""},
	"my-heavier-mix": {onMariaDB, scaling(4, "report"), ""},
	"my-new-index":   {onMariaDB, executing("CREATE INDEX by_branch ON payment (branch)"), ""},
	"my-halved":      {onMariaDB, scaling(0.5), ""},

	"redis-doubled":     {onRedis, scaling(2), ""},
	"redis-setting":     {onRedis, executing("CONFIG SET maxmemory 200mb"), ""},
	"redis-heavier-mix": {onRedis, scaling(4, "report"), ""},
	"redis-restart": {onRedis, func(s *changeSite) {
		s.sql("SAVE")
		s.rollingRestart()
	}, ""},
	"redis-switchover": {withReplica(onRedis, ""), (*changeSite).switchOver, ""},
}

// benchedResult is what Mooring and the clients say about one change.
type benchedResult struct {
	benchedChange
	report  *query.Comparison
	clients clientsJudgment
	took    time.Duration
}

// TestBenchCompare makes all changes side by side, each on a database of its own. The clients' logs judge whether a
// change was harmful.
func TestBenchCompare(t *testing.T) {
	const (
		history  = 80 * time.Second
		evidence = 95 * time.Second
	)

	options := changeBed
	options.Alone = true
	testbed.Run(t, options, func(b *testbed.Bed) {
		b.SetPodWeight(16)

		changes := maps.Clone(harmfulChanges)
		maps.Copy(changes, harmlessChanges)
		selected := regexp.MustCompile(os.Getenv("MOORING_TEST_CASES"))
		maps.DeleteFunc(changes, func(name string, _ benchedChange) bool { return !selected.MatchString(name) })

		var opened sync.WaitGroup
		var mu sync.Mutex
		results := map[string]benchedResult{}
		cases := map[string]func(*testbed.Bed){}
		for name, c := range changes {
			opened.Add(1)
			cases[name] = func(b *testbed.Bed) {
				isOpen := sync.OnceFunc(opened.Done)
				defer isOpen()

				// The starts of the other servers must not slow the earlier period.
				s := openSite(b, name, c.siteLayout)
				isOpen()
				opened.Wait()
				s.startTraffic(c.siteLayout)
				time.Sleep(history)

				start := time.Now()
				c.make(s)
				time.Sleep(evidence)

				// One at a time, so that the time is that of the command.
				mu.Lock()
				defer mu.Unlock()
				asked := time.Now()
				r := s.report("--change", start.Format(time.RFC3339))
				results[name] = benchedResult{c, r, judgeStreams(s.streams, start, r.After.From), time.Since(asked)}
			}
		}

		b.Together(cases)
		scoreChanges(b.T, results)
	})
}

// streamKind is the same for the streams of all sites that send the same statement to the same kind of server.
func streamKind(engine, stream string) string {
	name, _, _ := strings.Cut(stream, "-")
	return strings.Replace(engine, "mariadb", "mysql", 1) + " " + name
}

// machineDrift returns the median slowdown of each kind of stream on all sites. A change affects only a few of them,
// so that is the slowdown of the machine.
func machineDrift(results map[string]benchedResult) map[string]float64 {
	all := map[string][]float64{}
	for _, r := range results {
		for stream, slowdown := range r.clients.slowdowns {
			kind := streamKind(r.engine, stream)
			all[kind] = append(all[kind], slowdown)
		}
	}

	drift := map[string]float64{}
	for kind, slowdowns := range all {
		const minSites = 5

		slices.Sort(slowdowns)
		drift[kind] = 1
		if len(slowdowns) >= minSites {
			drift[kind] = slowdowns[(len(slowdowns)-1)/2]
		}
	}
	return drift
}

func scoreChanges(t *testing.T, results map[string]benchedResult) {
	harmful := map[query.Verdict]int{}
	harmless := map[query.Verdict]int{}
	var blamed, harmfulTotal, unconfirmed int

	drift := machineDrift(results)
	t.Logf("the machine's drift: %v", drift)

	for _, name := range slices.Sorted(maps.Keys(results)) {
		r := results[name]
		var slowest float64
		for stream, slowdown := range r.clients.slowdowns {
			slowest = max(slowest, slowdown/drift[streamKind(r.engine, stream)])
		}
		harmed := slowest >= 1.5 || r.clients.errorShare >= 0.01 || r.clients.locked

		t.Logf("%-20s %-7s in %v; clients: %.2fx, %.1f%% errors; %s",
			name, r.report.Verdict.Text(), r.took.Round(time.Millisecond), slowest, 100*r.clients.errorShare, r.report.Reason)
		if r.report.Verdict != query.AsGood && r.culprit == "" || r.report.Verdict != query.Worse && r.culprit != "" {
			t.Log("\n" + screen.Sections(screen.Comparison{Columns: 160, Zone: time.UTC}.Sections(r.report)...))
		}

		if harmed != (r.culprit != "") {
			t.Logf("%s: the clients' log contradicts the list, and counts", name)
			unconfirmed++
		}
		if !harmed {
			harmless[r.report.Verdict]++
			continue
		}

		harmfulTotal++
		harmful[r.report.Verdict]++
		if r.culprit != "" && regexp.MustCompile("(?i)"+r.culprit).MatchString(r.report.Reason) {
			blamed++
		}
	}

	fmt.Printf("harmful: %v, with the right statement or client first in %d; harmless: %v; not as listed: %d\n",
		harmful, blamed, harmless, unconfirmed)
	assert.Equal(t, harmfulTotal, harmful[query.Worse], "every harmful change is worse")
	assert.GreaterOrEqual(t, blamed, harmfulTotal-2, "the right statement is first")
	assert.LessOrEqual(t, harmless[query.Worse], 1, "harmless changes that are worse")
	assert.LessOrEqual(t, harmless[query.Unknown], 2, "harmless changes that are unknown")
}
