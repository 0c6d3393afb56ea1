package query

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// gapReasons complete "records are missing, because".
var gapReasons = map[string]string{
	"size":        "newer ones have replaced them (see --records-mib)",
	"rate":        "they arrived too fast",
	"disk":        "the node's disk was full or failing",
	"damaged":     "a file is corrupt",
	"unreadable":  "the node's disk is failing or does not respond",
	"unsearched":  "the search ran out of time: select fewer members or a shorter period",
	"textless":    "the search needs their tables, which are hidden or were removed with the statement texts",
	"off":         "the statements of this server are not monitored: run `kubectl mooring status`",
	"probe":       "the statement probe was over its limits",
	"stopped":     "no agent was recording",
	"lost":        "the statement probe lost audited statements",
	"sampled":     "statements inside TLS were only sampled",
	"unsupported": "statements inside TLS could not be read",
	"disabled":    "statements inside TLS were not read (see statements.tlsText)",
	"unwatched":   "the server was running before an agent first saw it",
	"unresolved": "the views and partitions of their tables were not all known, which needs a login to every database " +
		"(see `kubectl mooring login --features audit`)",
}

// unrecordedKinds say what the settings have left out of a kind.
var unrecordedKinds = map[string]string{
	"read":        "fast reads are recorded only with statements.audit or an audit rule",
	"write":       "fast writes of up to 1,000 rows are recorded only with statements.audit or an audit rule",
	"statement":   "other fast statements are recorded only if statements.audit has all",
	"slow":        "statements.slowThreshold was 0s",
	"failed":      "statements.slowThreshold was 0s",
	"transaction": "sessions.longTransaction was 0s",
	"ddl":         "statements.digests was off",
	"drop":        "statements.digests was off",
	"privilege":   "statements.digests was off",
}

var gapKinds = map[string]string{
	"": "records", "drop": "records of DROP and TRUNCATE", "rule": "records of audit rules", "gap": "counts of dropped records",
	"refused": "records of refused logins", "ddl": "records of DDL", "privilege": "records of privilege changes",
	"large":                   "records of large writes",
	agentpb.CategoryTemporary: "records of temporary tables", agentpb.CategoryRepeated: "records of changes that are repeated all day",
}

func gapText(g *agentpb.RecordGap, zone *time.Location) string {
	const layout = "Jan 2 15:04"
	since := g.GetSince().AsTime().In(zone)
	until := g.GetUntil().AsTime().In(zone)
	if g.GetReason() == agentpb.GapUnmonitored {
		return "the records on this node start at " + until.Format(layout)
	}
	if g.GetReason() == "cut" {
		return fmt.Sprintf("%d statements between %s and %s were too long or ambiguous for the audit rules to see all their tables",
			g.GetCount(), since.Format(layout), until.Format(layout))
	}

	kind := g.GetKind()
	reason := cmp.Or(gapReasons[g.GetReason()], g.GetReason())
	if unrecorded, ok := strings.CutPrefix(reason, "unrecorded-"); ok {
		kind = unrecorded
		reason = cmp.Or(unrecordedKinds[kind], "they were not recorded")
	}

	what := cmp.Or(gapKinds[kind], kind+" records")
	switch {
	case g.GetCount() == 0:
		what += " may be missing"
	case g.GetKind() == "":
		what = fmt.Sprintf("up to %d %s were dropped", g.GetCount(), what)
	default:
		what = fmt.Sprintf("%d %s were dropped", g.GetCount(), what)
	}
	return fmt.Sprintf("%s between %s and %s, because %s", what, since.Format(layout+":05"), until.Format(layout+":05"), reason)
}
