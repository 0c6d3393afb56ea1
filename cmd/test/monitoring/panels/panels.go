// Package panels has the queries of the dashboards as tests ask them, and says which of them need
// a node of Kubernetes to have data.
package panels

import (
	"fmt"
	"regexp"

	"github.com/mooring-dev/mooring/deploy/monitoring"
)

// Query is one of a panel.
type Query struct {
	// Where names the dashboard, the panel and the query's legend.
	Where string
	// Expr has its variables filled in.
	Expr string
	// Needs is what an agent needs for it that a developer's machine does not have, "" for nothing.
	Needs string
}

// All returns the queries of all dashboards.
func All() []Query {
	var all []Query
	for _, d := range monitoring.Dashboards() {
		for _, row := range d.Rows {
			for _, p := range row.Panels {
				for _, q := range p.Queries {
					all = append(all, Query{fmt.Sprintf("%s / %s / %q", d.Title, p.Title, q.Legend), filled(q.Expr), needs(q.Expr)})
				}
			}
		}
	}
	return all
}

// variables are what a person would have chosen: everything.
var variables = regexp.MustCompile(`\$(__rate_interval|node|namespace|instance|digest|cluster|agent)\b`)

func filled(expr string) string {
	return variables.ReplaceAllStringFunc(expr, func(v string) string {
		if v == "$__rate_interval" {
			return "1m"
		}
		return ".*"
	})
}
