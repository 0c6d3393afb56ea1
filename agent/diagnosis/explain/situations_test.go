package explain

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

// change modifies a step of the calm history.
type change = func(*trend.Summary)

type split = state.TimeSplit

const ms = time.Millisecond

// minute is the calm history, with changes in its last minute.
func minute(changes ...change) trendbook.History { return calm(6, changes...) }

// always is the calm history, with changes in every step.
func always(changes ...change) trendbook.History { return calm(120, changes...) }

// ago applies changes to the steps that started between two numbers of steps ago.
func ago(from, to time.Duration, changes ...change) change {
	return func(p *trend.Summary) {
		for _, change := range changes {
			if age := now.Sub(p.Start); age <= from*step && age >= to*step {
				change(p)
			}
		}
	}
}

func before(changes ...change) change { return ago(120, 7, changes...) }
func during(changes ...change) change { return ago(6, 1, changes...) }

func on(e state.Engine, h trendbook.History) trendbook.History {
	h.Engine = string(e)
	return h
}

func operation(id, name string) change {
	return func(p *trend.Summary) { p.Digest(id).Operation = name }
}
func rows(id string, n uint64) change { return func(p *trend.Summary) { p.Digest(id).Rows = n } }
func waited(t split) change           { return spending(orders, 0, t) }
func noClients(p *trend.Summary) {
	p.Total = trend.Counts{}
	p.Digests = nil
	p.Activity.Transactions = 0
}
func probeFails(p *trend.Summary)         { p.Replication.ProbeFailing = true }
func asynchronous(p *trend.Summary)       { p.Replication.Asynchronous = true }
func lagging(p *trend.Summary)            { p.Replication.Delay = 2 * step }
func killed(p *trend.Summary)             { p.OOMKills = 1 }
func largeReplies(p *trend.Summary)       { p.Activity.SentBytes = 1 << 30 }
func slowFsync(p *trend.Summary)          { p.Fsync.Sum = 9 * seconds }
func spilling(p *trend.Summary)           { p.Activity.TempBytes = 1 << 30 }
func reading(p *trend.Summary)            { p.Activity.ReadBytes = 1 << 30 }
func missing(p *trend.Summary)            { p.Activity.CacheMisses = 9000 }
func vacuuming(p *trend.Summary)          { p.Sessions.Tasks = []state.Task{state.TaskVacuum} }
func lessMemory(p *trend.Summary)         { p.Limits.MemoryBytes = 6 << 30 }
func littleMemory(p *trend.Summary)       { p.Limits.MemoryInUse = 7600 << 20 }
func longerTransactions(p *trend.Summary) { p.Activity.TransactionTime *= 50 }
func roundTrip(d time.Duration) change    { return func(p *trend.Summary) { p.Activity.RoundTrip = d } }

const hungStorage = "critical io-slow: the storage .* does not respond$"

func hungVolume(threads int) change {
	return func(p *trend.Summary) { p.HungVolume = state.HungVolume{Unanswered: step, Threads: threads} }
}

func event(kind state.ChangeKind) change {
	return func(p *trend.Summary) { p.Changes = []state.Change{{Time: p.Start, Kind: kind, Detail: "its detail"}} }
}

func errorsOf(id, code string, n uint64) change {
	return func(p *trend.Summary) {
		p.Total.Errors += n
		p.Digest(id).Errors += n
		p.Codes = append(p.Codes, trend.Code{Code: code, Count: n})
	}
}

func autocommitting(p *trend.Summary) {
	p.Activity.Transactions = 0
	p.Activity.TransactionTime = 0
}

func pausing(id string, d time.Duration) change {
	return func(p *trend.Summary) {
		p.Total.Idle = d
		p.Digest(id).Idle = d
	}
}

func transaction(calls uint64, ids ...string) change {
	return func(p *trend.Summary) {
		t := state.Template{ID: ids[0], Calls: calls, Statements: calls * uint64(len(ids)), Busy: step, Idle: p.Total.Idle}
		for _, id := range ids {
			t.Steps = append(t.Steps, state.TemplateStep{Digest: id, Calls: calls})
		}
		p.Templates = append(p.Templates, t)
	}
}

func running(id string, t split) change {
	return func(p *trend.Summary) {
		spend(p, id, 0, split{})
		d := p.Digest(id)
		d.Unfinished = t.Total()
		d.Load = new(d.Time.Plus(t))
		p.Total.Unfinished = t.Total()
		p.LoadSplit = p.Total.Time.Plus(t)
		p.CPU.Total = p.CPU.Total + t.CPU
		p.Running = append(p.Running, state.RunningStatement{Digest: id, Age: time.Minute, Blocked: t.Client > 0})
	}
}

var analyst = state.Session{ID: 7, Application: "analyst", State: state.SessionIdleInTransaction, TransactionAge: time.Minute}

func openTransaction(p *trend.Summary) { p.Sessions.Oldest = &analyst }

func holding(of state.Held, kind state.HolderKind) change {
	return func(p *trend.Summary) { p.Sessions.Holders = []state.Holder{{Of: of, Kind: kind, Session: analyst}} }
}

func blockedBy(root state.Session, longest time.Duration) change {
	return func(p *trend.Summary) {
		waiter := state.ChainLink{Depth: 1, Session: state.Session{Digest: orders, Age: longest}}
		p.Sessions.Blocking = &state.Blocking{
			Time: p.End(), Waiting: 2, Longest: longest, Chain: []state.ChainLink{{Session: root}, waiter, waiter},
		}
	}
}

