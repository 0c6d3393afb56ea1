package trend

import "github.com/mooring-dev/mooring/agent/api/state"

// maxOutcomes is the number of clients and outcomes that a step keeps apart.
const maxOutcomes = 12

// ConnectionCounts accounts for the TCP connections of an instance.
type ConnectionCounts struct {
	// Known is false if outcomes are not measured.
	Known    bool
	Accepted uint64
	// These count the connections that ended, by state.ConnectionResult.
	Closed, Unused, TLSFailed, Refused, Dropped, IdleClosed, Interrupted uint64
	// Unaccounted, AuditedBytes and UnaccountedBytes are as in state.Outcomes and state.Traffic.
	Unaccounted, AuditedBytes, UnaccountedBytes uint64
}

func connectionCountsOf(s *state.Statements) (c ConnectionCounts) {
	if s == nil || s.Outcomes == nil {
		return c
	}

	results := map[state.ConnectionResult]uint64{}
	for _, o := range s.Outcomes.Ended {
		results[o.Result] += o.Count
	}

	return ConnectionCounts{
		Known: true, Accepted: s.Outcomes.Accepted, Closed: results[state.ResultClosed], Unused: results[state.ResultUnused],
		TLSFailed: results[state.ResultTLSFailed], Refused: results[state.ResultRefused], Dropped: results[state.ResultDropped],
		IdleClosed: results[state.ResultIdleClosed], Interrupted: results[state.ResultInterrupted],
		Unaccounted: s.Outcomes.Unaccounted, AuditedBytes: s.Traffic.AuditedBytes, UnaccountedBytes: s.Traffic.UnaccountedBytes,
	}
}

func (c ConnectionCounts) combine(o ConnectionCounts, f func(a, b uint64) uint64) ConnectionCounts {
	return ConnectionCounts{
		c.Known || o.Known, f(c.Accepted, o.Accepted), f(c.Closed, o.Closed), f(c.Unused, o.Unused),
		f(c.TLSFailed, o.TLSFailed), f(c.Refused, o.Refused), f(c.Dropped, o.Dropped), f(c.IdleClosed, o.IdleClosed),
		f(c.Interrupted, o.Interrupted), f(c.Unaccounted, o.Unaccounted), f(c.AuditedBytes, o.AuditedBytes),
		f(c.UnaccountedBytes, o.UnaccountedBytes),
	}
}

func (c ConnectionCounts) minus(old ConnectionCounts) ConnectionCounts {
	if !c.Known || !old.Known {
		return ConnectionCounts{}
	}
	return c.combine(old, Increase[uint64])
}

func (c ConnectionCounts) plus(o ConnectionCounts) ConnectionCounts {
	return c.combine(o, func(a, b uint64) uint64 { return a + b })
}

// FailedConnections counts the connections that have failed a client, apart from FailedLogins.
//
// A client that never returns has lost nothing with an idle connection, so those count only as far as new ones arrive.
func (a *Activity) FailedConnections() uint64 {
	c := &a.Connections
	// A login that is refused before the client sends anything can look like a dropped connection.
	alsoLogins := min(c.Dropped, a.FailedLogins-min(a.FailedLogins, c.Refused))
	returned := max(c.Accepted-min(c.Accepted, c.Unused), a.Logins)
	return c.TLSFailed + c.Dropped - alsoLogins + c.Interrupted + min(c.IdleClosed, returned)
}

// Ended returns the connections that ended in the interval, by client.
func (s *Summary) Ended() state.RecentOutcomes {
	if !s.Activity.Connections.Known {
		return state.RecentOutcomes{}
	}
	return state.RecentOutcomes{Period: s.Length, Clients: s.Sessions.Ended}
}

// EndedStreams counts the sessions that the server has closed without a failure. Only one that carries a stream, such
// as a backup or a subscription, ends that way.
func (s *Summary) EndedStreams() (n uint64) {
	for _, o := range s.Sessions.Ended {
		if o.Result == state.ResultClosed && o.EndedBy == state.EndedByServer {
			n += o.Count
		}
	}
	return n
}

// UnseenShare is the share of the sockets' bytes that the probe has missed or could not explain.
func (s *Summary) UnseenShare() float64 {
	// On an idle server, the few bytes of a port scan would be all the traffic.
	const scanBytes = 4096
	c := s.Activity.Connections
	if c.UnaccountedBytes < scanBytes {
		c.UnaccountedBytes = 0
	}

	coverage, known := state.Traffic{
		SeenBytes: s.SeenBytes, SocketBytes: s.SocketBytes, AuditedBytes: c.AuditedBytes, UnaccountedBytes: c.UnaccountedBytes,
	}.Coverage()
	if !known {
		return 0
	}
	return 1 - coverage
}
