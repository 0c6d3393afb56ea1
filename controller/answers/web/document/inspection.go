package document

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
	"unicode"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/sql/sqlformat"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const (
	// maxOpenClusters is the number of clusters with failures that are not folded.
	maxOpenClusters = 4
	// maxOpenChanges is the longest list of changes that is not folded.
	maxOpenChanges = 5
)

// resultStyle is how a page shows a CheckResult.
type resultStyle struct {
	result query.CheckResult
	label  string
	level  string
}

// resultStyles start with the one that needs action.
var resultStyles = []resultStyle{
	{query.CheckFailed, "failed", "critical"},
	{query.CheckUnknown, "not checked", "unknown"},
	{query.CheckExempt, "exempt", "notice"},
	{query.CheckPassed, "passed", "ok"},
	{query.CheckNotApplicable, "not applicable", "notice"},
}

// WriteInspection writes the inspection as one self-contained page.
func WriteInspection(in *query.Inspection, w io.Writer) error {
	return htmlDocument("Database inspection",
		h.Header(h.Small(moment(in.Time, DateTimeLayout)), h.H1(g.Text("Database inspection"))),
		h.Main(InspectionContent(in, time.UTC)),
	).Render(w)
}

// InspectionContent is the body of that page. It has one line for each failed check, and folds everything else.
func InspectionContent(in *query.Inspection, zone *time.Location) g.Node {
	p := inspectionPage{zone}
	var clusters g.Group
	opened := 0
	for _, c := range MostFailedFirst(in) {
		open := len(in.Clusters) == 1 || c.AllChecksWith(query.CheckFailed) != "" && opened < maxOpenClusters
		if open {
			opened++
		}
		clusters = append(clusters, p.cluster(c, open))
	}

	missing := "These nodes could not be asked, so the result is incomplete: " + strings.Join(in.MissingNodes, ", ")
	undeclared := h.Details(h.Class("cluster"),
		h.Summary(g.Text(units.Counted(len(in.Undeclared), "pod")+" not checked, because no policy applies")),
		list("", in.Undeclared, g.Text),
	)
	return g.Group{
		g.If(len(in.MissingNodes) > 0, h.P(h.Class("alert"), g.Text(missing))),
		clusters,
		g.If(len(in.Undeclared) > 0, undeclared),
		soft("A score is the weighted share of passed checks. What could not be checked earns no points."),
	}
}

// MostFailedFirst sorts the clusters by the weight of their failed checks. A score is also low if little was checked.
func MostFailedFirst(in *query.Inspection) []query.InspectedCluster {
	weights := map[string]int{}
	for _, c := range in.Clusters {
		for _, check := range checksOf(c)[query.CheckFailed] {
			weights[c.Title()] += check.Weight
		}
	}

	return slices.SortedStableFunc(slices.Values(in.Clusters), func(a, b query.InspectedCluster) int {
		return weights[b.Title()] - weights[a.Title()]
	})
}

type inspectionPage struct{ zone *time.Location }

func (p inspectionPage) text(message string) g.Node {
	return g.Text(WithReadableTimes(message, p.zone))
}

// checksOf returns those of a cluster and of its audit, starting with the weightiest.
func checksOf(c query.InspectedCluster) map[query.CheckResult][]query.AuditCheck {
	var all []query.AuditCheck
	for _, check := range c.Checks {
		all = append(all, query.AuditCheck{InspectionCheck: check})
	}
	if c.Audit != nil {
		all = append(all, c.Audit.Checks...)
	}
	slices.SortStableFunc(all, func(a, b query.AuditCheck) int { return b.Weight - a.Weight })

	byResult := map[query.CheckResult][]query.AuditCheck{}
	for _, check := range all {
		result := check.Result
		if !slices.ContainsFunc(resultStyles, func(s resultStyle) bool { return s.result == result }) {
			result = query.CheckUnknown // it is from a later release
		}
		byResult[result] = append(byResult[result], check)
	}
	return byResult
}

