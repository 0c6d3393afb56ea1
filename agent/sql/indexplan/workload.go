package indexplan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

const (
	// A statement with one call in the period is an ad hoc query, unless it took as long as a batch job.
	batchTime = 10 * time.Second
	// A write with fewer calls in the period is an import or a migration, and not part of the traffic.
	minWriteCalls = 20
	// maxUntracked is the part of a member's load that may have no known statement without a gap.
	maxUntracked = 0.1
)

// workload has the statements of all members.
type workload struct {
	// tables is by an Index without a name.
	tables     map[Index]*table
	unexamined statements
	load       float64
}

func workloadOf(members []Member) *workload {
	w := &workload{tables: map[Index]*table{}, unexamined: statements{}}
	calls := map[string]uint64{}
	for _, m := range members {
		for _, c := range m.Workload.GetCandidates() {
			w.addCandidate(c)
		}
		for _, s := range m.Workload.GetStatements() {
			calls[s.GetDigest()] += s.GetCalls()
		}
	}

	byName := map[string][]*table{}
	for id, t := range w.tables {
		name := strings.ToLower(id.Table)
		byName[name] = append(byName[name], t)
	}

	for _, m := range members {
		for _, s := range m.Workload.GetStatements() {
			w.load += s.GetLoad()
			if s.GetUnexamined() != "" {
				w.unexamined.add(s).Reason = s.GetUnexamined()
			}

			total := time.Duration(s.GetLoad() * float64(m.Workload.GetPeriod().AsDuration()))
			w.addNeeds(m, s, calls[s.GetDigest()] == 1 && total < batchTime)

			if s.GetWrite() != nil && calls[s.GetDigest()] >= minWriteCalls {
				for _, t := range byName[strings.ToLower(s.GetWrite().GetTable())] {
					t.addWrite(s)
				}
			}
		}
	}
	return w
}

func tableOf(c *agentpb.IndexCandidate) Index {
	return Index{
		Database: c.GetDatabase(),
		Schema:   c.GetSchema(),
		Table:    c.GetTable(),
	}
}

func (w *workload) addCandidate(c *agentpb.IndexCandidate) {
	t := w.tables[tableOf(c)]
	if t == nil {
		t = &table{candidates: map[string]*candidate{}}
		w.tables[tableOf(c)] = t
	}

	known := t.candidates[c.GetName()]
	if known == nil {
		known = &candidate{IndexCandidate: c, writes: statements{}}
		t.candidates[c.GetName()] = known
	}
	known.bytes = max(known.bytes, c.GetBytes())
}

// addNeeds ignores an option that names no candidate of the need's table.
func (w *workload) addNeeds(m Member, s *agentpb.WorkloadStatement, once bool) {
	for _, reported := range s.GetNeeds() {
		n := &need{
			member:    m.Name,
			statement: s,
			confirmed: reported.GetConfirmed(),
			once:      once,
			saved:     map[*candidate]float64{},
		}

		var t *table
		for _, option := range reported.GetOptions() {
			at := int(option.GetCandidate())
			if at < 0 || at >= len(m.Workload.GetCandidates()) {
				continue
			}

			offered := m.Workload.GetCandidates()[at]
			t = cmp.Or(t, w.tables[tableOf(offered)])
			if t == w.tables[tableOf(offered)] {
				c := t.candidates[offered.GetName()]
				n.own = cmp.Or(n.own, c)
				t.addOption(n, c, option.GetSaving()*s.GetLoad())
			}
		}
		if t != nil {
			t.needs = append(t.needs, n)
		}
	}
}

// addOption also credits the candidates that extend c, which the member may not know.
func (t *table) addOption(n *need, c *candidate, saved float64) {
	for _, other := range t.candidates {
		if other == c || other.extends(c) {
			n.saved[other] = max(n.saved[other], saved)
		}
	}
}

func (c *candidate) extends(other *candidate) bool {
	keys := other.GetKeys()
	return c.GetPlain() && other.GetPlain() && len(c.GetKeys()) > len(keys) && slices.Equal(c.GetKeys()[:len(keys)], keys)
}

func (t *table) addWrite(s *agentpb.WorkloadStatement) {
	for _, c := range t.candidates {
		if c.isMaintainedBy(s.GetWrite()) {
			c.writes.add(s)
			c.cost += s.GetWrite().GetRowsPerSecond() * rowCost.Seconds()
		}
	}
}

func (c *candidate) isMaintainedBy(w *agentpb.TableWrite) bool {
	inDatabase := w.GetDatabase() == "" || w.GetDatabase() == c.GetDatabase()
	inSchema := w.GetSchema() == "" || w.GetSchema() == c.GetSchema()
	isKey := func(assigned string) bool {
		return slices.ContainsFunc(c.GetColumns(), func(column string) bool { return strings.EqualFold(column, assigned) })
	}
	return inDatabase && inSchema && (len(w.GetColumns()) == 0 || slices.ContainsFunc(w.GetColumns(), isKey))
}

func (m Member) workloadGaps() (gaps []Gap) {
	if m.Workload == nil {
		return []Gap{m.NoWorkload}
	}

	untracked := m.Workload.GetUntrackedLoad()
	total := untracked
	for _, s := range m.Workload.GetStatements() {
		total += s.GetLoad()
	}
	if untracked > maxUntracked*total {
		gaps = append(gaps, Gap{
			Reason: fmt.Sprintf("more than %.0f%% of the statements' time has no known text, and is not weighed", 100*maxUntracked),
			Remedy: "raise spec.statements.top, and for TLS set spec.statements.tlsText",
		})
	}
	return gaps
}

// statements sums up the calls of several members by digest.
type statements map[string]*Statement

func (all statements) add(s *agentpb.WorkloadStatement) *Statement {
	sum := all[s.GetDigest()]
	if sum == nil {
		sum = &Statement{Digest: s.GetDigest(), Text: s.GetText()}
		all[s.GetDigest()] = sum
	}
	sum.CallsPerSecond += s.GetCallsPerSecond()
	sum.Load += s.GetLoad()
	return sum
}

func (all statements) sorted() (list []Statement) {
	for s := range maps.Values(all) {
		list = append(list, *s)
	}
	slices.SortFunc(list, func(a, b Statement) int { return cmp.Or(cmp.Compare(b.Load, a.Load), cmp.Compare(a.Digest, b.Digest)) })
	return list
}
