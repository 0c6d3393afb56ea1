package node

import (
	"fmt"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
)

// unreadOf returns an instance's unread requests, and all of its requests other than logins.
func unreadOf(in *agentpb.Instance) (unread state.Unread, requests uint64) {
	for _, o := range in.GetOperations() {
		if o.GetName() != "auth" {
			requests += o.GetCount()
		}
	}
	return screen.Unread(in.GetTraffic().GetUnread()).WithTLSText(in.GetTlsText() != nil), requests
}

// unknownOutcomes returns how many of an operation's requests had a reply that was not read.
func unknownOutcomes(in *agentpb.Instance, o *agentpb.Operation) uint64 {
	unread, _ := unreadOf(in)
	switch {
	case o.GetError():
		return 0
	case o.GetName() == "tls":
		return o.GetCount()
	case o.GetName() == "other":
		return min(o.GetCount(), unread.Compressed)
	case o.GetName() != "auth":
		return 0
	}
	return min(o.GetCount(), in.GetTraffic().GetUnknownLogins())
}

// printWarnings lists failing active probes and unread traffic. They are too long for a table cell.
func (c *client) printWarnings(instances []*agentpb.Instance) {
	separator := "\n"
	warn := func(in *agentpb.Instance, text string) {
		fmt.Fprintf(c.out, "%s%s\n", separator, screen.Clean(in.GetName()+": "+text))
		separator = ""
	}
	for _, in := range instances {
		if d := in.GetDiagnosis(); d.GetVerdict() != nil && d.Health() != agentpb.HealthOK {
			warn(in, agentpb.VerdictOf(d.Health())+": "+d.Summary())
		}
		if failure := in.GetActive().Failure(); failure != "" {
			warn(in, "the active probe is failing: "+failure)
		}
		unread, requests := unreadOf(in)
		for _, gap := range unread.SampledGaps(requests, state.Engine(in.GetEngine()), in.GetTlsText().GetShare()) {
			warn(in, gap.String())
		}
	}
}