func (p inspectionPage) cluster(c query.InspectedCluster, open bool) g.Node {
	checks := checksOf(c)
	var counts, failed, others g.Group
	for _, style := range resultStyles {
		own := checks[style.result]
		if len(own) == 0 {
			continue
		}

		count := fmt.Sprint(len(own), " ", style.label)
		rows := g.Map(own, func(check query.AuditCheck) g.Node { return p.check(check, style) })
		if style.result == query.CheckFailed {
			failed = rows
		} else {
			others = append(others, h.Details(h.Class("results"), h.Summary(g.Text(count)), rows))
		}
		if style.result == query.CheckFailed || style.result == query.CheckUnknown {
			counts = append(counts, h.Span(h.Class("badge "+style.level), g.Text(count)))
		}
	}

	scores := fmt.Sprintf("score %d of 100", c.Score)
	var changes, read g.Node
	if c.Audit != nil {
		scores += fmt.Sprintf(", audit %d of 100", c.Audit.Score)
		changes = p.changes(c.Audit)
		read = g.If(!c.Audit.ReadAt.IsZero(),
			soft("The servers were read at %s or later.", c.Audit.ReadAt.In(p.zone).Format(DateTimeLayout)))
	}

	return h.Details(h.Class("cluster"), g.If(open, g.Attr("open")),
		h.Summary(h.B(g.Text(c.Title())), counts, h.Small(g.Text(scores))),
		failed, h.Div(h.Class("rest"), others, changes), read,
	)
}

func (p inspectionPage) changes(a *query.Audit) g.Node {
	if len(a.Changes) == 0 {
		return h.P(h.Class("results soft"), p.text(a.ChangesTitle()))
	}

	change := func(c query.AuditChange) g.Node {
		return h.Li(p.text(c.Description()), h.Small(g.Text(" "+c.Time.In(p.zone).Format(DateTimeLayout))))
	}
	return h.Details(h.Class("results"), g.If(len(a.Changes) <= maxOpenChanges, g.Attr("open")),
		h.Summary(p.text(fmt.Sprintf("%s: %d", a.ChangesTitle(), len(a.Changes)))),
		h.Ul(g.Map(a.Changes, change)),
	)
}

func (p inspectionPage) check(c query.AuditCheck, style resultStyle) g.Node {
	// The objects that violate a check say more than the description of the check does.
	var gist []string
	for _, item := range c.Items {
		if !item.Undecided {
			gist = append(gist, item.Object)
		}
	}
	if len(gist) == 0 {
		gist = c.Evidence[:min(len(c.Evidence), 1)]
	}

	items := g.Group{g.Map(c.Items, p.item), g.If(c.Omitted > 0, h.Li(g.Text(c.More()))), g.Map(c.Exempt, p.item)}
	return h.Details(h.Class("check"),
		h.Summary(
			h.Span(h.Class("badge "+style.level), g.Text(style.label)),
			h.B(g.Text(c.Name)),
			h.Span(p.text(strings.Join(gist, ", "))),
		),
		g.Map(c.Evidence, func(line string) g.Node { return h.P(p.text(line)) }),
		g.If(len(c.Items)+c.Omitted+len(c.Exempt) > 0, h.Ul(items)),
		g.If(c.Remedy != "", h.P(h.B(g.Text("Remedy: ")), commands(c.Remedy))),
		soft("%s", strings.TrimPrefix(fmt.Sprintf("%s, weight %d", c.Group, c.Weight), ", ")),
	)
}

// item offers no remedy until the evidence is enough for it.
func (p inspectionPage) item(i query.AuditItem) g.Node {
	return h.Li(
		h.B(g.Text(i.Object)),
		p.text(": "+i.Description()),
		g.If(i.Statement != "", CodeBlock("statement", sqlformat.Format(i.Statement))),
		g.If(i.Remedy != "" && !i.Undecided, remedy(i.Remedy)),
	)
}

// remedy tells a command from an instruction, which starts with a word in lower case.
func remedy(text string) g.Node {
	word, _, _ := strings.Cut(text, " ")
	if word != "kubectl" && !strings.ContainsFunc(word, func(r rune) bool { return !unicode.IsLower(r) }) {
		return h.P(h.Class("soft"), commands(text))
	}
	return CodeBlock("remedy", sqlformat.Format(text))
}
