package explain

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

const (
	commit  = "dddddddddddddddd"
	seconds = time.Second
)

// calm is 20 minutes with 100 transactions a second, of which the last points have the changes.
func calm(last int, changes ...func(*trend.Summary)) trendbook.History {
	h := history(0, nil)
	h.Texts[another] = "the new statement"
	for i := range h.Points {
		p := &h.Points[i]
		p.Total = trend.Counts{}
		p.Digests = nil
		p.CPU.Total = 2 * seconds
		p.Activity.Transactions = 1000
		p.Activity.TransactionTime = 3 * seconds
		spend(p, orders, 1000, state.TimeSplit{CPU: seconds})
		spend(p, commit, 1000, state.TimeSplit{CPU: seconds / 10, Disk: seconds / 5})
		p.Digest(commit).Operation = period.TransactionControl
		sentBy(orders, "teller", 1)(p)
		for _, change := range changes {
			if i >= len(h.Points)-last {
				change(p)
			}
		}
	}
	return h
}

func spending(id string, calls uint64, t state.TimeSplit) func(*trend.Summary) {
	return func(p *trend.Summary) { spend(p, id, calls, t); p.CPU.Total += t.CPU }
}

func sentBy(of, application string, samples int) func(*trend.Summary) {
	return func(p *trend.Summary) {
		p.Sessions.Senders = append(p.Sessions.Senders, state.Sender{Of: of, Application: application, Count: samples})
	}
}

func atLimit(p *trend.Summary) {
	p.Waits[trend.Throttled].Total = 5 * seconds
	spend(p, orders, 0, state.TimeSplit{RunQueue: 20 * seconds})
}

func reporting(wait string) func(*trend.Summary) {
	return func(p *trend.Summary) {
		p.NamedLoad = append(p.NamedLoad, state.NamedLoad{Dimension: state.LoadByWait, Name: wait, Time: 20 * seconds})
	}
}

func failing(code string, n uint64) func(*trend.Summary) {
	return func(p *trend.Summary) {
		p.Total.Errors = p.Total.Errors + n
		p.Digests[0].Errors = n
		p.Codes = append(p.Codes, trend.Code{Code: code, Count: n})
	}
}

func refusing(code string) func(*trend.Summary) {
	return func(p *trend.Summary) {
		p.Activity.Logins = 20
		p.Activity.FailedLogins = 20
		p.Codes = []trend.Code{{Code: code, Count: 20}}
	}
}

func looping(transactions uint64) func(*trend.Summary) {
	return func(p *trend.Summary) {
		p.Templates = []state.Template{
			{Calls: transactions, Steps: []state.TemplateStep{{Digest: another, Calls: 50 * transactions, Idle: step}}},
		}
		p.Activity.TransactionTime *= 4
	}
}

// waiting adds two statements that have been waiting for a session of an application.
func waiting(id, wait, application string) func(*trend.Summary) {
	return func(p *trend.Summary) {
		spend(p, id, 0, state.TimeSplit{})
		d := p.Digest(id)
		d.Unfinished = 2 * step
		d.Load = new(d.Time.Plus(state.TimeSplit{Asleep: 2 * step}))
		d.Operation = "select"
		p.Total.Unfinished += d.Unfinished
		if p.Sessions.Blocking == nil {
			p.Sessions.Blocking = &state.Blocking{Time: p.End(), Longest: time.Minute}
		}
		b := p.Sessions.Blocking
		b.Chain = append(b.Chain, state.ChainLink{Session: state.Session{State: state.SessionIdle, Application: application}})
		for range 2 {
			b.Waiting = b.Waiting + 1
			b.Chain = append(b.Chain,
				state.ChainLink{Depth: 1, Session: state.Session{State: state.SessionRunning, Digest: id, Wait: wait, Age: time.Minute}})

			p.Running = append(p.Running, state.RunningStatement{Digest: id, Age: time.Minute})
			if wait == "Lock:advisory" {
				p.Sessions.Advisory = append(p.Sessions.Advisory, id)
			}
		}
	}
}

func warnings(h trendbook.History) []Finding {
	return slices.DeleteFunc(Explain(h, Options{Now: now, Identify: true}).Findings, func(f Finding) bool { return f.Severity == Notice })
}

