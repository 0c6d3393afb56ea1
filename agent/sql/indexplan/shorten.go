package indexplan

import "fmt"

// These limit the lists of a plan in a reply.
const (
	maxIndexes    = 200
	maxStatements = 10
)

// Shorten cuts the lists of a plan to the size of a reply, and adds a gap for each that has lost an index.
func (p *Plan) Shorten() {
	p.Add = cut(p, p.Add, "indexes to add")
	p.LeftOut = cut(p, p.LeftOut, "indexes that are left out")
	p.Drop = cut(p, p.Drop, "indexes to drop")
	p.Undecided = cut(p, p.Undecided, "undecided indexes")
	p.Unexamined = cut(p, p.Unexamined, "unexamined statements")

	for _, additions := range [][]Addition{p.Add, p.LeftOut} {
		for i := range additions {
			a := &additions[i]
			a.Helps = a.Helps[:min(len(a.Helps), maxStatements)]
			a.Writes = a.Writes[:min(len(a.Writes), maxStatements)]
		}
	}
}

func cut[T any](p *Plan, list []T, what string) []T {
	if len(list) <= maxIndexes {
		return list
	}

	p.Gaps = append(p.Gaps, Gap{Reason: fmt.Sprintf("only the first %d of %d %s are listed", maxIndexes, len(list), what)})
	return list[:maxIndexes]
}
