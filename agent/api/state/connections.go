package state

import (
	"cmp"
	"slices"
	"time"
)

// ConnectionStage is how far a connection got.
type ConnectionStage string

// The stages, in their order.
const (
	StageAccepted   ConnectionStage = "accepted"
	StageHandshake  ConnectionStage = "handshake"
	StageLogin      ConnectionStage = "login"
	StageStatements ConnectionStage = "statements"
)

// ConnectionEnder is who ended a connection.
type ConnectionEnder string

// The enders. The network ends a connection whose client no longer answers.
const (
	EndedByClient  ConnectionEnder = "client"
	EndedByServer  ConnectionEnder = "server"
	EndedByNetwork ConnectionEnder = "network"
)

// ConnectionResult says whether a connection failed, and how.
type ConnectionResult string

// The results.
const (
	// ResultClosed is the normal end of a session.
	ResultClosed ConnectionResult = "closed"
	// ResultUnused has no login, no statement and no sign of a failure, like a health check or a port scan.
	ResultUnused ConnectionResult = "unused"
	// ResultTLSFailed is a handshake that either side rejected with an alert.
	ResultTLSFailed ConnectionResult = "tls_failed"
	// ResultRefused is a login that got an error. It also counts as a failed login.
	ResultRefused ConnectionResult = "refused"
	// ResultDropped means that the server closed a new connection without an error.
	ResultDropped ConnectionResult = "dropped"
	// ResultIdleClosed means that the server closed an idle session, and ResultInterrupted one with a statement or
	// transaction in progress.
	ResultIdleClosed  ConnectionResult = "idle_closed"
	ResultInterrupted ConnectionResult = "interrupted"
)

// Failed reports whether the client has lost a connection that it wanted.
func (r ConnectionResult) Failed() bool { return r != ResultClosed && r != ResultUnused }

// Text returns the result as tables show it.
func (r ConnectionResult) Text() string {
	return cmp.Or(map[ConnectionResult]string{
		ResultTLSFailed: "TLS failed", ResultRefused: "login refused", ResultIdleClosed: "closed while idle",
	}[r], string(r))
}

// Outcome describes the end of a connection.
type Outcome struct {
	Stage   ConnectionStage  `json:"stage"`
	EndedBy ConnectionEnder  `json:"endedBy"`
	Result  ConnectionResult `json:"result"`
}

// OutcomeCount is the number of connections with one outcome.
type OutcomeCount struct {
	Outcome
	Count uint64 `json:"count"`
}

// Outcomes accounts for an instance's TCP connections since monitoring started.
type Outcomes struct {
	// Accepted is the kernel's count. Ended also has the connections that are older than the monitoring.
	Accepted uint64         `json:"accepted"`
	Ended    []OutcomeCount `json:"ended,omitempty"`
	// Unaccounted counts the connections whose traffic the probe could not explain.
	Unaccounted uint64 `json:"unaccounted"`
}

// ClientOutcome counts the connections of one client that ended in the same way.
type ClientOutcome struct {
	// Client is an address without a port, or LoadOther.
	Client string
	// Workload is that of the client. Only readers of the controller's replies have it.
	Workload string
	Outcome
	// Code is the server's last error, or empty.
	Code  string
	Count uint64
}

// RecentOutcomes lists the connections that ended within a period, in the order of TopOutcomes.
type RecentOutcomes struct {
	Period  time.Duration
	Clients []ClientOutcome
}

// TopOutcomes adds up lists, and returns failures first and then by descending count. Beyond the limit, it combines
// the clients of each outcome, so that no count is lost.
func TopOutcomes(limit int, lists ...[]ClientOutcome) []ClientOutcome {
	all := sumOutcomes(slices.Concat(lists...))
	if len(all) <= limit {
		return all
	}
	for i := limit; i < len(all); i++ {
		all[i].Client = LoadOther
	}
	return sumOutcomes(all)
}

func sumOutcomes(all []ClientOutcome) (sums []ClientOutcome) {
	counts := map[ClientOutcome]uint64{}
	for _, o := range all {
		counts[ClientOutcome{Client: o.Client, Outcome: o.Outcome, Code: o.Code}] += o.Count
	}

	for o, n := range counts {
		o.Count = n
		sums = append(sums, o)
	}

	rank := func(o ClientOutcome) (n int) {
		if o.Client == LoadOther {
			n++
		}
		if !o.Result.Failed() {
			n += 2
		}
		return n
	}
	slices.SortFunc(sums, func(a, b ClientOutcome) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(b.Count, a.Count), cmp.Compare(a.Client, b.Client),
			cmp.Compare(a.Result, b.Result), cmp.Compare(a.Stage, b.Stage), cmp.Compare(a.EndedBy, b.EndedBy),
			cmp.Compare(a.Code, b.Code))
	})
	return sums
}