var (
	newReport      = spending(another, 5, state.TimeSplit{CPU: 8 * seconds})
	sleeping       = spending(orders, 0, state.TimeSplit{Asleep: 20 * seconds})
	election       = waiting(another, "Lock:advisory", "scheduler")
	retransmitting = func(p *trend.Summary) {
		p.Activity.Retransmissions = 100
		p.Activity.TransactionTime = 2 * step
	}
)

func TestAnIncidentIsOneFindingWithItsCause(t *testing.T) {
	idle := func(p *trend.Summary) {
		p.Total.Idle = 100 * seconds
		p.Digests[0].Idle = 99 * seconds
	}
	for name, c := range map[string]struct {
		history    trendbook.History
		kind, says string
	}{
		"a report at the limit": {
			calm(6, newReport, atLimit, sentBy(another, "bi", 9)), KindHeavy, `new statement.*"bi".*effect: throttled`,
		},
		"a report that has not finished": {calm(6, atLimit, func(p *trend.Summary) {
			load := state.TimeSplit{CPU: step}
			p.Digests = append(p.Digests, trend.DigestSummary{ID: another, Counts: trend.Counts{Unfinished: step}, Load: &load})
			p.Total.Unfinished = step
			p.LoadSplit = p.Total.Time.Plus(load)
			p.CPU.Total = p.CPU.Total + step
			p.Running = []state.RunningStatement{{Digest: another, Age: time.Minute}}
		}), KindHeavy, "no call has finished"},
		"more calls at the limit": {
			calm(6, spending(orders, 9000, state.TimeSplit{CPU: 9 * seconds}), atLimit, sentBy(orders, "campaign", 9)),
			KindCalls, `from 100/s to 1000/s.*"campaign".*raise the limit`,
		},
		"a dropped index": {calm(6, spending(orders, 0, state.TimeSplit{CPU: 9 * seconds}), func(p *trend.Summary) {
			if now.Sub(p.Start) == 6*step {
				p.Changes = []state.Change{{Time: p.End(), Kind: state.ChangeDDL, Detail: "drop index i"}}
			}
		}), KindHeavy, "10x more expensive.*after a schema change.*drop index i"},
		"a frozen server": {calm(6, func(p *trend.Summary) {
			p.Total = trend.Counts{}
			p.Digests = nil
			p.Replication.ProbeFailing = true
		}), KindSilent, "200/s"},
		"a lock while a thread spins": {calm(6, waiting(orders, "", "console"), func(p *trend.Summary) {
			p.CPU.Total = step
			p.Waits[trend.RunQueue].Total = step
			p.LoadSplit = p.Total.Time.Plus(state.TimeSplit{Asleep: 2 * step})
		}), KindLock, "console"},
		"an outage that is older than the agent": {calm(120, failing("53100", 1000)), KindErrors, "disk full"},
		"one broken statement": {calm(6, func(p *trend.Summary) {
			spend(p, another, 15, state.TimeSplit{})
			p.Total.Errors = 15
			p.Digest(another).Errors = 15
		}), KindErrors, "the new statement"},
		"a group commit": {calm(6, sleeping, reporting("waiting for handler commit")), KindCommit, "Do not end"},
		"an advisory lock that was too fast to be listed": {
			calm(6, election, func(p *trend.Summary) { p.Digest(another).BeforeCalls = 1000 }), KindLock, "scheduler",
		},
		"deadlocks that build a queue": {calm(6, failing("40P01", 9), waiting(orders, "Lock:tuple", "teller")), KindDeadlock, "effect: 2"},
		"a statement that stays expensive while its calls fall": {calm(9, atLimit, func(p *trend.Summary) {
			if now.Sub(p.Start) > 3*step {
				spending(orders, 0, state.TimeSplit{CPU: 9 * seconds})(p)
			} else {
				p.Digests[0].Calls = 100
			}
		}), KindHeavy, "more expensive"},
		"a lower limit": {
			calm(6, atLimit), KindThrottled, "2 more sessions are waiting than usual, and this cause explains all of that",
		},
		"a vacuum at the limit": {calm(6, atLimit, func(p *trend.Summary) { p.CPU.Total += step }), KindBackground, "1 core more"},
		"a scan that saturates the disk": {
			calm(6, spending(another, 5, state.TimeSplit{Disk: step, DiskReadBytes: 1 << 30}),
				spending(commit, 0, state.TimeSplit{Disk: step})),
			KindHeavy, "disk busy",
		},
		"a loop": {
			calm(6, looping(1000), spending(another, 50000, state.TimeSplit{CPU: 5 * seconds}), atLimit), KindLoop, "50 times",
		},
		"a slow application": {calm(6, idle, sleeping), KindIdle, "100 ms.*FROM orders"},
		"packet loss":        {calm(6, retransmitting, idle, sleeping), KindNetwork, "10 TCP retransmissions"},
		"packet loss that is read every 40 seconds": {calm(9, func(p *trend.Summary) {
			retransmitting(p)
			if p.Start.Unix()%40 == 0 {
				p.Activity.Retransmissions = 400
			}
		}), KindNetwork, "retransmissions"},
		"a stalled standby with TLS clients": {calm(6, reporting("IPC:SyncRep"), func(p *trend.Summary) {
			p.Total = trend.Counts{}
			p.Digests = nil
			p.InFlight = 2
			p.OldestInFlight = time.Minute
			p.Running = []state.RunningStatement{{Digest: "tls", Age: time.Minute}, {Digest: "tls", Age: time.Minute}}
			p.LoadSplit = state.TimeSplit{CPU: time.Millisecond}
		}), KindCommit, "for a synchronous standby"},
		"a slow standby":               {calm(6, sleeping, reporting("IPC:SyncRep")), KindCommit, "for a synchronous standby.*Do not end"},
		"slow commits without a login": {calm(6, spending(commit, 0, state.TimeSplit{Asleep: 2 * step})), KindCommit, "probably"},
		"a latch":                      {calm(6, sleeping, reporting("LWLock:LockManager")), KindServerWait, "LockManager"},
		"timeouts behind a lock": {
			calm(6, sleeping, reporting("Lock:tuple"), failing("55P03", 99)), KindLock, "row locks.*lock not available",
		},
		"a few deadlocks":    {calm(6, sleeping, failing("40P01", 3)), KindDeadlock, "same order"},
		"a read-only server": {calm(6, failing("25P02", 300), failing("25006", 100)), KindErrors, "most of them 25006.*primary"},
		"a connection leak": {
			calm(6, refusing("53300"), sentBy(state.SentConnection, "leaky", 90)), KindRefused, `held by.*"leaky"`,
		},
		"a rotated password": {
			calm(6, refusing("28P01"), sentBy(state.SentRefusedLogin, "old", 20)), KindRefused, `password.*"old"`,
		},
		"a lost pool": {calm(6, atLimit, func(p *trend.Summary) {
			p.Activity.Logins = 1000
			p.Activity.LoginTime = 2 * step
			p.CPU.Total = step
		}), KindLoginStorm, "to 100/s"},
		"a lock beside an election": {
			calm(6, election, waiting(orders, "Lock:tuple", "payroll")), KindLock, `^2 statements[^>]*"payroll"`,
		},
		"an advisory lock that is usually free": {calm(6, waiting(orders, "Lock:advisory", "payroll")), KindLock, "payroll"},
	} {
		t.Run(name, func(t *testing.T) {
			all := warnings(c.history)
			require.Equal(t, []string{c.kind}, kinds(Page{Findings: all}))
			require.Regexp(t, c.says, strings.Join(slices.Concat([]string{all[0].Title}, all[0].Evidence, []string{all[0].Next}), " "))
			require.Zero(t, all[0].Until)
			require.Equal(t, all[0].Title, warnings(c.history.WithoutTexts())[0].Title, "incidents rely on that")
			require.NotContains(t, fmt.Sprint(page(c.history)), "application \"")
		})
	}
}

