package wording

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/symptom"
)

// Checked lists the metrics that were measured in the window.
func Checked(v *period.View) []string {
	s := &v.Window
	out := []string{}
	add := func(ok bool, format string, args ...any) {
		if ok {
			out = append(out, fmt.Sprintf(format, args...))
		}
	}
	add(s.Statements, "statements: %s, mean %s, p99 up to %s, %s, errors %s", units.Rate(s.Rate(s.Total.Calls)),
		units.Duration(s.Total.Mean()), units.Duration(s.P99), activeSessions(s.Load(s.Total.Active())), errorShare(s))
	add(s.Statements, "sessions: up to %s, %d in flight (oldest %s), %s", units.Counted(int(s.Connections), "connection"), s.InFlight,
		units.Duration(s.OldestInFlight), openTransactionsText(s))
	add(s.PoolSize > 0 && !v.Engine.Traits().OpaquePool, "pool: up to %s", units.Counted(int(s.PoolSize), "server connection"))
	add(s.Total.Time.Total() > 0, "statement time: %s", split(s.Total.Time))
	add(s.Interval().Estimated(), "statement time, %s: %s", state.EstimatedNote, split(s.Interval().Waits()))
	add(len(s.Running) > 0 && s.LoadSplit.Total() > 0, "load, including running statements: %s", split(s.LoadSplit))
	for _, r := range v.Running() {
		add(true, "%s", NewText(v).running(r))
	}

	add(s.CPU.Known, "CPU: %s used, %s, %s of demand throttled", Cores(s.Load(s.CPU.Total)), cpuLimit(s),
		units.Percent(s.Interval().ThrottledShare()))
	add(s.Limits.Known, "memory: %s in use, %s, %s killed", units.Bytes(s.Limits.MemoryInUse), memoryLimit(s),
		amount(float64(s.OOMKills), "process", "processes"))
	add(s.Waits[trend.Client].Known, "clients: %s of statement time blocked in send", units.Percent(symptom.BlockedShare(s)))
	add(s.Waits[trend.RunQueue].Known, "run queue: %s waiting for a CPU", threads(s.Load(s.Waits[trend.RunQueue].Total)))
	add(s.Waits[trend.IO].Known, "I/O: stalled %s of the time", units.Percent(symptom.Stalled(s, trend.IO)))
	add(s.Waits[trend.Memory].Known, "memory stalls: %s of the time", units.Percent(symptom.Stalled(s, trend.Memory)))
	add(s.Fsync.Known, "fsync: %s, mean %s, p99 up to %s",
		units.Rate(s.Rate(s.Fsync.Count)), units.Duration(s.Fsync.Mean()), units.Duration(s.Fsync.P99))
	add(s.Block.Known, "block I/O: %s, mean %s, p99 up to %s",
		units.Rate(s.Rate(s.Block.Count)), units.Duration(s.Block.Mean()), units.Duration(s.Block.P99))
	add(s.Limits.LocalKnown, "NUMA: %s of memory is local", units.Percent(s.Limits.LocalShare))
	add(s.Replication.Known, "replication: %s behind", units.Duration(s.Replication.Delay))
	add(!s.Replication.Known && s.Replication.Bytes > 0, "replication: %s behind", units.Bytes(s.Replication.Bytes))
	add(s.Replication.Role == state.RolePrimary, "replication: primary")
	add(s.Replication.Stopped, "replication: stopped")
	add(s.Statements && s.SocketBytes+s.Activity.Connections.AuditedBytes > 0, "coverage: %s of connection bytes observed",
		units.Percent(1-s.UnseenShare()))
	return slices.Concat(out, suppliesChecked(v.Supplies), activity(v))
}

// activity describes the counters of the window other than those of statements.
func activity(v *period.View) (out []string) {
	s := &v.Window
	a := v.Window.Activity
	if a.Logins > 0 {
		out = append(out, fmt.Sprintf("logins: %d, of which %d are known to have failed", a.Logins, a.FailedLogins))
	}
	if a.Connections.Known {
		out = append(out, connectionsChecked(&a.Connections))
	}
	if a.Transactions > 0 {
		out = append(out, fmt.Sprintf("transactions: %s, mean %s, %d rolled back",
			units.Rate(s.Rate(a.Transactions)), units.Duration(a.TransactionTime/time.Duration(a.Transactions)), a.Rollbacks))
	}

	if a.HasNetwork {
		out = append(out, "network: "+units.Counted(int(a.Retransmissions), "TCP retransmission"))
	}

	var server []string
	add := func(n uint64, text string) {
		if n > 0 { // an engine without the counter also has 0
			server = append(server, text)
		}
	}
	add(a.CacheHits+a.CacheMisses, units.Percent(period.Ratio(float64(a.CacheHits), float64(a.CacheHits+a.CacheMisses)))+" cache hits")
	add(a.LogBytes, units.Bytes(a.LogBytes)+" of log")
	add(a.Checkpoints, units.Counted(int(a.Checkpoints), "checkpoint"))
	add(a.Deadlocks, units.Counted(int(a.Deadlocks), "deadlock"))
	if len(server) > 0 {
		out = append(out, "server counters: "+strings.Join(server, ", "))
	}
	return out
}

func openTransactionsText(s *period.Step) string {
	text := fmt.Sprintf("%s open (oldest %s)", units.Counted(int(s.OpenTransactions), "transaction"), units.Duration(s.OldestTransaction))
	switch {
	case cmp.Or(s.Sessions.Silent, s.Sessions.Unreadable) == 0:
		return text
	case s.OpenTransactions == 0:
		return "open transactions unknown"
	}
	return "at least " + text
}