// oneWaiter leaves a schema change as the only waiter of a chain.
func oneWaiter(wait string) change {
	return func(p *trend.Summary) {
		b := p.Sessions.Blocking
		b.Waiting = 1
		b.Chain[2].Session = state.Session{Digest: another, Wait: wait}
		p.Running = []state.RunningStatement{{Digest: another, Operation: "ddl", Age: step}}
	}
}

func guessed(p *trend.Summary)     { p.Sessions.Blocking.Guess = true }
func newRoot(p *trend.Summary)     { p.Sessions.Blocking.Chain[0].ID = uint64(p.Start.Unix()) }
func runs(id string) state.Session { return state.Session{State: state.SessionRunning, Digest: id} }

func supplied(kind state.SupplyKind, name string, used, limit int64) change {
	return func(p *trend.Summary) {
		p.Supplies = []state.Supply{{Kind: kind, Name: name, Used: used, Limit: limit}}
	}
}

func pool(size, waiting, unaccepted int32) change {
	return func(p *trend.Summary) {
		p.PoolSize = size
		p.PoolWaiting = waiting
		p.Unaccepted = unaccepted
	}
}

// candidates wait for a session that ran the same statement.
func candidates(name string) change {
	return func(p *trend.Summary) {
		waiting(another, "Lock:tuple", "broker")(p)
		p.Sessions.Blocking.Chain[0].Digest = another
		p.Running[0].Operation = name
	}
}

func bloating(p *trend.Summary) { waited(split{CPU: 2*step - now.Sub(p.Start)/5})(p) }

var (
	dearer      = waited(split{CPU: step})
	onDisk      = waited(split{Disk: step})
	fromDisk    = waited(split{Disk: step, DiskReadBytes: 1 << 30})
	rowLocks    = reporting("Lock:tuple")
	slowCommits = spending(commit, 0, split{Asleep: 2 * step})
	cheap       = spending(another, 1000, split{CPU: 100 * ms})
	costly      = spending(another, 500, split{CPU: 8 * seconds})
	largeQuery  = spending(another, 20, split{CPU: 2 * step})
	fewer       = spending(orders, 100, split{CPU: 100 * ms})
	fullVolume  = supplied(state.SupplySpace, "data", 1<<30, 1<<30)
)

// situation is a history, and a pattern for its warnings. Each is a line with its severity, kind and title. The
// expected results are model-labelled.
type situation struct {
	name    string
	history trendbook.History
	want    string
}

const noWarning = ""

func lateWork() []situation {
	return []situation{
		{"a batch on spare CPUs", minute(largeQuery, operation(another, "update")), noWarning},
		{"one long report", minute(running(another, split{CPU: step}), operation(another, "select")), noWarning},
		{"a small new query", minute(newReport, operation(another, "select")), noWarning},
		{"a query that dwarfs the rest", minute(largeQuery, operation(another, "select")), "warning cpu-heavy.*new heavy"},
		{
			"the same query has run before",
			always(ago(90, 90, largeQuery), during(largeQuery, operation(another, "select"))),
			noWarning,
		},
		{
			"many cheap new queries",
			minute(spending(another, 90000, split{CPU: 2 * step}), operation(another, "select")),
			noWarning,
		},
		{
			"a job whose calls vary",
			calm(12, spending(another, 10, split{CPU: seconds}), during(spending(another, 0, split{CPU: 8 * seconds}))),
			noWarning,
		},
		{"a recent lookup gets slow", calm(12, cheap, during(costly)), "warning cpu-heavy.*more expensive"},
		{
			"an old report gets slow",
			always(newReport, during(spending(another, 0, split{CPU: 3 * step}))),
			"warning cpu-heavy.*4.75x",
		},
		{
			"a long poll waits longer",
			always(spending(another, 10, split{Asleep: step}), operation(another, "select"),
				during(spending(another, 0, split{Asleep: 4 * step}))),
			noWarning,
		},
		{
			"a contended update waits longer",
			always(spending(another, 10, split{Asleep: step}), operation(another, "update"),
				during(spending(another, 0, split{Asleep: 4 * step}))),
			"warning lock.*or for a synchronous replica",
		},
		{
			"an import with the usual digest",
			always(operation(orders, "insert"), rows(orders, 1000), during(dearer, rows(orders, 90000))),
			noWarning,
		},
		{
			"more rows",
			always(rows(orders, 1000), during(dearer, rows(orders, 90000), waited(split{Client: step}))),
			".* cpu-heavy.*returns more rows",
		},
		{
			"an update of more rows",
			always(operation(orders, "update"), during(dearer, rows(orders, 90000))),
			"warning cpu-heavy.*expensive and keeps",
		},
		{"larger values", minute(dearer, largeReplies), "warning cpu-heavy.*larger values"},
		{
			"larger replies",
			minute(waited(split{Client: step}), largeReplies),
			"warning client-blocked.*replies are larger",
		},
		{
			"a release replaces a statement",
			always(before(spending("old", 500, split{CPU: 50 * ms})), during(costly)),
			"warning cpu-heavy.*new heavy",
		},
		{
			"a release renames a statement",
			always(before(spending("old", 500, split{CPU: 8 * seconds})), during(costly)),
			noWarning,
		},
		{
			"a rare statement ends as a job starts",
			always(before(spending("old", 5, split{CPU: ms})), during(costly)),
			noWarning,
		},
		{"one job follows another", always(ago(20, 7, spending("old", 900, split{CPU: ms})), during(costly)), noWarning},
		{"a batch after closing time", minute(noClients, newReport), noWarning},
		{
			"a slow step in the usual transaction",
			minute(costly, transaction(500, orders, another, commit)),
			"warning cpu-heavy.*new heavy",
		},
		{
			"a job's own transaction",
			minute(costly, transaction(500, another, commit), transaction(500, orders, commit)),
			noWarning,
		},
		{"a rare transaction", minute(costly, transaction(5, orders, another, commit)), noWarning},
		{
			"a new statement takes the clients' pool",
			minute(noClients, fewer, spending(another, 5, split{CPU: 4 * step})),
			"critical cpu-heavy",
		},
		{
			"a new hot counter",
			minute(spending(another, 500, split{Asleep: 3 * step}), operation(another, "update"), asynchronous),
			"critical lock.*on a lock$",
		},
		{"new workers that sleep", minute(spending(another, 500, split{Asleep: 3 * step})), noWarning},
		{
			"one statement waits for a CPU",
			always(cheap, during(spending(another, 0, split{RunQueue: 2 * seconds}))),
			noWarning,
		},
		{
			"one statement waits for the disk",
			always(cheap, during(spending(another, 0, split{Disk: 2 * seconds}))),
			"warning io-slow",
		},
		{"less than a millisecond", always(cheap, during(spending(another, 0, split{Disk: 800 * ms}))), noWarning},
		{"a little slower", minute(waited(split{Disk: 1500 * ms})), noWarning},
		{
			"a rare lookup becomes a scan",
			always(spending(another, 50, split{CPU: 5 * ms}), during(spending(another, 0, split{CPU: 400 * ms}))),
			"warning cpu-heavy.*81x",
		},
		{
			"a busy server slows by 70%",
			always(waited(split{CPU: 4 * step}), during(waited(split{CPU: 3 * step}))),
			"warning slow-digest",
		},
		{
			"an unlisted statement",
			minute(costly, func(p *trend.Summary) {
				p.Digest(another).BeforeCalls = 1000
				p.Digest(another).BeforeBusy = 100 * ms
			}),
			"warning cpu-heavy.*160x",
		},
		{"every other step", always(ago(5, 5, dearer), ago(3, 3, dearer), ago(1, 1, dearer)), "warning cpu-heavy"},
		{"a slowdown that has ended", always(ago(20, 10, dearer)), "warning cpu-heavy"},
		{"a cause that changes", always(ago(20, 8, sleeping), ago(7, 1, onDisk)), "warning io-slow"},
		{"routine DDL", always(event(state.ChangeDDL), during(dearer)), "warning cpu-heavy.*on CPU: digest"},
		{
			"an old schema change",
			always(ago(30, 30, event(state.ChangeDDL)), during(dearer)),
			"warning cpu-heavy.*on CPU: digest",
		},
		{
			"repeated faults",
			always(event(state.ChangeFault), during(dearer)),
			"warning cpu-heavy.*after an injected fault",
		},
		{"a Redis script", on(state.Redis, minute(noClients, running(another, split{CPU: step}))), "critical cpu-heavy"},
		{"a waiting Redis command", on(state.Redis, minute(running(another, split{Asleep: step}))), noWarning},
	}
}

