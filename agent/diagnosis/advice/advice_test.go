package advice

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/locktree"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

func TestEveryActionIsWordedForItsReader(t *testing.T) {
	for name := range templates {
		for _, engine := range []state.Engine{state.PostgreSQL, state.MySQL, state.TiDB, state.Redis, state.MongoDB} {
			text := Reader{Engine: engine, Kubectl: true}.Next(Advice{{name, "tls-missed"}})
			assert.NotRegexp(t, `^$|\$|mooringctl| \(\)`, text, "%s for %s", name, engine)
			if engine == state.Redis || engine == state.MongoDB {
				assert.NotRegexp(t, "EXPLAIN|LIMIT|vacuum that", text, "%s for %s", name, engine)
			}
			// Redis gets no plans, has no gateway, and reports no examined rows.
			unused := []Advice{CreateIndex, SeePlan, SelectOneShard, IndexAppliedTable}
			if engine == state.Redis && !slices.ContainsFunc(unused, func(a Advice) bool { return a[0].Action == name }) {
				assert.NotRegexp(t, `\bplans?\b|index`, text, name)
			}
		}
	}

	for _, replaced := range wireTemplates {
		for name := range replaced {
			assert.Contains(t, templates, name)
		}
	}
	assert.Empty(t, Reader{}.Next(CheckPlan.Then(Advice{{Action: "of-a-later-release"}})))
}

func TestCommandsFitTheReaderAndTheOwner(t *testing.T) {
	selected := trendbook.Owner{Pod: "db-0", Policy: "shop/db"}
	managed := trendbook.Owner{Pod: "db-0", Policy: "shop/db", Kubelet: true}
	const resize = "kubectl mooring resize -n shop --policy db --pods db-0 --cpu 1500m"
	for r, want := range map[Reader]string{
		{ID: "db", Owner: selected}:             "mooringctl resize db --cpu 1500m.*mooringctl top",
		{Owner: managed}:                        resize + ".*mooringctl top",
		{Owner: selected, Kubectl: true}:        resize + ".*kubectl mooring top",
		{Owner: trendbook.Owner{Kubelet: true}}: "the kubelet manages it",
		{Kubectl: true}:                         "select the pod with a DatabasePolicy to resize it",
	} {
		assert.Regexp(t, "is intended, raise the limit: "+want, r.Next(LimitCaller.Then(RaiseCPU.With(1500))))
	}

	assert.Regexp(t, "DatabasePolicy to pin it$", Reader{Owner: managed}.Next(MigrateMemory))
	assert.Regexp(t, "bound; mooringctl doctor", Reader{}.Next(AssumeLowerBound.Then(CheckProbeCapacity)))
}

// Stored incidents contain these names.
func TestCompatActionNames(t *testing.T) {
	contract.Check(t, "actions", slices.Collect(maps.Keys(templates)))
}

func TestLockViewsShowTheWait(t *testing.T) {
	for _, c := range []struct {
		engine       state.Engine
		family       locktree.Family
		shows, empty string
	}{
		{state.MySQL, locktree.RowLock, "sys.innodb_lock_waits", "metadata_locks"},
		{state.MySQL, locktree.TableLock, "metadata_locks", "innodb_lock_waits"},
		{state.MySQL, locktree.Advisory, "IS_USED_LOCK", "innodb"},
		{state.MariaDB, locktree.RowLock, "information_schema.innodb_lock_waits", "performance_schema"},
		{state.MariaDB, locktree.TableLock, "innodb_trx", "innodb_lock_waits"},
		{state.MariaDB, locktree.Advisory, "IS_USED_LOCK", "innodb"},
		{state.TiDB, locktree.RowLock, "data_lock_waits", "tidb_mdl_view"},
		{state.TiDB, locktree.TableLock, "tidb_mdl_view", "data_lock_waits"},
	} {
		text := Reader{Engine: c.engine}.Next(confirmBlocker.ForLock(c.family))
		assert.Contains(t, text, c.shows)
		assert.NotContains(t, text, c.empty)
	}
}

