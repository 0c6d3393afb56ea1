package comparison_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/timelines"
	"github.com/mooring-dev/mooring/controller/answers/comparison"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const (
	read    = "select balance from account where id = ?"
	write   = "update account set balance = balance + ? where id = ?"
	report  = "select count(*) from orders where state = ?"
	day     = 24 * time.Hour
	teller  = "10.0.0.1"
	batch   = "10.0.0.2"
	millis  = 1e-3
	lengths = 5 * time.Minute
)

var change = time.Date(2027, 1, 14, 2, 0, 0, 0, time.UTC)

// An edit changes the usual load of a member, at a time from the change.
type edit func(l *timelines.Load, since time.Duration)

func usual(role string) timelines.Load {
	return timelines.Load{
		Role:    role,
		Clients: []string{teller, batch},
		Statements: []timelines.Statement{
			{Text: read, Rate: 50, CPU: 0.4 * millis},
			{Text: write, Rate: 10, CPU: 0.5 * millis, Asleep: 1 * millis},
			{Text: report, Rate: 1, CPU: 20 * millis},
		},
	}
}

// afterwards applies an edit from the change on.
func afterwards(f func(l *timelines.Load)) edit {
	return func(l *timelines.Load, since time.Duration) {
		if since >= 0 {
			f(l)
		}
	}
}

func scaleRates(l *timelines.Load, factor float64) {
	for i := range l.Statements {
		l.Statements[i].Rate *= factor
	}
}

// database is a primary and a replica. Without days, it has no earlier history.
type database struct {
	primary edit
	replica edit
	guards  []string
	elapsed time.Duration
	step    time.Duration
	length  time.Duration
	days    []int
	// endedClients is true if no client's pod is found.
	endedClients bool
	gap          string
}

func (d database) compare(t *testing.T, seed uint64) *query.Comparison {
	length := max(d.length, lengths)
	now := change.Add(length + 10*time.Minute)
	if d.elapsed > 0 {
		now = change.Add(d.elapsed)
	}

	var in comparison.Input
	var servers []timelines.Server
	for i, f := range []edit{d.primary, d.replica} {
		server := timelines.Server{Step: d.step, Noise: 0.1, Seed: seed + uint64(1000*i), Load: func(at time.Time) timelines.Load {
			l := usual([]string{state.RolePrimary, state.RoleReplica}[i])
			if i == 1 {
				l.Statements = nil
				l.Clients = nil
			}
			if f != nil {
				f(&l, at.Sub(change))
			}
			return l
		}}
		servers = append(servers, server)
		in.Members = append(in.Members, &comparison.Member{
			Name:   fmt.Sprint("db-", i),
			Node:   fmt.Sprint("n", i),
			Course: server.Timeline(change.Add(-length), now, now),
		})
	}

	in.Periods = comparison.Around(query.Span{From: change, To: change}, time.Time{}, length, comparison.Changes(in.Members), now)
	for i, m := range in.Members {
		pair := func(age int) comparison.Pair {
			shift := -time.Duration(age) * day
			return comparison.Pair{
				Before: servers[i].Timeline(in.Before.From.Add(shift), in.Before.To.Add(shift), now),
				After:  servers[i].Timeline(in.After.From.Add(shift), in.After.To.Add(shift), now),
			}
		}
		m.Pair = pair(0)
		m.Transition = servers[i].Timeline(in.Before.To, in.After.From, now)
		m.Earlier = map[int]comparison.Pair{}
		for _, age := range d.days {
			m.Earlier[age] = pair(age)
		}
	}

	in.Members[1].Gap = d.gap
	if !d.endedClients {
		in.Client = func(address string, _ time.Time) comparison.Client {
			return comparison.Client{Workload: "deployment/" + map[string]string{teller: "teller", batch: "batch"}[address], Running: true}
		}
	}
	for _, text := range d.guards {
		limit, err := comparison.ParseGuard(text)
		require.NoError(t, err)
		in.Guards = append(in.Guards, limit)
	}
	return comparison.Compare(in)
}

// switchover stops the primary at the change, and promotes the replica 20 seconds later.
func switchover(then func(l *timelines.Load)) database {
	return database{
		primary: func(l *timelines.Load, since time.Duration) {
			if since >= 0 {
				*l = timelines.Load{Role: state.RoleReplica, Down: since < 30*time.Second, Restarted: since == 30*time.Second}
			}
		},
		replica: func(l *timelines.Load, since time.Duration) {
			if since >= 20*time.Second {
				*l = usual(state.RolePrimary)
				then(l)
			}
		},
	}
}