func TestNoWarningWithoutHarm(t *testing.T) {
	woken := calm(12, newReport, retransmitting)
	for i := range woken.Points[:108] {
		woken.Points[i].Total = trend.Counts{}
		woken.Points[i].Digests = nil
	}

	periodic := calm(6, newReport)
	newReport(&periodic.Points[10])
	for name, h := range map[string]trendbook.History{
		"a periodic report on spare CPUs": periodic,
		"retransmissions to a dead peer":  calm(6, func(p *trend.Summary) { p.Activity.Retransmissions = 100 }),
		"the usual load after a pause":    woken,
		"more calls":                      calm(6, spending(orders, 9000, state.TimeSplit{CPU: 9 * seconds})),
		"throttled background work": calm(6, func(p *trend.Summary) {
			p.CPU.Total = step
			p.Waits[trend.Throttled].Total = step
		}),
		"a disk that is always slow": calm(120, spending(commit, 0, state.TimeSplit{Disk: step}),
			func(p *trend.Summary) { p.Fsync.Sum = step }),
		"a distant standby":         calm(120, sleeping, reporting("IPC:SyncRep")),
		"a new election":            calm(6, election),
		"an election by a row lock": calm(120, waiting(another, "Lock:tuple", "broker")),
		"a larger pipelined batch":  calm(6, looping(1000), func(p *trend.Summary) { p.Templates[0].Steps[0].Idle = 0 }),
		"a batch job":               calm(6, looping(10)),
		"a lossy link":              calm(120, retransmitting),
		"a scanner":                 calm(120, refusing("28P01")),
		"one deadlock":              calm(1, failing("40P01", 1)),
	} {
		require.Empty(t, warnings(h), name)
	}
}

