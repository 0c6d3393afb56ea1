package agentpb

import (
	"cmp"
	"fmt"
	"iter"
	"regexp"
	"slices"
	"strings"
)

// Values of ExecutionPlan.Basis.
const (
	BasisExecuted = "executed"
	BasisSampled  = "sampled"
	BasisGeneric  = "generic"
)

// Values of PlanNode.Access.
const (
	AccessFull  = "full"
	AccessIndex = "index"
)

// costlyShare is the part of a plan's cost from which an operator is marked.
const costlyShare = 0.3

var statementID = regexp.MustCompile(`^[0-9a-f]{16}$`)

// IsStatement reports whether a digest is the ID of one statement. Others stand for many, such as tls.
func IsStatement(digest string) bool { return statementID.MatchString(digest) }

// All yields a node and its descendants, each parent before its children.
func (n *PlanNode) All() iter.Seq[*PlanNode] {
	return func(yield func(*PlanNode) bool) { n.walk(yield) }
}

func (n *PlanNode) walk(yield func(*PlanNode) bool) bool {
	return n == nil || yield(n) && !slices.ContainsFunc(n.Children, func(child *PlanNode) bool { return !child.walk(yield) })
}

// Title names the operator with its table and index.
func (n *PlanNode) Title() string {
	title := n.GetOperator()
	if n.GetTable() != "" {
		title += " on " + n.GetTable()
	}
	if n.GetIndex() != "" {
		title += " using " + n.GetIndex()
	}
	return title
}

// Costly reports whether much of the plan's cost is the operator's own.
func (n *PlanNode) Costly() bool { return n.GetCostShare() >= costlyShare }

// BasisText says how far the plan can be trusted.
func (p *ExecutionPlan) BasisText() string {
	switch p.GetBasis() {
	case BasisExecuted:
		return "executed by the server"
	case BasisSampled:
		return "estimated with the values of one call, not executed"
	}
	return "generic: estimated without the values of a call, not executed"
}

// Summary describes in one line how the plan reads its tables, the most costly first. It starts with the operators
// that other lacks. other may be nil.
func (p *ExecutionPlan) Summary(other *ExecutionPlan) string {
	const listed = 3
	shared := map[string]int{}
	for n := range other.GetRoot().All() {
		shared[n.Title()] = 1
	}

	nodes := slices.DeleteFunc(slices.Collect(p.GetRoot().All()), func(n *PlanNode) bool {
		return n.GetAccess() == "" && (other == nil || shared[n.Title()] > 0 || !n.Costly())
	})
	slices.SortStableFunc(nodes, func(a, b *PlanNode) int {
		return cmp.Or(cmp.Compare(shared[a.Title()], shared[b.Title()]), cmp.Compare(b.GetCostShare(), a.GetCostShare()))
	})
	var titles []string
	for _, n := range nodes[:min(len(nodes), listed)] {
		titles = append(titles, n.Title())
	}

	if len(nodes) > listed {
		titles = append(titles, fmt.Sprintf("and %d more", len(nodes)-listed))
	}
	return cmp.Or(strings.Join(titles, ", "), p.GetRoot().Title())
}

// Verdict says what is known about the effect of the index.
func (a *IndexAdvice) Verdict() string {
	costs := fmt.Sprintf("the estimated cost falls from %.0f to %.0f", a.GetCostBefore(), a.GetCostAfter())
	switch {
	case a.GetConfirmed():
		return "confirmed with a hypothetical index: " + costs
	case a.GetCostBefore() > 0:
		return "a suggestion: " + costs + ", which may not show in the statement's time"
	}
	return "a suggestion, not confirmed by the server"
}

// Description lists the name, keys and properties of the index.
func (x *TableIndex) Description() string {
	text := x.GetName() + " (" + strings.Join(x.GetKeys(), ", ") + ")"
	if x.GetUnique() {
		text += " unique"
	}
	if x.GetPartial() {
		text += " partial"
	}
	if x.GetInvalid() {
		text += " invalid"
	}
	return text
}