func holders() []situation {
	slowStep := spending(another, 0, split{CPU: 8 * seconds})
	return []situation{
		{
			"a slow statement holds the row",
			always(cheap, transaction(1000, orders, another), during(slowStep, sleeping, rowLocks)),
			"critical cpu-heavy.*so others wait for row locks",
		},
		{
			"a slow statement in another transaction",
			always(cheap, transaction(500, another), transaction(500, orders), during(slowStep, sleeping, rowLocks)),
			".* lock.*\nwarning cpu-heavy",
		},
		{"a bulk update holds the rows", minute(newReport, operation(another, "update"), sleeping), "warning cpu-heavy"},
		{"a report holds no row", minute(newReport, operation(another, "select"), sleeping, rowLocks), "warning lock"},
		{"a report holds the table", minute(newReport, operation(another, "select"), sleeping), "warning cpu-heavy"},
		{"a refresh holds the view", minute(sleeping, running(another, split{CPU: step})), "warning cpu-heavy"},
		{"a report that was there before", calm(12, newReport, during(sleeping)), "warning lock"},
		{"a report beside the standby", minute(newReport, sleeping, reporting("IPC:SyncRep")), "warning commit-wait"},
		{"a cleanup causes deadlocks", minute(newReport, sleeping, rowLocks, failing("40P01", 30)), "warning cpu-heavy"},
		{"a migration keeps trying", minute(sleeping, spending(another, 3, split{Asleep: step / 2})), "warning lock.*new statement"},
		{"a concurrent index build", minute(blockedBy(analyst, step), oneWaiter("Lock:virtualxid")), noWarning},
		{"a build without a login", minute(blockedBy(analyst, step), oneWaiter(""), guessed), noWarning},
		{"a migration waits", minute(blockedBy(analyst, step), oneWaiter("Lock:relation")), "warning lock"},
		{"LOCK TABLES", minute(sleeping, spending(another, 9, split{CPU: ms}), operation(another, "admin")), ".*likely holder"},
		{"maintenance beside row locks", minute(sleeping, rowLocks, cheap, operation(another, "admin")), ".*row locks$"},
		{"a prepared transaction", minute(blockedBy(state.Session{State: state.SessionUnknown}, step)), ".*prepared"},
		{"an unknown blocker", minute(blockedBy(state.Session{State: state.SessionUnknown}, step), guessed), ".*on a lock$"},
		{"a remote blocker", on(state.TiDB, minute(blockedBy(state.Session{State: state.SessionUnknown}, step))), ".*a lock$"},
		{"a slow dump", minute(running(another, split{Client: step})), noWarning},
		{
			"a slow dump holds the table",
			minute(running(another, split{Client: step}), blockedBy(runs(another), step)),
			"warning lock.*client does not read",
		},
		{"fsyncLock", minute(blockedBy(state.Session{Application: "fsyncLockWorker"}, step)), "warning lock.*fsyncLock"},
		{"a sampled holder", minute(newReport, sleeping, blockedBy(runs(another), seconds)), "warning cpu-heavy"},
		{
			"another sampled holder",
			minute(newReport, sleeping, blockedBy(analyst, seconds), openTransaction),
			"warning lock.*while a transaction",
		},
		{
			"a long holder",
			minute(newReport, sleeping, blockedBy(runs(another), time.Minute)),
			"critical lock.*running a statement: digest c",
		},
		{
			"more calls for one row",
			minute(spending(orders, 9000, split{CPU: 9 * seconds, Asleep: 9 * step}), blockedBy(runs(orders), seconds)),
			".* lock",
		},
		{
			"a queue that moves",
			minute(dearer, sleeping, rowLocks, blockedBy(runs(orders), step), newRoot),
			"critical cpu-heavy",
		},
		{
			"one long holder after another",
			minute(sleeping, blockedBy(state.Session{State: state.SessionIdle, Age: step}, step), newRoot),
			"warning lock.*blocked on a lock",
		},
		{"a guess", minute(blockedBy(analyst, time.Minute), guessed), "warning lock.*probably"},
		{"a guess while nothing finishes", minute(noClients, blockedBy(analyst, time.Minute), guessed), "critical lock"},
		{"a guess inside TLS", encrypted(state.PostgreSQL, blockedBy(analyst, time.Minute), guessed), noWarning},
		{"a blocker inside TLS", encrypted(state.PostgreSQL, blockedBy(analyst, step)), "warning lock"},
		{"a blocker that commits", minute(blockedBy(runs(commit), step)), "warning commit-wait.*probably"},
		{
			"a blocker in a group commit",
			minute(asynchronous, blockedBy(state.Session{Wait: "commit"}, step)),
			"warning commit-wait.*server's log",
		},
		{
			"a blocker after its commit",
			minute(blockedBy(state.Session{State: state.SessionIdle, Digest: commit}, step)),
			"warning lock",
		},
		{
			"a blocker waits for the standby",
			minute(blockedBy(state.Session{Wait: "IPC:SyncRep"}, step)),
			"warning commit-wait.*standby$",
		},
		{
			"a guess behind the standby",
			minute(blockedBy(analyst, step), guessed, reporting("IPC:SyncRep")),
			"warning commit-wait",
		},
		{"a blocker beside the standby", minute(blockedBy(analyst, step), reporting("IPC:SyncRep")), "warning lock"},
		{
			"row locks behind the standby",
			minute(sleeping, dearer, rowLocks, reporting("IPC:SyncRep")),
			"warning commit-wait.*\nwarning cpu-heavy",
		},
		{
			"a standby that stalled before the agent",
			always(noClients, running(commit, split{Asleep: step}), reporting("IPC:SyncRep")),
			"critical commit-wait",
		},
		{
			"a trigger sleeps",
			minute(sleeping, dearer, reporting("Timeout:PgSleep")),
			"warning server-wait.*ask to\nwarning cpu-heavy",
		},
		{"a few samples of a latch", minute(waited(split{Asleep: 90 * step}), reporting("LWLock:X")), "critical lock"},
		{"paused Redis", on(state.Redis, minute(sleeping)), "warning server-wait.*paused"},
		{"a new election by a row lock", minute(candidates("select")), noWarning},
		{
			"an old election by a row lock",
			minute(candidates("select"),
				func(p *trend.Summary) {
					p.OldestTransaction = time.Hour
					p.Sessions.Oldest = new(runs(another))
				}),
			noWarning,
		},
		{"an update behind its twin", minute(candidates("update")), "critical lock"},
		{"an old snapshot", minute(bloating, openTransaction), "warning old-transaction.*row versions"},
		{
			"a slot's snapshot",
			minute(bloating, holding(state.HeldSnapshot, state.HolderSlot)),
			"warning old-transaction.*slot",
		},
		{"a new plan beside a snapshot", minute(dearer, openTransaction), "warning cpu-heavy"},
		{
			"a migration beside a snapshot",
			minute(bloating, openTransaction, ago(6, 6, event(state.ChangeDDL))),
			"warning cpu-heavy",
		},
		{"a snapshot that has ended", minute(bloating, ago(6, 4, openTransaction)), "warning cpu-heavy"},
		{"a harmless snapshot", minute(openTransaction), noWarning},
		{"a slower application", minute(pausing(orders, 5*step)), "critical idle-in-transaction.*stay idle"},
		{
			"a slower proxy",
			minute(pausing(orders, 2*step), func(p *trend.Summary) { p.Total.Idle *= 3 }),
			"critical idle.*all statements",
		},
		{"statements move into transactions", always(before(autocommitting), during(pausing(orders, 5*step))), noWarning},
		{
			"the first measured transactions pause after all statements",
			always(before(autocommitting), during(pausing(orders, 2*step), func(p *trend.Summary) { p.Total.Idle *= 3 })),
			noWarning,
		},
		{"a new job pauses", minute(cheap, pausing(another, 5*step)), noWarning},
		{"a rare job pauses", minute(pausing(orders, 5*step), transaction(5, orders)), noWarning},
		{"a common transaction pauses", minute(pausing(orders, 5*step), transaction(900, orders)), "critical idle"},
		{
			"more jobs with their usual pause",
			always(before(spending(another, 10, split{CPU: ms}), pausing(another, seconds)),
				during(cheap, pausing(another, 100*seconds))),
			noWarning,
		},
		{
			"an import",
			minute(looping(300), spending(another, 15000, split{CPU: seconds}), operation(another, "insert")),
			noWarning,
		},
		{"a loop of reads", minute(looping(300), spending(another, 15000, split{CPU: seconds})), "warning repeated"},
		{
			"a loop of writes",
			minute(looping(1000), spending(another, 50000, split{CPU: seconds}), operation(another, "insert")),
			"warning repeated",
		},
		{"savepoints", minute(looping(1000), cheap, operation(another, period.TransactionControl)), noWarning},
		{
			"a loop that takes no time",
			minute(looping(1000), func(p *trend.Summary) { p.Activity.TransactionTime /= 4 }),
			noWarning,
		},
		{
			"a gateway waits",
			on(state.PgBouncer, minute(sleeping, pool(1, 0, 0), blockedBy(analyst, step))),
			"warning slow-digest.*data nodes",
		},
		{"a full pool", on(state.PgBouncer, always(sleeping, pool(1, 3, 0))), "warning pool"},
		{"a briefly full pool", on(state.PgBouncer, calm(1, sleeping, pool(1, 3, 0))), noWarning},
		{"Pgpool's listen queue", on(state.Pgpool, minute(pool(2, 0, 3))), "warning pool"},
		{"an idle Pgpool", on(state.Pgpool, minute(pool(2, 0, 0))), noWarning},
		{"PgBouncer's listen queue", on(state.PgBouncer, minute(pool(2, 0, 3))), noWarning},
	}
}

