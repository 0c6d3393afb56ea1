package wording

import (
	"cmp"
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

const statementWidth = 100

func shortStatement(text string) string { return sqltext.Shorten(text, statementWidth) }

// LayersText formats a comparison without its findings. It returns "" for nil.
func LayersText(l *agentpb.Layers) string {
	if l == nil {
		return ""
	}

	var b strings.Builder
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "LAYER\tINSTANCE\tENGINE\tSTATEMENTS\tMEAN\tCONNECTED TO")
	rows := func(layer string, members []*agentpb.LayerMember) {
		for _, m := range members {
			calls := "unknown"
			if m.StatementsPerSecond != nil {
				calls = units.Rate(m.GetStatementsPerSecond())
			}
			fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s\n", layer, m.GetName(), m.GetEngine(), calls, meanText(m.GetMean()),
				cmp.Or(strings.Join(m.GetBackends(), ", "), "-"))
		}
	}
	rows("gateway", l.GetGateways())
	rows("data", l.GetDataNodes())
	if len(l.GetStatements()) > 0 {
		fmt.Fprintln(table, "\nDIGEST\tAT GATEWAYS\tMEAN\tAT DATA NODES\tMEAN\tSTATEMENT")
	}

	for _, s := range l.GetStatements() {
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s\n", s.GetDigest(), units.Rate(s.GetGatewayPerSecond()), meanText(s.GetGatewayMean()),
			units.Rate(s.GetDataPerSecond()), meanText(s.GetDataMean()), cmp.Or(shortStatement(s.GetText()), "-"))
	}

	table.Flush()
	fmt.Fprintf(&b, "Statement time: %s\n", LayersSummary(l))
	for _, gap := range l.GetNotMeasured() {
		fmt.Fprintf(&b, "Not measured: %s\n", gap)
	}
	return b.String()
}

// LayersSummary formats the mean of each layer and the slowest shard on one line.
func LayersSummary(l *agentpb.Layers) string {
	text := meanText(l.GetDataMean()) + " at the data nodes"
	if len(l.GetGateways()) > 0 {
		text = meanText(l.GetGatewayMean()) + " at the gateway, " + text
	}
	if name := l.GetSlowestShard(); name != "" {
		text += "; the slowest is " + name
	}
	return text
}

func meanText(d *durationpb.Duration) string {
	if d == nil {
		return "unknown"
	}
	return units.Duration(d.AsDuration())
}

// OfMember labels the title of one member's finding.
func OfMember(name, title string) string { return name + ": " + title }

// SlowGateway words the time that none of a gateway's backends explains.
func SlowGateway(name string, own, behind time.Duration) (title string, evidence []string) {
	return "statements spend most of their time in gateway " + name + " or in the network behind it",
		[]string{fmt.Sprintf("mean %s at the gateway, and %s at its slowest backend", units.Duration(own), units.Duration(behind))}
}

// UnknownGatewayCause completes the evidence of a slow gateway.
const UnknownGatewayCause = "the cause is unknown: the gateway's pools are measured together, so one of them may be exhausted"

// FanOut words a statement that runs on all shards.
func FanOut(s *agentpb.LayerStatement, shards int) (title string, evidence []string) {
	evidence = []string{fmt.Sprintf("%s at the gateway (mean %s), and %s at the data nodes (mean %s)",
		units.Rate(s.GatewayPerSecond), meanText(s.GatewayMean), units.Rate(s.DataPerSecond), meanText(s.DataMean))}
	if s.Text != "" {
		evidence = append(evidence, "text: "+s.Text)
	}
	return fmt.Sprintf("a statement fans out to all %d shards: digest %s", shards, s.Digest), evidence
}

// What a comparison of layers cannot measure.
const (
	NoCommonStatements = "the slowest shard: the data nodes have too few readable statements in common"
	NoGatewayTexts     = "statements that the gateway rewrites: matching them requires their texts"
	UnreadDataNodes    = "the statements at the data nodes: they are compressed or encrypted, " +
		"so their mean can include replication requests that wait on purpose"
)

// MemberGaps describes what is unknown about a member. Of all its backends, some are unlinked.
func MemberGaps(name string, h *agentpb.HistoryReply, unlinked, all int) (out []string) {
	w := h.GetWorkload()
	switch {
	case h == nil:
		return []string{name + ": its agent returned no history"}
	case w == nil:
		return []string{name + ": its agent did not report its connections"}
	case w.GetError() != "":
		out = append(out, fmt.Sprintf("the connections of %s: %s", name, w.GetError()))
	case unlinked > 0:
		out = append(out, fmt.Sprintf("%d of the %d backends of %s: they are not among the compared instances",
			unlinked, all, name))
	case state.Engine(h.GetEngine()).Gateway() && all == 0:
		out = append(out, fmt.Sprintf("the data nodes of %s: it has no open connection to any", name))
	}

	if w.GetLength().AsDuration() == 0 {
		out = append(out, fmt.Sprintf("the statements of %s: they were not timed", name))
	}
	return out
}
