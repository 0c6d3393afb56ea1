package explain

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// minSimilarity is the share of their terms that a statement and its rewritten form have in common.
const minSimilarity = 0.5

var (
	// termPattern skips the quotes, brackets and placeholders that gateways change freely.
	termPattern = regexp.MustCompile(`[\pL_][\pL\pN_$]*|[<>=!]+|[+*/-]`)
	// partNumber ends the name of one part of a table that a gateway splits, as in ledger_07.
	partNumber = regexp.MustCompile(`(_[0-9?]+)+$`)
)

// outline is what remains of an SQL statement when a gateway rewrites it.
type outline struct {
	// target is the operation with its tables. It is empty if no table is known.
	target string
	// terms are the other words and operators, each with its clause. filter has those of WHERE.
	terms, filter map[string]bool
}

func outlineOf(d *agentpb.CountedDigest) outline {
	text := strings.ToLower(d.GetText())
	tables := sqltext.Tables(text)
	if len(tables) == 0 {
		return outline{}
	}

	o := outline{terms: map[string]bool{}, filter: map[string]bool{}}
	var clause string
	for _, term := range termPattern.FindAllString(text, -1) {
		switch term {
		case "select", "from", "set", "where", "group", "having", "order", "limit", "for":
			clause = term
		}
		if slices.Contains(tables, term) {
			continue
		}
		o.terms[clause+" "+term] = true
		if clause == "where" {
			o.filter[term] = true
		}
	}

	for i, table := range tables {
		tables[i] = partNumber.ReplaceAllString(table, "")
	}

	slices.Sort(tables)
	o.target = d.GetOperation() + " " + strings.Join(slices.Compact(tables), " ")
	return o
}

// similarity is 0 unless sent can be a rewritten form of o. A gateway may add conditions, but drops none.
func (o outline) similarity(sent outline) float64 {
	if o.target == "" || o.target != sent.target || sharedTerms(o.filter, sent.filter) < len(o.filter) {
		return 0
	}

	shared := sharedTerms(o.terms, sent.terms)
	added := len(sent.terms)
	if o.terms["select *"] && !sent.terms["select *"] {
		added = 0 // the gateway has listed the columns, which can outnumber all other terms
		for term := range sent.terms {
			if o.terms[term] || !strings.HasPrefix(term, "select ") {
				added++
			}
		}
	}
	return period.Ratio(float64(shared), float64(len(o.terms)+added-shared))
}

// Similarity returns the share of their terms that two statements have in common. related is false unless they are the
// same operation on the same tables.
func Similarity(a, b *agentpb.CountedDigest) (share float64, related bool) {
	first := outlineOf(a)
	second := outlineOf(b)
	if first.target == "" || first.target != second.target {
		return 0, false
	}

	shared := sharedTerms(first.terms, second.terms)
	return period.Ratio(shared, len(first.terms)+len(second.terms)-shared), true
}

func sharedTerms(a, b map[string]bool) (n int) {
	for term := range a {
		if b[term] {
			n++
		}
	}
	return n
}

// originOf returns the statement of the gateways that has become a digest of a data node. It returns nil if there
// is none, or if two are equally likely.
func originOf(d *agentpb.CountedDigest, all []*routed) (origin *routed) {
	sent := outlineOf(d)
	best := 0.0
	for _, r := range all {
		switch score := r.outline.similarity(sent); {
		case r.id == d.GetId():
			return r
		case score > best && score >= minSimilarity:
			origin = r
			best = score
		case score == best:
			origin = nil
		}
	}
	return origin
}
