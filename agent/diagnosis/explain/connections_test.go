package explain

import (
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

// ending adds connections of one client to a step.
func ending(n uint64, result state.ConnectionResult, by state.ConnectionEnder, code string) change {
	return func(p *trend.Summary) {
		c := &p.Activity.Connections
		c.Known = true
		c.Accepted = c.Accepted + n
		*map[state.ConnectionResult]*uint64{
			state.ResultClosed: &c.Closed, state.ResultUnused: &c.Unused, state.ResultTLSFailed: &c.TLSFailed,
			state.ResultDropped: &c.Dropped, state.ResultIdleClosed: &c.IdleClosed, state.ResultInterrupted: &c.Interrupted,
		}[result] += n
		p.Sessions.Ended = append(p.Sessions.Ended, state.ClientOutcome{
			Client: "10.0.0.7", Outcome: state.Outcome{EndedBy: by, Result: result}, Code: code, Count: n,
		})
	}
}

func connectionFailures() []situation {
	const (
		client = state.EndedByClient
		server = state.EndedByServer
	)
	distrust := ending(70, state.ResultTLSFailed, client, "")
	checks := ending(30, state.ResultUnused, client, "")
	timeouts := ending(300, state.ResultIdleClosed, server, "4031")
	reconnects := func(p *trend.Summary) { p.Activity.Logins = 300 }
	noneReturns := func(p *trend.Summary) { p.Activity.Connections.Accepted = 0 }
	unexplained := func(bytes uint64) change {
		return func(p *trend.Summary) {
			p.Activity.Connections = trend.ConnectionCounts{Known: true, AuditedBytes: 2 * bytes, UnaccountedBytes: bytes}
		}
	}
	const fails = " connections-failed: "
	return []situation{
		{"a replaced certificate", minute(noClients, distrust), "critical" + fails + "TLS handshakes fail: clients reject"},
		{"a certificate that was replaced before the agent started", calm(120, noClients, distrust), "critical" + fails + "TLS"},
		{"one client's expired certificate", minute(ending(5, state.ResultTLSFailed, server, "")),
			"warning" + fails + ".*the server rejects"},
		{"a short wait_timeout", on(state.MySQL, minute(timeouts, reconnects)),
			"warning" + fails + "the server closes idle connections with 4031"},
		{"a usual wait_timeout", on(state.MySQL, always(timeouts, reconnects)), noWarning},
		{"connections that time out in a pause", minute(noClients, timeouts, noneReturns), noWarning},
		{"a silent connection limit", on(state.MongoDB, minute(ending(50, state.ResultDropped, server, ""))),
			"warning" + fails + "the server closes new"},
		{"terminated sessions", minute(ending(50, state.ResultInterrupted, server, "57P01")), "warning" + fails + ".*in use"},
		{"one restart's disconnections", always(ago(3, 3, ending(500, state.ResultInterrupted, server, "57P01"))), noWarning},
		{"a certificate for another name", minute(noClients, checks), "critical" + fails + "clients connect, but leave"},
		{"new health checks", minute(checks), noWarning},
		{"health checks in a pause", always(checks, during(noClients)), noWarning},
		{"a pool that retires connections", minute(ending(20, state.ResultClosed, client, "")), noWarning},
		{"a protocol that is misread", minute(unexplained(1 << 20)), noWarning},
		{"a scan of an idle server", always(noClients, ago(3, 3, unexplained(200))), noWarning},
	}
}