func restartsAt(times ...time.Duration) edit {
	return func(l *timelines.Load, since time.Duration) {
		for _, at := range times {
			l.Down = l.Down || since == at
			l.Restarted = l.Restarted || since == at+10*time.Second
		}
	}
}

// batchComesUntil lets the batch connect once a minute.
func batchComesUntil(end time.Duration) edit {
	return func(l *timelines.Load, since time.Duration) {
		if since >= end || (since+30*time.Second)%time.Minute != 0 {
			l.Clients = []string{teller}
		}
	}
}

// nightly is true from the change's time of day on, for an hour.
func nightly(since time.Duration) bool { return (since+30*day)%day < time.Hour }

func onPrimary(f func(l *timelines.Load)) database { return database{primary: afterwards(f)} }

type expectation struct {
	database
	reason string
}

// check repeats each case with different noise.
func check(t *testing.T, verdict query.Verdict, cases map[string]expectation) {
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(20) {
				r := c.compare(t, seed)
				require.Equal(t, verdict, r.Verdict, "seed %d: %s", seed, r.Reason)
				require.Regexp(t, c.reason, r.Reason)
			}
		})
	}
}

func TestHarmfulChangesAreWorse(t *testing.T) {
	check(t, query.Worse, map[string]expectation{
		"one statement takes 1.5 times as long": {
			onPrimary(func(l *timelines.Load) { l.Statements[2].CPU *= 1.5 }), "orders.*more work on a CPU",
		},
		"a slowdown hides behind a lighter mix": {onPrimary(func(l *timelines.Load) {
			l.Statements[0].CPU *= 2
			l.Statements[2].Rate /= 5
		}), "select balance"},
		"a statement with a small share of a busy database": {database{primary: func(l *timelines.Load, since time.Duration) {
			l.Statements[0].Rate = 20000
			if since >= 0 {
				l.Statements[1].CPU *= 10
			}
		}}, "update account"},
		"commits wait longer": {onPrimary(func(l *timelines.Load) { l.Statements[1].Asleep *= 3 }), "update account.*locks or replicas"},
		"a lower CPU limit": {onPrimary(func(l *timelines.Load) {
			l.Millicores = 100
			l.Statements[0].Throttled = 2 * millis
		}), "CPU limit"},
		"the culprit precedes those that queue behind it": {onPrimary(func(l *timelines.Load) {
			l.Statements[2].CPU *= 3
			l.Statements[0].Queued = 5 * millis
		}), "^.select count"},
		"a reworded statement is slower": {onPrimary(func(l *timelines.Load) {
			l.Statements[0] = timelines.Statement{Text: "select a.balance from account a where a.id + ? = ?", Rate: 50, CPU: 3 * millis}
		}), "select a.balance"},
		"another statement takes the place of one": {onPrimary(func(l *timelines.Load) {
			l.Statements[0] = timelines.Statement{Text: "call get_balance(?)", Rate: 50, CPU: 3 * millis}
		}), "get_balance"},
		"a statement that started lately is reworded": {database{primary: func(l *timelines.Load, since time.Duration) {
			if since < -90*time.Second {
				l.Statements = l.Statements[1:]
			} else if since >= 0 {
				l.Statements[0] = timelines.Statement{Text: "call get_balance(?)", Rate: 50, CPU: 3 * millis}
			}
		}}, "get_balance"},
		"a statement that runs in bursts is reworded": {database{primary: func(l *timelines.Load, since time.Duration) {
			if since >= 0 {
				l.Statements[2] = timelines.Statement{Text: report + " and id > ?", Rate: 1, CPU: 100 * millis}
			}
			if since%(30*time.Second) != 0 {
				l.Statements = l.Statements[:2]
			}
		}}, "and id"},
		"a statement only fails, and that takes longer": {onPrimary(func(l *timelines.Load) {
			l.Statements[0].ErrorShare = 1
			l.Statements[0].CPU *= 2
		}), "fail.*select balance"},
		"a statement was too light to be listed": {database{primary: func(l *timelines.Load, since time.Duration) {
			light := timelines.Statement{Text: "select ? from rates", Rate: 5, CPU: 0.1 * millis, Unlisted: true}
			if since >= 0 {
				light = timelines.Statement{Text: light.Text, Rate: 5, CPU: 5 * millis, EarlierMean: 0.1 * millis}
			}
			l.Statements = append(l.Statements, light)
		}}, "rates"},
		"a stall in every minute": {database{primary: func(l *timelines.Load, since time.Duration) {
			if since > 0 && since%time.Minute == 0 {
				l.Statements[1].Asleep = 100 * millis
			}
		}}, "update account"},
		"a stall before does not hide a slowdown": {database{primary: func(l *timelines.Load, since time.Duration) {
			if since == -time.Minute {
				l.Statements[0].CPU *= 100
			} else if since >= 0 {
				l.Statements[0].CPU *= 2
			}
		}}, "select balance"},
		"several stalls in a short history do not hide it": {database{primary: func(l *timelines.Load, since time.Duration) {
			l.Down = since < -80*time.Second
			if since < 0 && since%(30*time.Second) == 0 {
				l.Statements[0].CPU *= 20
			} else if since >= 0 {
				l.Statements[0].CPU *= 3
			}
		}}, "select balance"},
		"the new primary is slower": {switchover(func(l *timelines.Load) { l.Statements[0].CPU *= 11 }), "select balance.*on the primary"},
		"the new primary's node is crowded": {
			switchover(func(l *timelines.Load) { l.Statements[0].Contended = 5 * millis }), "CPUs on the new node n1",
		},
		"encrypted statements are slower": {database{primary: func(l *timelines.Load, since time.Duration) {
			l.Encrypted = true
			if since >= 0 {
				l.Statements[0].CPU *= 5
			}
		}}, "encrypted statements"},
		"in old history": {database{
			primary: afterwards(func(l *timelines.Load) { l.Statements[0].CPU *= 2 }), step: 10 * time.Minute, length: time.Hour,
		}, "select balance"},
		"earlier days were not slower": {database{
			primary: afterwards(func(l *timelines.Load) { l.Statements[0].CPU *= 2 }), days: []int{1, 2, 7},
		}, "select balance"},

		"1% of the calls fail": {onPrimary(func(l *timelines.Load) { l.Statements[0].ErrorShare = 0.012 }), "fail.*select balance.*23505"},
		"1% more fail than before": {database{primary: func(l *timelines.Load, since time.Duration) {
			l.Statements[0].ErrorShare = 0.03
			if since >= 0 {
				l.Statements[0].ErrorShare += 0.012
			}
		}}, "fail"},
		"a rare statement fails": {onPrimary(func(l *timelines.Load) { l.Statements[2].ErrorShare = 0.04 }), "select count"},
		"logins fail":            {onPrimary(func(l *timelines.Load) { l.FailedConnections = 3 }), "logins or connections"},
		"a client cannot return": {
			onPrimary(func(l *timelines.Load) { l.Clients = l.Clients[:1] }), "deployment/batch .* no longer connects",
		},
		"a client with pauses cannot return": {database{primary: batchComesUntil(0)}, "deployment/batch .* no longer connects"},
		"a client cannot return to a database that was idle at first": {database{primary: func(l *timelines.Load, since time.Duration) {
			if since < -90*time.Second {
				*l = timelines.Load{}
			} else if since >= 0 {
				l.Clients = l.Clients[:1]
			}
		}}, "deployment/batch .* no longer connects"},
		"no client can return": {onPrimary(func(l *timelines.Load) { *l = timelines.Load{} }), "no longer connects"},

		"a replica is gone": {
			database{replica: afterwards(func(l *timelines.Load) { l.Down = true })}, "1 of its 2 copies; db-1",
		},
		"a replica has stopped": {
			database{replica: afterwards(func(l *timelines.Load) { l.CopyFault = "it does not replicate" })}, "replicate",
		},
		"a replica has crashed repeatedly": {
			database{replica: restartsAt(0, time.Minute, 2*time.Minute, 3*time.Minute)}, "db-1 has restarted 4 times",
		},

		"a guard on the p99": {database{
			primary: afterwards(func(l *timelines.Load) { l.Statements[2].CPU *= 1.15 }), guards: []string{"max-p99=110%"},
		}, `p99 23ms .*limit: 22`},
		"a guard on the rate": {database{
			primary: afterwards(func(l *timelines.Load) { scaleRates(l, 0.6) }), guards: []string{"min-rate = 80%"},
		}, "rate"},
		"a guard with a duration": {database{guards: []string{"max-p99=22ms,for=20s"},
			primary: func(l *timelines.Load, since time.Duration) {
				if since >= time.Minute && since < 90*time.Second {
					l.Statements[2].CPU *= 1.2
				}
			}}, "for 30s"},
	})
}