func TestTwoCausesAreTwoFindings(t *testing.T) {
	all := warnings(calm(6, newReport, atLimit, waiting(commit, "Lock:tuple", "payroll")))
	require.ElementsMatch(t, []string{KindHeavy, KindLock}, kinds(Page{Findings: all}))
}

func TestALockDoesNotHideAStatementThatLostItsIndex(t *testing.T) {
	const (
		calls = 150
		usual = 60 * time.Millisecond
	)
	lookups := spending(another, calls, state.TimeSplit{CPU: usual})
	lock := waiting(commit, "Lock:tuple", "payroll")
	crowd := spending(commit, 0, state.TimeSplit{Asleep: 30 * step})
	both := []string{KindLock, KindHeavy}
	onlyLock := []string{KindLock}
	for name, c := range map[string]struct {
		added state.TimeSplit
		want  []string
	}{
		"a scan":                        {state.TimeSplit{CPU: 24 * usual}, both},
		"a scan of a smaller table":     {state.TimeSplit{CPU: 12 * usual}, both},
		"cold caches":                   {state.TimeSplit{CPU: 4 * usual}, onlyLock},
		"spinning before it is blocked": {state.TimeSplit{CPU: 24 * usual, Asleep: step}, onlyLock},
	} {
		t.Run(name, func(t *testing.T) {
			dearer := spending(another, 0, c.added)
			few := warnings(calm(120, lookups, lately(lock, dearer)))
			require.Equal(t, c.want, kinds(Page{Findings: few}), "with two waiting sessions")
			many := warnings(calm(120, lookups, lately(lock, crowd, dearer)))
			require.Equal(t, c.want, kinds(Page{Findings: many}), "with many waiting sessions")
		})
	}
}

func TestABusyNodeDoesNotHideAStatementThatLostItsIndex(t *testing.T) {
	const (
		calls = 40
		usual = 8 * time.Millisecond
	)

	lookups := func(p *trend.Summary) {
		p.Total = trend.Counts{}
		p.Digests = nil
		p.CPU.Total = 0

		for _, id := range []string{orders, another} {
			spending(id, calls, state.TimeSplit{CPU: usual, RunQueue: usual / 2})(p)
		}
	}
	dropped := func(p *trend.Summary) {
		if now.Sub(p.Start) == 5*step {
			p.Changes = []state.Change{{Time: p.End(), Kind: state.ChangeDDL, Detail: "drop index i"}}
		}
	}

	for name, c := range map[string]struct {
		own, others state.TimeSplit
		want        string
	}{
		"a scan on an idle node":      {own: state.TimeSplit{CPU: 15 * usual}, want: KindHeavy},
		"a scan on a busy node":       {own: state.TimeSplit{CPU: 15 * usual, RunQueue: 20 * usual}, want: KindHeavy},
		"a scan on a very busy node":  {own: state.TimeSplit{CPU: 15 * usual, RunQueue: 50 * usual}, want: KindHeavy},
		"contention with cold caches": {own: state.TimeSplit{CPU: 5 * usual, RunQueue: 100 * usual}, want: KindQueue},
		"a scan while all others wait": {
			own: state.TimeSplit{CPU: 15 * usual, RunQueue: 50 * usual}, others: state.TimeSplit{RunQueue: 2 * step}, want: KindQueue,
		},
	} {
		t.Run(name, func(t *testing.T) {
			all := warnings(calm(120, lookups, lately(dropped, spending(another, 0, c.own), spending(orders, 0, c.others))))

			require.Equal(t, []string{c.want}, kinds(Page{Findings: all}))
		})
	}
}

