package page

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/util/validation"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/report"
)

// ErrNotFound does not reveal whether a page is missing or forbidden.
var ErrNotFound = errors.New("this object does not exist, or you do not have permission to see it")

// errInvalid is the cause of all errors in a URL.
var errInvalid = errors.New("invalid address")

// Source reads what one user may see.
type Source struct {
	// Fleet fills in the instances, before any filter but f.Namespace.
	Fleet  func(ctx context.Context, f *Fleet) error
	Period func(ctx context.Context, namespace string, spec v1alpha1.DiagnosticQuerySpec) (*Period, error)
	// Database is optional.
	Database func(ctx context.Context, namespace string, spec v1alpha1.DiagnosticQuerySpec) (*query.Database, error)
	// Audit is optional. An empty namespace selects all that the source has.
	Audit func(ctx context.Context, namespace string, spec v1alpha1.DiagnosticQuerySpec) (*report.Inspection, error)
	// So is Records. Namespace is the one that it searches by default, if any.
	Records   func(ctx context.Context, namespace string, spec v1alpha1.DiagnosticQuerySpec) (*query.Records, error)
	Namespace string
}

// Page returns the fleet, database, instance or statement page that a URL selects. It shows times in the zone of now.
func (s Source) Page(ctx context.Context, u *url.URL, now time.Time) (Main, error) {
	if u.Path == "/" {
		return s.fleetPage(ctx, u.Query())
	}
	if u.Path == "/"+recordsPath && s.Records != nil {
		return s.recordsPage(ctx, u.Query(), now)
	}
	if u.Path == "/"+inspectionPath {
		return s.inspectionPage(ctx, u.Query())
	}
	v, err := parseView(u, now)
	if err != nil {
		return Main{}, err
	}
	if v.database != "" {
		return s.databasePage(ctx, v)
	}
	var earlier *Period
	var earlierErr error
	var wg sync.WaitGroup
	if v.compare != "" {
		wg.Go(func() { earlier, earlierErr = s.Period(ctx, v.namespace, v.compared().spec()) })
	}
	period, err := s.Period(ctx, v.namespace, v.spec())

	wg.Wait()
	if err != nil {
		return Main{}, err
	}

	p := newInstancePage(v, period, period.server(v.server))
	if earlierErr != nil {
		p.earlier.Error = earlierErr.Error()
	} else if earlier != nil {
		p.compareWith(earlier)
	}
	return v.main(v.pod, p.draw()), nil
}

func (v view) main(title string, body g.Node) Main {
	// An open tab must not keep the agent reading days of history.
	m := Main{title: title, body: body, static: !v.live || v.length() > day, interactive: true}
	if v.export {
		m.File = title + "-" + v.from.Format("20060102-1504") + ".html"
	}
	return m
}

func (s Source) fleetPage(ctx context.Context, q url.Values) (Main, error) {
	f := Fleet{
		By: By(q.Get("by")), Namespace: strings.TrimSpace(q.Get("namespace")), Host: q.Get("host"),
		filter: filter{search: q.Get("q"), grade: q.Get("grade"), site: q.Get("zone"), engine: q.Get("engine")},
	}
	if f.Namespace != "" && validation.IsDNS1123Label(f.Namespace) != nil {
		return Main{}, fmt.Errorf("%w: %q is not the name of a namespace", errInvalid, f.Namespace)
	}
	if err := s.Fleet(ctx, &f); err != nil {
		return Main{}, err
	}
	f.applyFilters()
	return f.Main(), nil
}

// Failure returns the page and the HTTP status for an error. If the error may pass, the page keeps trying.
func Failure(err error) (Main, int) {
	title, status := "This page cannot be loaded", http.StatusBadGateway
	switch {
	case errors.Is(err, ErrNotFound):
		title, status = "Not found", http.StatusNotFound
	case errors.Is(err, query.ErrForbidden):
		title, status = "No access to this namespace", http.StatusForbidden
	case errors.Is(err, errInvalid):
		title, status = "Check the address", http.StatusBadRequest
	}
	return Main{title: title, static: status != http.StatusBadGateway, body: h.Section(h.Class("card failure"),
		h.H1(g.Text(title)), h.P(text(sentence(err.Error()))), h.P(h.A(h.Href("./"), g.Text("Back to the fleet"))),
	)}, status
}
