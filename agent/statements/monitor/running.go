package monitor

import (
	"cmp"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/statements/digest"
	"github.com/mooring-dev/mooring/bpf/probe"
)

const (
	// A statement is listed as running once it is older than runningAfter. An instance lists at most
	// maxRunning.
	runningAfter = time.Second
	maxRunning   = 5
)

func setOpen(s *state.Statements, o probe.Open) {
	s.Connections = o.Connections
	s.EncryptedConnections = o.Encrypted
	s.RemotePlainConnections = o.RemotePlain
	s.OpenTransactions = o.Transactions
	s.IdleTransactions = o.IdleTransactions
	s.OldestTransaction = o.OldestTransaction
	s.InFlight = o.InFlight
	s.OldestInFlight = o.OldestInFlight
	s.OldestAtWork = o.OldestAtWork
	s.Blocked = o.Blocked
	s.OldestBlocked = o.OldestBlocked
}

// reportRunning adds the running statements, the load and the sessions to the instances whose counters have been read.
func (mo *Monitor) reportRunning(next *state.Snapshot) error {
	now := time.Now()
	sample, err := mo.probe.timer.SampleActive(runningAfter)
	for i := range next.Instances {
		in := &next.Instances[i]
		if in.Statements == nil {
			continue
		}

		setOpen(in.Statements, sample.Open[in.ID])
		var requests []request
		for _, r := range sample.Running[in.ID] {
			working := r.Operation == "tls" && isWorking(in.Engine, state.TimeSplit(r.Waits).Largest())
			if working || addsLoad(in.Engine, r.Operation) {
				known := mo.probe.digests.Running(in.ID, r.Digest, r.Hash, r.Age)
				requests = append(requests, request{
					executes: r.Operation == "call" && known.Holds&state.AuditSession != 0,
					start:    now.Add(-r.Age), hash: r.Hash, digest: known.Digest, queued: r.Queued, waits: state.TimeSplit(r.Waits),
				})
			}
		}

		mo.counters[in.ID].setLoad(now, in.Statements, requests)
		in.Statements.Running = oldestRunning(mo.probe.digests, in.ID, sample.Running[in.ID])
	}

	mo.reportSessions(next, sample)
	return err
}

// addsLoad reports whether an unanswered request is known to be a statement in progress. In unread TLS, it could
// be a blocking read or a replica's feedback. The probe sees that the server is idle only for MySQL, if it does not poll.
func addsLoad(e state.Engine, operation string) bool {
	if operation == "tls" {
		return e.Wire() == state.WireMySQL && !e.Description().Polls
	}
	return operation != "auth"
}

// isWorking reports whether the wait class of an old request proves that it is in progress. The thread of Redis also
// works for other clients.
func isWorking(e state.Engine, c state.WaitClass) bool {
	return e.Wire() != state.WireRedis && (c == state.WaitCPU || c == state.WaitRunQueue || c == state.WaitDisk)
}

// oldestRunning describes the oldest of an instance's running statements.
func oldestRunning(digests *digest.Table, id string, all []probe.RunningStatement) []state.RunningStatement {
	slices.SortFunc(all, func(a, b probe.RunningStatement) int { return cmp.Compare(b.Age, a.Age) })
	var out []state.RunningStatement
	for _, r := range all[:min(len(all), maxRunning)] {
		known := digests.Describe(id, r.Digest, r.Hash)
		out = append(out, state.RunningStatement{
			Digest: known.Digest, Operation: r.Operation, Text: known.Text, Age: r.Age, Blocked: r.Blocked,
		})
	}
	return out
}
