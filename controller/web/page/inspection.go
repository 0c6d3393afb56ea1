package page

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/report"
)

const inspectionPath = "inspection"

func inspectionAddress(namespace, database, action string) string {
	return withQuery(inspectionPath, map[string]string{"namespace": namespace, "database": database, "action": action})
}

func inspectionLink(label, namespace, database, action string, more ...g.Node) g.Node {
	return h.A(h.Class("button"), h.Href(inspectionAddress(namespace, database, action)), g.Group(more), g.Text(label))
}

// inspectionPage shows the audit of a database, a namespace or the fleet. It reads the servers only on request.
func (s Source) inspectionPage(ctx context.Context, q url.Values) (Main, error) {
	namespace, database, action := strings.TrimSpace(q.Get("namespace")), q.Get("database"), q.Get("action")
	switch {
	case s.Audit == nil:
		return Main{}, ErrNotFound
	case namespace != "" && validation.IsDNS1123Label(namespace) != nil:
		return Main{}, fmt.Errorf("%w: %q is not the name of a namespace", errInvalid, namespace)
	}
	m := Main{title: "Inspection", static: true}
	form := h.Form(h.Method("get"), h.Action(inspectionPath),
		h.Input(h.Name("namespace"), h.Value(namespace), h.Placeholder("Namespace"), h.Aria("label", "Namespace")), h.Button(g.Text("Show")))
	spec := v1alpha1.DiagnosticQuerySpec{Type: v1alpha1.QueryAudit, Database: database, Refresh: action == "refresh"}
	result, err := s.Audit(ctx, namespace, spec)
	if namespace == "" && errors.Is(err, query.ErrForbidden) {
		m.body = g.Group{h.H1(g.Text(m.title)), note("You may not inspect the whole fleet. Choose a namespace."), form}
		return m, nil
	}
	if err != nil {
		return Main{}, err
	}
	if action == "export" {
		m.File, m.body = "inspection-"+result.Time.Format("20060102-1504")+".html", g.Group{h.H1(g.Text(m.title)), result.Content("")}
		return m, nil
	}
	m.body = g.Group{
		h.Header(h.Class("title"), h.H1(g.Text(m.title)), note(joined(namespace, database)),
			g.If(!result.Summary, inspectionLink("Inspect now", namespace, database, "refresh")),
			inspectionLink("Export", namespace, database, "export", g.Attr("download"))),
		form,
		g.If(result.Running, h.P(g.Text("Some servers are still being read. "), inspectionLink("Reload", namespace, database, ""))),
		inspected(result, inspectionAddress(namespace, database, "")),
	}
	return m, nil
}

func inspected(result *report.Inspection, address string) g.Node {
	if len(result.Clusters) == 0 {
		return note("No DatabasePolicy was found.")
	}
	return h.Section(h.Class("card"), result.Content(address))
}