func resources() []situation {
	return []situation{
		{"a cache that is too small", minute(fromDisk), "warning io-slow.*read more"},
		{
			"misses through I/O workers",
			minute(sleeping, reporting("IO:AioIoCompletion"), reading, missing),
			"warning io-slow.*read more",
		},
		{"a vacuum reads", minute(onDisk, reading, missing, vacuuming), "warning background-work.*reads.*vacuum"},
		{"a backup reads", minute(onDisk, reading), "warning background-work.*reads"},
		{"harmless reads", minute(reading, sleeping), "warning lock"},
		{
			"checkpoints",
			minute(onDisk, missing, func(p *trend.Summary) {
				p.Activity.WrittenBytes = 1 << 30
				p.Activity.Checkpoints = 1
			}),
			"warning background-work.*writes.*checkpoints",
		},
		{"spills", minute(onDisk, spilling), "warning io-slow.*temporary files"},
		{
			"a sort spills",
			minute(dearer, func(p *trend.Summary) { p.Activity.TempFiles = 100 }),
			"warning cpu-heavy.*temporary files",
		},
		{
			"a bulk write",
			minute(onDisk, newReport, operation(another, "insert"),
				func(p *trend.Summary) { p.Activity.LogBytes = 1 << 30 }),
			"warning cpu-heavy.*disk busy",
		},
		{
			"many commits",
			minute(onDisk, spending(another, 9000, split{Disk: step}), func(p *trend.Summary) { p.Fsync.Count *= 9 }),
			"warning more-calls.*new statement",
		},
		{"a report beside a slow disk", minute(onDisk, newReport, slowFsync), "warning io-slow.*fsync"},
		{"a slow log writer", minute(slowCommits, slowFsync), "warning io-slow.*fsync"},
		{
			"all calls rise",
			always(cheap,
				during(atLimit, spending(orders, 4000, split{CPU: 4 * seconds}), spending(commit, 40000, split{CPU: 4 * seconds}),
					spending(another, 40000, split{CPU: 4 * seconds}), waited(split{RunQueue: 20 * step}))),
			"warning more-calls: calls rose",
		},
		{
			"cold CPU caches",
			minute(atLimit, func(p *trend.Summary) { spend(p, orders, 0, split{CPU: 1100 * ms}) }),
			"warning cpu-throttled",
		},
		{"a pod's limit", minute(atLimit, func(p *trend.Summary) { p.Limits.CPUMillicores = 0 }), "warning cpu-throttled"},
		{
			"a limit near the usable CPUs",
			minute(atLimit, func(p *trend.Summary) { p.Limits.UsableMillicores = 3000 }),
			"warning cpu-throttled",
		},
		{"throttled before the agent", always(atLimit), "critical cpu-throttled"},
		{"always saturated", always(func(p *trend.Summary) { p.Limits.UsableMillicores = 200 }), noWarning},
		{
			"throttled without statements",
			always(noClients, func(p *trend.Summary) {
				p.Statements = false
				p.Waits[trend.Throttled].Total = seconds
			}),
			"warning cpu-throttled",
		},
		{"a small second wait", minute(waited(split{Disk: 2 * step, RunQueue: 1500 * ms})), "warning io-slow"},
		{"a lower memory limit", minute(fromDisk, lessMemory), "warning memory.*lowered"},
		{"a lower memory limit without reads", minute(sleeping, lessMemory), "warning lock"},
		{"memory displaces the cache", minute(fromDisk, littleMemory), "warning memory"},
		{"memory was always short", always(littleMemory, during(fromDisk)), "warning io-slow.*\nwarning memory"},
		{"an export is killed", calm(1, killed, running(another, split{CPU: step})), "critical oom-kill.*digest c"},
		{"a failed export", calm(1, killed, newReport, errorsOf(another, "57P02", 1)), "critical oom-kill.*digest c"},
		{"a kill beside a finished report", calm(1, killed, newReport), "critical oom-kill.*instance$"},
		{
			"a full volume",
			minute(slowCommits, blockedBy(runs(commit), step), fullVolume),
			"warning resource-exhausted.*volume is full",
		},
		{
			"a filling volume beside a lock",
			minute(sleeping, supplied(state.SupplySpace, "data", 9700<<20, 10000<<20)),
			"warning lock.*\nwarning resource-exhausted",
		},
		{"prepared statements", on(state.MySQL, minute(failing("1461", 1000))), "critical resource-exhausted.*prepared"},
		{
			"all connections",
			minute(refusing("53300"), supplied(state.SupplyConnections, "", 100, 100)),
			"critical logins-refused",
		},
		{
			"a held replay",
			minute(lagging, holding(state.HeldReplay, state.HolderSession)),
			"warning replication.*a session holds back",
		},
		{"a paused replay", minute(lagging, holding(state.HeldReplay, state.HolderPause)), "warning replication.*pause"},
		{"a delayed replica", minute(lagging, holding(state.HeldReplay, state.HolderDelay)), noWarning},
		{
			"a throttled replica",
			minute(lagging, func(p *trend.Summary) { p.Waits[trend.Throttled].Total = step }),
			"warning replication.*throttled",
		},
		{"a replica's disk", minute(lagging, slowFsync, openTransaction), "warning replication.*disk"},
		{
			"a longer route",
			always(roundTrip(ms), during(roundTrip(80*ms), longerTransactions)),
			"critical network.*round trip",
		},
		{
			"a longer route for a fixed pool",
			always(roundTrip(ms), during(roundTrip(80*ms), noClients, fewer)),
			"critical network",
		},
		{"distant clients", always(roundTrip(ms), during(roundTrip(80*ms))), noWarning},
		{
			"loss without transactions",
			minute(func(p *trend.Summary) {
				p.Activity.Retransmissions = 100
				p.Activity.Transactions = 0
			}),
			"warning network",
		},
	}
}