func TestHarmlessChangesAreAsGood(t *testing.T) {
	check(t, query.AsGood, map[string]expectation{
		"nothing":          {},
		"doubled traffic":  {database: onPrimary(func(l *timelines.Load) { scaleRates(l, 2) })},
		"half the traffic": {database: onPrimary(func(l *timelines.Load) { scaleRates(l, 0.5) })},
		"a heavier mix":    {database: onPrimary(func(l *timelines.Load) { l.Statements[2].Rate *= 20 })},
		"more of a statement that always fails": {database: database{primary: func(l *timelines.Load, since time.Duration) {
			l.Statements[1].ErrorShare = 0.1
			if since >= 0 {
				l.Statements[1].Rate *= 4
			}
		}}},
		"a new report on a known table": {database: onPrimary(func(l *timelines.Load) {
			l.Statements = append(l.Statements, timelines.Statement{Text: "select sum(balance) from account", Rate: 1, CPU: 0.3})
		})},
		"a reworded statement": {
			database: onPrimary(func(l *timelines.Load) { l.Statements[0].Text = "select balance, note from account where id = ?" }),
		},
		"a faster statement": {database: onPrimary(func(l *timelines.Load) { l.Statements[2].CPU /= 10 })},
		"a few microseconds": {database: database{primary: func(l *timelines.Load, since time.Duration) {
			l.Statements[0].CPU = 10e-6
			if since >= 0 {
				l.Statements[0].CPU = 20e-6
			}
		}}},
		"a slightly busier neighbor": {database: onPrimary(func(l *timelines.Load) { l.Statements[0].Contended = 0.4 * millis })},
		"a clean switchover":         {database: switchover(func(*timelines.Load) {})},
		"a rolling restart":          {database: database{replica: restartsAt(0), primary: restartsAt(2 * time.Minute)}},
		"a cold cache": {database: database{primary: func(l *timelines.Load, since time.Duration) {
			if since >= 0 && since < time.Minute {
				l.Statements[0].CPU *= 5
			}
		}}},
		"reads move to the replica": {database: database{
			primary: afterwards(func(l *timelines.Load) { l.Statements = l.Statements[1:] }),
			replica: afterwards(func(l *timelines.Load) { l.Statements = usual("").Statements[:1] }),
		}},
		"the clients' pods are replaced": {database: database{
			primary: afterwards(func(l *timelines.Load) { l.Clients = []string{"10.0.0.8", "10.0.0.9"} }), endedClients: true,
		}},
		"a blocking read waits longer": {database: database{primary: func(l *timelines.Load, since time.Duration) {
			wait := timelines.Statement{Text: "select next_job()", Rate: 1, CPU: 0.2 * millis, Asleep: 1}
			if since >= 0 {
				wait.Asleep = 3
			}
			l.Statements = append(l.Statements, wait)
		}}},
		"the nightly job slows it every day": {database: database{days: []int{1, 2, 7},
			primary: func(l *timelines.Load, since time.Duration) {
				if nightly(since) {
					l.Statements[0].CPU *= 3
				}
			}}},
		"a heartbeat is slower": {database: database{primary: func(l *timelines.Load, since time.Duration) {
			scaleRates(l, 10)
			heartbeat := timelines.Statement{Text: "update heartbeat set at = ?", Rate: 1, CPU: 0.2 * millis}
			if since >= 0 {
				heartbeat.CPU *= 3
			}
			l.Statements = append(l.Statements, heartbeat)
		}}},
		"one of several equal clients is scaled down": {database: database{
			primary: afterwards(func(l *timelines.Load) { l.Clients = l.Clients[:1] }), endedClients: true,
		}},
		"a client with pauses has returned": {database: database{primary: batchComesUntil(time.Hour), elapsed: 2 * time.Minute}},
		"an administrator leaves after the change": {database: database{primary: func(l *timelines.Load, since time.Duration) {
			if since < -90*time.Second || since >= 0 {
				l.Clients = l.Clients[:1]
			}
		}}},
		"the guards hold": {database: database{guards: []string{"max-p99=110%", "max-errors=0.1%", "min-rate=90%"}}},
	})
}