// TestLockViewsPerEngine covers each row of the engine table, so that a new engine cannot be missed.
func TestLockViewsPerEngine(t *testing.T) {
	same := map[state.Engine]state.Engine{state.Percona: state.MySQL, state.Valkey: state.Redis}
	// Without a login, the kind of lock is unknown.
	views := map[state.Engine]string{
		state.MySQL: "PROCESSLIST.*metadata_locks.*innodb_lock_waits", state.MariaDB: "PROCESSLIST.*innodb_trx.*lock_waits",
		state.TiDB: "data_lock_waits.*tidb_mdl_view", state.PostgreSQL: "pg_locks", state.OpenGauss: "pg_locks",
		state.MongoDB: "writeConflicts", state.Redis: "SLOWLOG", state.OceanBase: "OB_LOCKS",
	}
	general := lockViews("", anyLock)
	for _, f := range state.Engines() {
		engine := f.Engine
		protocol := state.Engine(f.Wire)
		if original, ok := same[engine]; ok {
			for _, kind := range []string{anyLock, rowLock, tableLock, advisoryLock} {
				assert.Equal(t, lockViews(original, kind), lockViews(engine, kind), "%s, %q lock", engine, kind)
			}
			continue
		}

		want, listed := views[engine]
		if !listed {
			assert.False(t, engine == protocol || engine.Description().Inspected, "set LockViews for %s, and list them here", engine)
			assert.Equal(t, general, lockViews(engine, anyLock), "list the lock views of %s here", engine)
			continue
		}

		assert.Regexp(t, want, Reader{Engine: engine}.Next(confirmBlocker), engine)
		if engine != protocol {
			assert.NotEqual(t, lockViews(protocol, anyLock), lockViews(engine, anyLock), "%s has views of its own", engine)
		}
	}
}

func TestErrorsNameWhatToChange(t *testing.T) {
	for engine, codes := range map[state.Engine]map[string]string{
		state.MySQL:      {"1461": "close.*max_prepared_stmt_count", "1290": "read_only", "1054": "schema", "9999": "log"},
		state.TiDB:       {"1205": "data_lock_waits"},
		state.PostgreSQL: {"53200": "max_locks_per_transaction", "2200H": "bigint"},
		state.Redis:      {"OOM": "raise maxmemory", "MISCONF": "INFO persistence", "READONLY": "reconnect"},
		state.MongoDB:    {"292": "allowDiskUse", "112": "retry those that fail$"},
	} {
		for code, want := range codes {
			assert.Regexp(t, want, Reader{Engine: engine}.Next(FixError.With(code)))
		}
	}
}

func TestUnreadTLSNeedsNoOtherMetricsWithALogin(t *testing.T) {
	next := func(e state.Engine, counted bool) string {
		return Reader{Engine: e}.Next(ForGaps(state.Unread{Encrypted: 1}.Gaps(1, e), counted))
	}
	assert.Contains(t, next(state.FerretDB, true), "already supplies the error rate")
	assert.Contains(t, next(state.FerretDB, false), "the server's own counters")
	assert.Contains(t, next(state.MySQL, true), "tlsText")
	assert.Contains(t, next(state.TiDB, true), "tlsText")
}

func TestAdviceFollowsTheTimeSplit(t *testing.T) {
	for split, want := range map[state.TimeSplit]Advice{
		{CPU: 2, Disk: 1, DiskReadBytes: 1}: CheckPlan,
		{CPU: 1, Disk: 2, DiskReadBytes: 1}: checkReads,
		{Disk: 1}:                           checkWrites,
		{Asleep: 1, DiskReadBytes: 1}:       checkSleep,
		{Unattributed: 1}:                   checkUnknownTime.Then(CheckPlan),
	} {
		assert.Equal(t, want, ForSplit(split), split)
	}
}

func TestABlockerIsEndedOnlyIfThatIsSafe(t *testing.T) {
	b := &state.Blocking{Chain: make([]state.ChainLink, 1)}
	assert.Equal(t, listSessions, ForBlocker(b, true, true))
	b.Chain[0].EndCommand = "KILL 7"
	assert.Regexp(t, `20 seconds\): KILL 7$`, Reader{Engine: state.TiDB}.Next(ForBlocker(b, true, true)))
	assert.Regexp(t, `work: KILL 7$`, Reader{Engine: state.MySQL}.Next(ForBlocker(b, true, true)))
	assert.Equal(t, listSessions, ForBlocker(b, true, false))
	b.Guess = true
	assert.Equal(t, confirmBlocker, ForBlocker(b, true, true))
	b.Guess = false
	b.Chain[0].Text = "commit"
	assert.Contains(t, Reader{}.Next(ForBlocker(b, true, true)), "do not end")
	assert.Equal(t, reviewBlocker, ForBlocker(b, false, false))
}