func failures() []situation {
	duplicates := errorsOf(another, "23505", 900)
	return []situation{
		{
			"one error in each transaction",
			minute(failing("42703", 600), transaction(1000, orders, commit)),
			"critical errors",
		},
		{
			"no write succeeds",
			always(spending(another, 50, split{CPU: ms}), operation(another, "insert"),
				during(errorsOf(another, "25006", 50))),
			"critical errors.*read-only",
		},
		{"a new job expects duplicates", minute(cheap, duplicates), noWarning},
		{"a usual insert gets duplicates", always(cheap, during(duplicates)), "warning errors.*23505"},
		{
			"more of the usual errors",
			always(before(spending(another, 10, split{CPU: ms}), errorsOf(another, "40001", 5)),
				during(cheap, errorsOf(another, "40001", 900))),
			noWarning,
		},
		{"errors with the first load", always(before(noClients), during(failing("23503", 120))), noWarning},
		{"requests fail at their first statement", minute(noClients, fewer, failing("42703", 40)), "critical errors"},
		{"no transaction commits", minute(failing("2200H", 300), func(p *trend.Summary) {
			p.Activity.Transactions = 300
			p.Activity.Rollbacks = 300
		}), "critical errors"},
		{"a statement fails after much work", minute(dearer, failing("54000", 900)), "warning errors"},
		{"a slow statement times out", minute(dearer, failing("57014", 900)), "warning cpu-heavy"},
		{"BUSY", on(state.Redis, minute(running(another, split{CPU: step}), failing("BUSY", 900))), "critical cpu-heavy"},
		{"a few errors", minute(failing("23503", 15)), noWarning},
		{
			"mixed errors",
			minute(failing("23503", 50), failing("22001", 50), failing("22003", 50)),
			"warning errors.*fail$",
		},
		{"read-only before the agent", always(failing("25006", 100)), "warning errors"},
		{"broken before the agent", always(failing("42703", 1000)), "critical errors"},
		{"errors beside a lock", minute(failing("42703", 100), sleeping), "warning errors.*\nwarning lock"},
		{"NOWAIT", minute(failing("55P03", 100), openTransaction), "warning errors.*while a transaction"},
		{"conflicts", minute(failing("40001", 100), openTransaction), "warning errors.*while a transaction"},
		{"a gateway's pool refuses", on(state.VTGate, minute(failing("1203", 100))), "warning errors.*1203"},
		{"clients keep giving up", minute(abandoning), "warning abandoned"},
		{"clients give up behind a lock", minute(abandoning, sleeping), "warning lock"},
		{"a deployment", calm(2, abandoning), noWarning},
		{"many deadlocks", minute(failing("40P01", 100)), "warning deadlocks"},
		{
			"deadlocks beside other errors",
			minute(failing("42703", 200), failing("40P01", 50)),
			"warning errors.*\nwarning deadlocks",
		},
		{"deadlocks beside a blocker", minute(failing("40P01", 1), blockedBy(analyst, step)), "warning lock"},
		{"usual deadlocks beside a lock", always(failing("40P01", 1), during(sleeping)), "warning lock"},
		{
			"a lock fills the connections",
			minute(refusing("53300"), sleeping, func(p *trend.Summary) { p.InFlight = 20 }),
			"critical lock.*logins are refused",
		},
		{
			"idle connections beside a lock",
			minute(refusing("53300"), onDisk),
			"critical logins-refused.*\nwarning io-slow",
		},
		{"nobody gets in", always(noClients, refusing("28P01")), "warning logins-refused"},
		{"maxclients", on(state.Redis, minute(refusing("ERR"))), "warning .*maxclients"},
		{"only the probe fails", minute(probeFails), noWarning},
		{"the clients leave", minute(noClients), noWarning},
		{"the probe has always failed", always(probeFails, during(noClients)), noWarning},
		{"the probe of an idle server fails", always(noClients, during(probeFails)), noWarning},
		{
			"a few logins",
			minute(func(p *trend.Summary) {
				p.Activity.Logins = 10
				p.Activity.LoginTime = seconds
			}),
			noWarning,
		},
		{
			"never a pool",
			always(func(p *trend.Summary) {
				p.Activity.Logins = 100
				p.Activity.LoginTime = seconds
			}),
			noWarning,
		},
		{
			"a restart",
			calm(1, event(state.ChangeRestart), func(p *trend.Summary) { p.Restarts = 1 }),
			"warning restarted.*restarted$",
		},
		{
			"cold after a restart",
			minute(fromDisk, ago(6, 6, event(state.ChangeRestart))),
			"warning io-slow.*after a restart",
		},
	}
}

