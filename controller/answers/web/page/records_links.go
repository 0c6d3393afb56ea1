package page

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
)

// recordsView returns a search in the same period and scope.
func (v view) recordsView(search map[string]string) view {
	all := map[string]string{"namespace": v.namespace, "database": v.database, "pod": v.pod, "digest": v.digest}
	maps.Copy(all, search)
	return view{
		namespace: v.namespace,
		now:       v.now,
		from:      v.from,
		to:        v.to,
		live:      v.live,
		export:    v.export,
		search:    all,
	}
}

// recordsButton leads to the records of a view. Those of a statement start with the slowest.
func (v view) recordsButton() g.Node {
	if v.digest != "" {
		return v.slowestButton(v.digest)
	}
	return g.If(!v.export && v.search == nil, v.recordsView(nil).link(h.Class("button"), g.Text("Records")))
}

func (v view) slowestButton(digest string) g.Node {
	search := v.recordsView(map[string]string{"digest": digest, "order": "slowest"})
	return g.If(!v.export, search.link(h.Class("button"), g.Text("Slowest executions")))
}

// eventSearches select the records of the findings that count events.
var eventSearches = map[string]map[string]string{
	explain.KindSensitive: {"rule": agentpb.AnyRule},
	explain.KindDrop:      {"kind": "drop"},
	explain.KindPrivilege: {"kind": "privilege"},
	explain.KindRefused:   {"kind": "refused"},
	explain.KindErrors:    {"kind": "failed"},
	explain.KindDeadlock:  {"kind": "failed"},
}

// findingRecords leads to the events that a finding counts, or else to the slowest executions of a problem.
func (v view) findingRecords(f *agentpb.Finding) g.Node {
	search := eventSearches[f.GetKind()]
	if search == nil {
		return g.If(isProblem(f), v.around(f).slowestButton(partsOf(f).digest))
	}

	if f.GetKind() == explain.KindSensitive {
		search = map[string]string{"rule": countedRules(f)}
	}

	// A finding has the time at which the agent saw an event, which is a little after its record.
	from, to := span(f, v.to)
	during := v.between(from.Add(-stepInterval).Truncate(time.Second), to.Add(stepInterval).Truncate(time.Second)).ofDigest("")
	return g.If(!v.export, during.recordsView(search).link(h.Class("button"), g.Text("Open its records")))
}

// ruleInEvidence finds the rule in a line of wording.Access, before any name that a client has chosen.
var ruleInEvidence = regexp.MustCompile(`^[^"]*?: rule ([\w.-]+), `)

// countedRules returns the audit rules whose matches a finding counts. Those without an alert also have records.
func countedRules(f *agentpb.Finding) string {
	var names []string
	for _, line := range f.GetEvidence() {
		match := ruleInEvidence.FindStringSubmatch(line)
		if match != nil {
			names = append(names, match[1])
		}
	}

	slices.Sort(names)
	return cmp.Or(strings.Join(slices.Compact(names), ","), agentpb.AnyRule)
}