func TestWithoutEvidenceTheVerdictIsUnknown(t *testing.T) {
	check(t, query.Unknown, map[string]expectation{
		"no traffic at all":  {database{primary: func(l *timelines.Load, _ time.Duration) { *l = timelines.Load{} }}, "almost no traffic"},
		"no traffic anymore": {onPrimary(func(l *timelines.Load) { l.Statements = nil }), "no statement reaches"},
		"a trickle is left":  {onPrimary(func(l *timelines.Load) { scaleRates(l, 0.1) }), "have fallen"},
		"a silent minute": {database{primary: func(l *timelines.Load, since time.Duration) {
			if since >= 2*time.Minute && since < 3*time.Minute {
				l.Statements = nil
			}
		}}, "no statement was seen .* 1m0s"},
		"too early":           {database{elapsed: 50 * time.Second}, "only 30s have been measured"},
		"right at the change": {database{elapsed: time.Second}, "only 0s have been measured"},
		"too few calls": {database{
			primary: func(l *timelines.Load, _ time.Duration) { scaleRates(l, 0.01) }, elapsed: 3 * time.Minute,
		}, "too few to exclude"},
		"steps that are too long": {database{step: 10 * time.Minute, length: 20 * time.Minute}, "choose longer periods"},
		"an agent is down":        {database{gap: "the agent did not respond in time"}, "history of db-1 is missing"},
		"errors are encrypted": {
			database{primary: func(l *timelines.Load, _ time.Duration) { l.Encrypted = true }}, "errors .* unknown",
		},
		"a neighbor takes the CPUs": {
			onPrimary(func(l *timelines.Load) { l.Statements[0].Contended = 5 * millis }), "CPUs that other pods use",
		},
		"more traffic reaches the limit": {onPrimary(func(l *timelines.Load) {
			scaleRates(l, 3)
			l.Statements[0].Throttled = 5 * millis
		}), "mostly waits longer, under 3.* times the traffic"},
		"most statements are others": {onPrimary(func(l *timelines.Load) {
			l.Statements = append(l.Statements[:1], timelines.Statement{Text: "select * from ledger", Rate: 200, CPU: millis})
		}), "of the usual statement time"},
		"replaced clients cannot connect": {database{endedClients: true, primary: afterwards(func(l *timelines.Load) {
			l.Clients = l.Clients[:1]
			scaleRates(l, 0.5)
		})}, "10.0.0.2 no longer connects"},
		"a small client outside the cluster cannot connect": {database{endedClients: true,
			primary: func(l *timelines.Load, since time.Duration) {
				l.Statements[2].CPU = millis
				if since >= 0 {
					l.Clients = l.Clients[:1]
					l.Statements = l.Statements[:2]
				}
			}}, "10.0.0.2 no longer connects, and .select count.* no longer runs"},
		"a client with pauses has not returned yet": {
			database{primary: batchComesUntil(0), elapsed: 2 * time.Minute}, "deployment/batch .* has not connected yet",
		},
		"a client that came lately is gone with its statement": {database{primary: func(l *timelines.Load, since time.Duration) {
			l.Statements[2].CPU = millis
			if since < -90*time.Second || since >= 0 {
				l.Clients = l.Clients[:1]
				l.Statements = l.Statements[:2]
			}
		}}, "deployment/batch .* no longer runs: it had come lately"},
		"it becomes slow at the end": {database{primary: func(l *timelines.Load, since time.Duration) {
			if since >= 280*time.Second {
				l.Statements[0].CPU *= 3
			}
		}}, "only some intervals"},
		"only one earlier day was as slow": {database{days: []int{1, 2, 7}, primary: func(l *timelines.Load, since time.Duration) {
			if nightly(since) && since > -day-time.Hour {
				l.Statements[0].CPU *= 3
			}
		}}, "some earlier days"},
		"the end of a daily peak hides it": {database{days: []int{1, 2, 7}, primary: func(l *timelines.Load, since time.Duration) {
			if !nightly(since) || since >= 0 {
				l.Statements[0].CPU *= 3
			}
		}}, "slower than at this time of earlier days"},
		"a guard has no measurement": {database{guards: []string{"max-replication-delay=5s"}}, "no member has the measurement"},
	})
}

