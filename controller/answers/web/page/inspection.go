package page

import (
	"context"
	"errors"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/controller/answers/web/document"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const (
	inspectionPath  = "inspection"
	inspectionTitle = "Inspection"
	clustersPerPage = 50
)

func inspectionAddress(namespace, database, action string) string {
	return withQuery(inspectionPath, map[string]string{"namespace": namespace, "database": database, "action": action})
}

// inspectionPage shows the audit of a database, a namespace or the fleet. It reads the servers only on request.
func (s Source) inspectionPage(ctx context.Context, r request) (Main, error) {
	f := newForm(r.query)
	f.preset("namespace", s.Namespace)
	namespace := f.namespace()
	database := f.name("database")
	action := f.text("action")

	form := h.Form(h.Class("scope"), h.Action(inspectionPath),
		f.input("namespace", "Namespace", ""),
		f.input("database", "Database", ""),
		h.Button(g.Text("Show")),
	)
	if !f.valid() {
		return invalidInput(inspectionTitle, form), nil
	}

	spec := query.AuditRequest{
		Database: database,
		Refresh:  action == "refresh",
	}
	result, err := query.KindAudit.Ask(ctx, s.Queries, namespace, spec)
	if namespace == "" && errors.Is(err, query.ErrForbidden) {
		return emptyInput(inspectionTitle, form, "You may not inspect the whole fleet. Choose a namespace."), nil
	}
	if err != nil {
		return failedInput(inspectionTitle, form, err), nil
	}

	zone := r.now.Location()
	switch action {
	case "refresh":
		// Reloading the result must not inspect again, which would also empty the list of changes.
		return Main{redirect: inspectionAddress(namespace, database, "")}, nil
	case "export":
		m := Main{
			title: inspectionTitle,
			File:  "inspection-" + result.Time.In(zone).Format("20060102-1504") + ".html",
			body:  g.Group{h.H1(g.Text(inspectionTitle)), note(dateTime(result.Time.In(zone))), document.InspectionContent(result, zone)},
		}
		return m, nil
	}

	shown := *result
	var links g.Node
	shown.Clusters, links = pageOf(r, document.MostFailedFirst(result), clustersPerPage)

	reload := button(inspectionAddress(namespace, database, ""), "Reload")
	body := g.Group{
		h.Header(h.Class("title"),
			h.H1(text(inspectionTitle+prefixed(": ", joined(namespace, database)))),
			form,
			g.If(!result.Summary, button(inspectionAddress(namespace, database, "refresh"), "Inspect now")),
			button(inspectionAddress(namespace, database, "export"), "Export", g.Attr("download")),
		),
		g.If(result.Running, h.P(g.Text("Some servers are still being read. "), reload)),
		g.If(len(result.Clusters) == 0, empty("No DatabasePolicy was found.")),
		document.InspectionContent(&shown, zone),
		links,
	}
	return Main{title: inspectionTitle, body: body, static: true}, nil
}