func accessed(kinds ...string) change {
	return func(p *trend.Summary) {
		for _, kind := range kinds {
			p.Sessions.Access = append(p.Sessions.Access, state.AccessEvent{Kind: kind, First: p.Start, Last: p.Start, Count: 1})
		}
	}
}

// edges differ from their neighbors above in the evidence, the advice or a notice.
func edges() []situation {
	slowDevice := func(p *trend.Summary) { p.Block.Sum = 2 * step }
	hung := func(p *trend.Summary) {
		p.Blocked = 1
		p.OldestBlocked = time.Minute
	}
	silent := func(p *trend.Summary) { p.Sessions.Silent = 1 }
	stalls := func(p *trend.Summary) { p.Waits[trend.Memory].Total = seconds }
	saturated := func(p *trend.Summary) { p.Limits.UsableMillicores = 200 }
	logins := func(p *trend.Summary) {
		p.Activity.Logins = 100
		p.Activity.LoginTime = seconds
	}
	old := func(p *trend.Summary) { p.OldestTransaction = time.Hour }
	ages := func(root, waiter time.Duration) change {
		return func(p *trend.Summary) {
			p.Sessions.Blocking.Chain[0].Age = root
			p.Sessions.Blocking.Chain[1].Age = waiter
		}
	}
	young := always(silent)
	young.Points = young.Points[110:]
	hours := func(h trendbook.History) trendbook.History {
		for i := range h.Points {
			h.Points[i].Start = now.Add(time.Duration(i-120) * 4 * step)
			h.Points[i].Length = 4 * step
		}
		return h
	}
	queue := waited(split{Queued: step})
	return []situation{
		{"a slow device", minute(onDisk, slowDevice), "warning io-slow.*block device"},
		{"an unused slow device", minute(slowDevice), noWarning},
		{"a disk that was always slow", always(slowFsync), noWarning},
		{"a disk beside a lock", minute(slowFsync, sleeping, rowLocks), "warning lock"},
		{"reads and fewer writes", minute(onDisk, reading, func(p *trend.Summary) { p.Activity.TempBytes = 1 << 28 }), ".*reads"},
		{"a hung reader", minute(hung, running(another, split{Client: step})), noWarning},
		{"a little sending", always(dearer, waited(split{Client: seconds})), noWarning},
		{"sending on an idle server", always(noClients, spending(orders, 9, split{Client: 9 * ms})), noWarning},
		{"a queue", minute(queue), "warning requests-queued"},
		{"a queue behind the disk", minute(queue, onDisk), "warning io-slow"},
		{"a usual statement hangs", minute(running(orders, split{Disk: step})), "warning io-slow"},
		{"a job beside a slow disk", minute(onDisk, running(another, split{Asleep: step})), "warning io-slow"},
		{"a job beside a new plan", minute(dearer, running(another, split{Asleep: step})), "warning cpu-heavy"},
		{"a report with many rows", minute(newReport, rows(another, 90000), atLimit), "warning cpu-heavy.*new heavy"},
		{"a report on saturated CPUs", minute(newReport, atLimit, saturated), "warning cpu-heavy.*saturated"},
		{"a bulk update at the limit", minute(newReport, operation(another, "update"), atLimit), "warning cpu-heavy"},
		{"a scan on disk", minute(newReport, fromDisk), "warning cpu-heavy.*disk busy"},
		{"a scan in the cache", minute(newReport, reading, atLimit), "warning cpu-heavy.*on CPU"},
		{"a small job at the limit", minute(atLimit, spending(another, 5, split{CPU: 900 * ms})), "warning cpu-heavy"},
		{"a tiny job at the limit", minute(atLimit, spending(another, 5, split{CPU: 100 * ms})), "warning cpu-throttled"},
		{"pings at the limit", minute(atLimit, spending(state.DigestNone, 5, split{CPU: step})), "warning cpu-throttled"},
		{"unread work at the limit", minute(atLimit, spending(state.DigestTLS, 5, split{CPU: step})), ".*text is unknown"},
		{"unread calls at the limit", minute(atLimit, spending(state.DigestTLS, 9000, split{CPU: step})), ".*: calls rose"},
		{"a new plan at a full limit", minute(atLimit, noClients, spending(orders, 100, split{CPU: seconds, RunQueue: step}),
			func(p *trend.Summary) { p.CPU.Total = 2 * seconds }), "critical cpu-heavy"},
		{"a harmless job at the limit", minute(newReport, func(p *trend.Summary) { p.Waits[trend.Throttled].Total = step }), noWarning},
		{"a harmless job after DDL", minute(newReport, ago(6, 6, event(state.ChangeDDL))), noWarning},
		{"a blocker after DDL", minute(blockedBy(analyst, step), ago(6, 6, event(state.ChangeDDL))), ".*in transaction$"},
		{"a waiter that had worked", minute(blockedBy(analyst, step), ages(15*seconds, time.Hour)), "warning lock"},
		{"a queue that stops", minute(dearer, sleeping, blockedBy(runs(orders), step), newRoot, ago(1, 1, ages(step, step))),
			"warning lock.*\nwarning cpu-heavy"},
		{"a chain with a pause", minute(ago(6, 4, blockedBy(analyst, step)), ago(2, 1, blockedBy(analyst, step))), "warning lock"},
		{"a queue behind DDL", minute(blockedBy(analyst, step), oneWaiter(""), guessed,
			func(p *trend.Summary) { p.Sessions.Blocking.Waiting = 5 }), "warning lock"},
		{"an old transaction", minute(old, openTransaction), "warning old-transaction"},
		{"an old transaction of a job", minute(old, func(p *trend.Summary) { p.Sessions.Oldest = new(runs(another)) }), "warning old"},
		{"a lock without a pool", always(logins, during(sleeping)), "warning lock"},
		{"a lost pool", minute(logins), "warning login-storm"},
		{"reclaim", minute(lessMemory, stalls, dearer), "warning memory"},
		{"sleep on a hung volume", minute(waited(split{Asleep: 8 * step}), hungVolume(8)), hungStorage},
		{"a blocker on a hung volume", minute(blockedBy(analyst, step), guessed, hungVolume(3)), hungStorage},
		{
			"a blocker before a hung volume is noticed", always(ago(7, 7, blockedBy(analyst, step), guessed), during(hungVolume(3))),
			hungStorage,
		},
		{"no answer on a hung volume", minute(noClients, probeFails, hungVolume(3)), hungStorage},
		{"a volume that hung before the agent started", always(noClients, hungVolume(8)), hungStorage},
		{"a hung volume that no thread needs", minute(hungVolume(0)), "warning io-slow.*does not respond"},
		{"stalls on a slow disk", minute(stalls, onDisk), "warning io-slow"},
		{"little memory beside a new plan", minute(littleMemory, dearer), "warning cpu-heavy.*\nwarning memory"},
		{"a kill with a restart", calm(1, killed, event(state.ChangeRestart)), "critical oom-kill.*instance$"},
		{"a kill inside TLS", calm(1, killed, running(state.DigestTLS, split{CPU: step})), "critical oom-kill.*instance$"},
		{"a full redo log", on(state.MySQL, minute(supplied(state.SupplyRedoLog, "", 99, 100), failing("1054", 99))), "warning errors"},
		{"no prepared statements beside a lock", on(state.MySQL, minute(failing("1461", 99), blockedBy(analyst, step))),
			"warning resource.*\nwarning lock"},
		{"a new broken statement", minute(cheap, errorsOf(another, "42703", 900)), "warning errors"},
		{"unread duplicates", minute(spending(state.DigestOther, 99, split{}), errorsOf(state.DigestOther, "23505", 99)), "warning errors"},
		{"a gateway's error", on(state.VTGate, minute(failing("1054", 100))), "warning errors"},
		{"a server's 1203", on(state.MySQL, minute(failing("1203", 100))), "warning errors"},
		{"deadlocks inside TLS", encrypted(state.PostgreSQL, countedByServer(state.CodeRollback, 99),
			func(p *trend.Summary) { p.Activity.Deadlocks = 99 }), "warning deadlocks"},
		{"rollbacks that were read", minute(countedByServer(state.CodeRollback, 900)), noWarning},
		{"a rare refusal at the limit", minute(func(p *trend.Summary) {
			p.Activity.FailedLogins = 1
			p.Codes = []trend.Code{{Code: "53300", Count: 1}}
		}), "critical logins-refused"},
		{"throttled for hours", hours(always(atLimit)), noWarning},
		{"a stopped replica", minute(openTransaction, func(p *trend.Summary) { p.Replication.Stopped = true }), ".*stopped$"},
		{"two kinds of access", calm(1, accessed(state.AccessDrop, state.AccessLogin, state.AccessUnchecked)), "warning.*\nwarning"},
		{"access that has expired", always(ago(30, 30, accessed(state.AccessDrop))), "warning drop"},
		{"silent sessions", young, noWarning},
		{"silent Redis clients", on(state.Redis, young), noWarning},
		{"long silent sessions", always(silent), noWarning},
		{"unread MySQL", encrypted(state.MySQL), noWarning},
		{"unread FerretDB", encrypted(state.FerretDB), noWarning},
		{"lost statements", always(func(p *trend.Summary) {
			p.Lost.Uncounted = 1
			p.SeenBytes = 9e5
		}), noWarning},
	}
}

