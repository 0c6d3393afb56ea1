package document

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/mooring-dev/mooring/controller/report"
)

// maxRows is how many members of a database cluster a chart shows.
const maxRows = 8

// roleCharts draws the role of each member over time. It returns nil if no roles are known.
func roleCharts(c *report.Cluster, r *report.Report) []chart {
	shown := slices.DeleteFunc(slices.Clone(c.Members), func(m report.Member) bool { return len(m.Roles) == 0 })
	if len(shown) == 0 {
		return nil
	}

	// If there are too many members, show those with the most role changes.
	slices.SortStableFunc(shown, func(a, b report.Member) int { return cmp.Compare(len(b.Roles), len(a.Roles)) })
	shown = shown[:min(len(shown), maxRows)]
	slices.SortStableFunc(shown, func(a, b report.Member) int { return cmp.Compare(a.Pod, b.Pod) })
	a := axis{from: r.From, to: max(r.To, r.From+1), top: float64(len(shown))}
	primary := line{"primary", "a", ""}
	replica := line{"replica", "b", ""}
	d := chart{Title: "Roles", Fault: coordinate(a.x(0)), Width: coordinate(max(2, a.x(r.Lasted)-a.x(0))), Along: a.timeTicks()}
	var labels []string
	for i, m := range shown {
		row := coordinate(a.y(a.top - float64(i) - 0.5))
		d.Up = append(d.Up, tick{row, shortPodName(m.Pod)})
		for j, s := range m.Roles {
			until := a.to
			if j+1 < len(m.Roles) {
				until = m.Roles[j+1].At
			}
			if until <= a.from || s.At >= a.to {
				continue
			}

			path := fmt.Sprintf("M%s %sH%s", coordinate(a.x(s.At)), row, coordinate(a.x(until)))
			switch s.Role {
			case report.Primary:
				primary.Path += path
			case report.Replica:
				replica.Path += path
			}
			labels = append(labels, fmt.Sprintf("%s %s from %s", m.Pod, s.Role, formatOffset(max(s.At, a.from))))
		}
	}

	for _, l := range []line{primary, replica} {
		if l.Path != "" {
			d.Lines = append(d.Lines, l)
		}
	}

	d.Label = strings.Join(labels, "; ")
	return []chart{d}
}

// shortPodName shortens a pod name for an axis label. It keeps the end, where the names in a cluster differ.
func shortPodName(name string) string {
	const most = 8
	n := utf8.RuneCountInString(name)
	if n <= most {
		return name
	}
	return "…" + string([]rune(name)[n-most+1:])
}
