package page

import (
	"context"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// comparisonPath is that of the view's database, or of its instance's shard.
func (v view) comparisonPath() string { return v.ofDigest("").path() + "/compare" }

func (v view) changeAddress(at time.Time, kind string) string {
	return withQuery(v.comparisonPath(), map[string]string{"change": at.UTC().Format(time.RFC3339), "kind": kind})
}

// changeMark makes a mark at position x of a chart lead to the comparison around its change.
func (v view) changeMark(at time.Time, kind string, x float64, title, mark g.Node) g.Node {
	if v.export {
		return mark
	}

	target := shape("line", "target", title, "x1", percent(x), "x2", percent(x), "y1", "-12", "y2", "100%")
	return h.A(h.Href(v.changeAddress(at, kind)), h.Aria("label", "Check the change at "+v.clock(at)), mark, target)
}

// changeTimeCell is the time in a list of changes.
func (v view) changeTimeCell(at time.Time, kind string) cell {
	link := h.A(h.Href(v.changeAddress(at, kind)), h.Title("Is the database as good as before?"), g.Text("Check"))
	return cell{g.Group{g.Text(v.clock(at) + " "), g.If(!v.export && isMarked(kind), link)}, true, at.Sub(v.from).Seconds()}
}

// comparedVerdict judges a view against the same time of an earlier day.
func (s Source) comparedVerdict(ctx context.Context, v view) g.Node {
	earlier := v.compared()
	r, err := query.KindCompare.Ask(ctx, s.Queries, v.namespace, query.CompareRequest{
		Pod: v.pod,
		Compare: &v1alpha1.ComparisonRequest{
			Before: timeRange(earlier.from, earlier.to),
			After:  timeRange(v.from, v.to),
		},
	})
	if err != nil {
		return h.Section(h.Class("card"), note(sentence("no verdict against the "+v.compare+" before: "+err.Error())))
	}

	address := withQuery(v.comparisonPath(), map[string]string{
		"beforeFrom": earlier.from.UTC().Format(time.RFC3339),
		"beforeTo":   earlier.to.UTC().Format(time.RFC3339),
		"afterFrom":  v.from.UTC().Format(time.RFC3339),
		"afterTo":    v.to.UTC().Format(time.RFC3339),
	})
	return verdictCard(r, "Its shard, against the "+v.compare+" before",
		g.If(!v.export, h.Div(h.Class("actions"), button(address, "Open the comparison"))))
}

func timeRange(from, to time.Time) *v1alpha1.TimeRange {
	return &v1alpha1.TimeRange{From: metav1.Time{Time: from}, To: metav1.Time{Time: to}}
}