func TestTheReportOfASwitchover(t *testing.T) {
	r := switchover(func(l *timelines.Load) {
		l.Millicores = 2000
		l.Statements[0].CPU *= 11
		l.Statements[2].CPU /= 4
	}).compare(t, 1)

	assert.Equal(t, change.Add(50*time.Second), r.After.From, "the first step after the old primary's return")
	require.Len(t, r.Changes, 3)
	assert.Equal(t, query.Change{Time: change.Add(20 * time.Second), Kind: "failover", Member: "db-1", Detail: "became the primary"},
		r.Changes[0])

	primary := query.Group{Role: state.RolePrimary}
	assert.Equal(t, []query.Difference{
		{Group: primary, Name: "pod", Before: "db-0", After: "db-1"},
		{Group: primary, Name: "node", Before: "n0", After: "n1"},
		{Group: primary, Name: "CPU limit", Before: "none", After: "2 CPUs"},
	}, r.Differences)

	require.Len(t, r.Interruptions, 1)
	assert.InDelta(t, 20, r.Interruptions[0].LostSeconds, 1)

	require.Len(t, r.Statements, 3)
	assert.Equal(t, read, r.Statements[0].Text)
	assert.InEpsilon(t, 11, r.Statements[0].Ratio(), 0.1)
	assert.Equal(t, query.TrendFaster, r.Statements[1].Trend)
	assert.Equal(t, query.TrendSame, r.Statements[2].Trend)
	assert.True(t, r.Complete)
	assert.False(t, r.Pending)
}