func TestEarlierContentionDoesNotHideTheCause(t *testing.T) {
	for kind, work := range map[string]func(*trend.Summary){
		KindCalls:     spending(orders, 9000, state.TimeSplit{CPU: 9 * seconds}),
		KindThrottled: func(*trend.Summary) {},
	} {
		t.Run(kind, func(t *testing.T) {
			all := warnings(calm(10, func(p *trend.Summary) {
				wait := state.TimeSplit{RunQueue: 5 * seconds}
				if now.Sub(p.Start) <= 5*step {
					work(p)
					wait.RunQueue = 200 * seconds
					p.Waits[trend.Throttled].Total = p.CPU.Total / 2
				}
				spend(p, orders, 0, wait)
				spend(p, commit, 0, wait)
			}))
			require.Equal(t, []string{kind}, kinds(Page{Findings: all}))
		})
	}
}

// lately applies changes to the last five points.
func lately(changes ...func(*trend.Summary)) func(*trend.Summary) {
	return func(p *trend.Summary) {
		for _, change := range changes {
			if now.Sub(p.Start) <= 5*step {
				change(p)
			}
		}
	}
}

func TestAnotherEarlierWaitDoesNotHideTheCause(t *testing.T) {
	for _, ids := range [][]string{{orders}, {orders, commit}} {
		wait := func(t state.TimeSplit) func(*trend.Summary) {
			return func(p *trend.Summary) {
				for _, id := range ids {
					spend(p, id, 0, t)
				}
			}
		}
		sleep := func(event string) func(*trend.Summary) {
			return lately(wait(state.TimeSplit{Asleep: 200 * seconds}), reporting(event),
				func(p *trend.Summary) { p.NamedLoad[0].Time = p.Total.Time.Asleep })
		}
		for _, earlier := range []state.TimeSplit{{RunQueue: 5 * seconds}, {Disk: 5 * seconds}, {Asleep: 5 * seconds}} {
			for kind, later := range map[string]func(*trend.Summary){
				KindIO:         lately(wait(state.TimeSplit{Disk: 200 * seconds})),
				KindCommit:     sleep("IPC:SyncRep"),
				KindServerWait: sleep("LWLock:LockManager"),
			} {
				if earlier.Largest() == classOf[kind] {
					continue
				}
				t.Run(fmt.Sprint(kind, " after ", earlier.Largest(), " in ", len(ids)), func(t *testing.T) {
					first := warnings(calm(10, wait(earlier), later))[0]
					require.Equal(t, kind, first.Kind)
				})
			}
		}
	}
}

func TestALaterLockDoesNotExplainAnUnchangedWait(t *testing.T) {
	all := warnings(calm(10, spending(orders, 0, state.TimeSplit{Disk: 5 * seconds}), lately(waiting(another, "Lock:tuple", "payroll"))))
	require.ElementsMatch(t, []string{KindLock, KindIO}, kinds(Page{Findings: all}))
	for _, f := range all {
		require.Equal(t, f.Kind == KindIO, f.Charged > 0, f.Kind)
	}
}

func TestAdviceFitsTheEngine(t *testing.T) {
	next := func(engine string, h trendbook.History) string { h.Engine = engine; return warnings(h)[0].Next }
	require.NotRegexp(t, "(?i)explain|plan", next("redis", calm(6, newReport, atLimit)))
	require.Contains(t, next("mongodb", calm(6, newReport, atLimit)), "explain command")
	require.Contains(t, next("mysql", calm(6, sleeping, reporting("row lock"))), "sys.innodb_lock_waits")
	require.NotContains(t, next("mysql", calm(6, sleeping, reporting("Waiting for table metadata lock"))), "innodb_lock_waits")
}

func TestANeighborReplacesItsEffectButFollowsOwnWork(t *testing.T) {
	s := &state.Isolation{Neighbors: []state.NoisyNeighbor{{Resource: state.SharedCPU}}}
	with := func(kind, resource string) []string {
		f := Finding{Kind: kind, Severity: Warning, Cause: Cause{Resource: resource}, Charged: 1}
		return kinds(Page{Findings: []Finding{f}}.WithAnonymousNeighbors(s))
	}
	require.Equal(t, []string{KindNeighbor}, with(KindQueue, "cpu"))
	require.Equal(t, []string{KindLoginStorm, KindNeighbor}, with(KindLoginStorm, ""))
}
