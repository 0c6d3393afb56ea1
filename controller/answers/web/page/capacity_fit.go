package page

import (
	"cmp"
	"context"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const (
	fitPath  = capacityPath + "/fit"
	fitTitle = "What fits"
)

func fitAddress(namespace, pod string) string {
	return withQuery(fitPath, map[string]string{"namespace": namespace, "pod": pod})
}

func whatIfLinks(namespace string) g.Node {
	return h.P(
		button(fitAddress(namespace, ""), fitTitle),
		g.Text(" "),
		button(lossAddress(namespace, ""), lossTitle),
	)
}

// fitPage shows where a pod can grow or move.
func (s Source) fitPage(ctx context.Context, r request) (Main, error) {
	f := newForm(r.query)
	namespace := cmp.Or(f.namespace(), s.Namespace)
	spec := query.FitRequest{
		Pod: f.name("pod"),
		Fit: readSizes(f),
	}

	form := h.Form(h.Class("search"), h.Action(fitPath),
		f.input("namespace", "Namespace", ""),
		f.input("pod", "Pod", ""),
		f.input("cpu", "New CPU limit", "such as 8"),
		f.input("memory", "New memory limit", "such as 64Gi"),
		f.input("storage", "New volume size", "such as 500Gi"),
		h.Button(g.Text("Check")),
	)

	switch {
	case !f.valid():
		return invalidInput(fitTitle, form), nil
	case namespace == "" || spec.Pod == "":
		return emptyInput(fitTitle, form, "Name a namespace and a pod. For a new database, run kubectl mooring capacity -f FILE."), nil
	}

	result, err := query.KindFit.Ask(ctx, s.Queries, namespace, spec)
	if err != nil {
		return failedInput(fitTitle, form, err), nil
	}

	result.Conclude(query.ScopeOf(namespace, ""), "pod "+spec.Pod)

	body := g.Group{
		h.P(h.B(text(result.Summary(spec.Pod)))),
		g.If(result.Quota != "", note(sentence(result.Quota))),
		capacityCard(r, "nodes", nodeFitTable(result)),
	}

	return whatIfMain(fitTitle, form, body), nil
}

func readSizes(f *form) *v1alpha1.FitRequest {
	request := &v1alpha1.FitRequest{}

	for _, size := range query.SizesOf(request) {
		if f.text(size.Name) == "" {
			continue
		}

		err := size.Set(f.text(size.Name))
		if err != nil {
			f.reject(size.Name, err.Error())
		}
	}

	return request
}

func whatIfMain(title string, form, body g.Node) Main {
	return Main{
		title:  title,
		body:   g.Group{h.Header(h.Class("title"), h.H1(g.Text(title))), form, body},
		static: true,
	}
}

func nodeFitTable(result *query.Fit) dataTable {
	t := dataTable{
		title:   "Nodes",
		columns: []string{"Node", "Pool", "Result", "Reason"},
	}

	own := result.InPlace
	if own != nil {
		t.add(textCell(own.Node+" (in place)"), textCell(own.Pool), fitCell(own.Verdict), textCell(own.Reason))
	}

	for _, n := range result.Nodes {
		t.add(textCell(n.Node), textCell(n.Pool), textCell(string(n.Verdict)), textCell(n.Reason))
	}

	return t
}

func fitCell(verdict query.FitVerdict) cell { return resultCell(string(verdict), verdict.OfLoss()) }

// resultCell colors a label if its verdict is a problem.
func resultCell(label string, verdict query.LossVerdict) cell {
	c := textCell(label)

	switch verdict {
	case query.Outage:
		c.content = h.Span(h.Class("badge critical"), c.content)
	case query.Degraded:
		c.content = h.Span(h.Class("badge warning"), c.content)
	}

	return c
}
