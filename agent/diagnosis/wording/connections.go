package wording

import (
	"fmt"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/symptom"
)

var connectionTitles = map[state.ConnectionResult]string{
	state.ResultTLSFailed:   "TLS handshakes fail",
	state.ResultDropped:     "the server closes new connections before their login",
	state.ResultIdleClosed:  "the server closes idle connections",
	state.ResultInterrupted: "the server closes connections that are in use",
	state.ResultClosed:      "the server keeps disconnecting subscribers or replicas",
	state.ResultUnused:      "clients connect, but leave before they log in",
}

var handshakeReasons = map[state.ConnectionEnder]string{
	state.EndedByClient: ": clients reject the server's certificate or its TLS settings",
	state.EndedByServer: ": the server rejects the clients' certificates or their TLS settings",
}

// FailedConnections words connections that fail.
func FailedConnections(t *Text, s *symptom.Connections) {
	t.say("%s", connectionTitles[s.Result])
	if s.Code != "" {
		t.say(" with %s", t.errorName(s.Code))
	}

	t.consequence = ", so " + t.title
	switch s.Result {
	case state.ResultTLSFailed:
		t.say("%s", handshakeReasons[s.EndedBy])
	case state.ResultClosed:
		t.fact("it does so when one cannot keep up and exceeds its output buffer limit; a subscriber then loses messages")
	case state.ResultIdleClosed:
		t.fact("a client that does not test such a connection loses its next request")
	}

	t.fact("%s within %s, in which the server accepted %d", units.Counted(s.Count, "connection"), units.Duration(s.Now.Length),
		s.Now.Activity.Connections.Accepted)
	for _, o := range s.Clients[:min(len(s.Clients), maxItems)] {
		if t.view.Identify && o.Client != state.LoadOther {
			t.fact("client %s: %s, ended by the %s", o.Client, units.Counted(o.Count, "connection"), o.EndedBy)
		}
	}
	if s.Norm.Known() {
		t.figure("statements: %s, normally %s", units.Rate(period.CallRate(s.Now)), units.Rate(period.CallRate(s.Before)))
	}
}

// connectionsChecked describes the outcomes of a period's connections.
func connectionsChecked(c *trend.ConnectionCounts) string {
	failed := c.TLSFailed + c.Refused + c.Dropped + c.IdleClosed + c.Interrupted
	return fmt.Sprintf("TCP connections: %d accepted; %d ended normally, %d unused, %d failed or closed by the server",
		c.Accepted, c.Closed, c.Unused, failed)
}