func TestWaitingHelpsOnlyUntilThePeriodEnds(t *testing.T) {
	assert.True(t, database{elapsed: 40 * time.Second}.compare(t, 1).Pending)
	assert.False(t, database{elapsed: 90 * time.Second}.compare(t, 1).Pending)

	silent := onPrimary(func(l *timelines.Load) { l.Statements = nil })
	assert.False(t, silent.compare(t, 1).Pending)

	restarting := database{elapsed: 2 * time.Minute, replica: afterwards(func(l *timelines.Load) { l.Down = true })}.compare(t, 1)
	assert.Equal(t, query.Worse, restarting.Verdict)
	assert.True(t, restarting.Pending, "the replica may return")
}

func TestARecordedChangeStartsWithItsFirstStep(t *testing.T) {
	at := func(minutes int, kind, member string) query.Change {
		return query.Change{Time: change.Add(time.Duration(minutes) * time.Minute), Kind: kind, Member: member}
	}
	changes := []query.Change{
		at(-60, "restart", "db-0"), at(-30, "setting", "db-0"),
		at(0, "restart", "db-2"), at(3, "restart", "db-1"), at(6, "failover", "db-1"), at(7, "restart", "db-0"), at(9, "plan", "db-1"),
	}
	all := query.Span{To: change.Add(time.Hour)}

	for _, kind := range []string{"last", "failover", "restart"} {
		start, found := comparison.FindRecorded(changes, kind, all)
		require.True(t, found)
		assert.Equal(t, change, start.To, kind)

		p := comparison.Around(start, time.Time{}, time.Hour, changes, all.To)
		assert.Equal(t, change.Add(7*time.Minute+15*time.Second), p.After.From)
	}

	start, _ := comparison.FindRecorded(changes, "setting", all)
	assert.Greater(t, start.Length(), time.Minute, "settings are read once a minute")

	_, found := comparison.FindRecorded(changes, "ddl", all)
	assert.False(t, found)
}

func TestInvalidGuardsAreRejected(t *testing.T) {
	for text, message := range map[string]string{
		"max-p99=fast":             "fast",
		"max-errors=1":             "not a percentage",
		"max-p99=1s,of=targets":    "remove of=",
		"max-p99=1s,for=1h":        "must be between",
		"latency=1s":               "unknown key",
		"max-replication-delay=0s": "not a positive duration",
	} {
		_, err := comparison.ParseGuard(text)
		assert.ErrorContains(t, err, message, text)
	}
}