var update = flag.Bool("update", false, "rewrite testdata/situations.txt")

// The patterns say what is right. The file shows a reviewer what else a change does to notices, evidence and advice.
func TestSituations(t *testing.T) {
	const file = "testdata/situations.txt"
	var pages strings.Builder
	for _, s := range slices.Concat(lateWork(), holders(), resources(), failures(), connectionFailures(), edges()) {
		var lines []string
		fmt.Fprintln(&pages, s.name)
		for _, f := range Explain(s.history, Options{Now: now, Identify: true}).Findings {
			line := fmt.Sprintf("%s %s: %s", f.Severity, f.Kind, f.Title)
			if f.Severity > Notice {
				lines = append(lines, line)
			}
			fmt.Fprintf(&pages, "  %s\n    %s\n    for %v, effects %v, advice %v\n",
				line, strings.Join(f.Evidence, "\n    "), cmp.Or(f.Until, now).Sub(f.Since), f.Effects, f.Advice)
		}

		if s.want == noWarning {
			assert.Empty(t, lines, s.name)
		} else {
			assert.Regexp(t, "^"+s.want+".*$", strings.Join(lines, "\n"), s.name)
		}
	}

	if *update {
		require.NoError(t, os.WriteFile(file, []byte(pages.String()), 0o644))
	}

	stored, err := os.ReadFile(file)
	require.NoError(t, err)
	require.True(t, string(stored) == pages.String(), "run go test ./agent/diagnosis/explain -update, and review git diff %s", file)
}
