package ui

import (
	"cmp"
	"context"
	"encoding/json"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/web/page"
)

// source gets the data of the pages with DiagnosticQueries.
type source struct {
	client  *plugin.Client
	session *plugin.Session
	// replies has the json.RawMessage of each recent query, so that a page, its first update and the keys
	// typed into its search share one.
	replies sync.Map
}

func newSource(c *plugin.Client, session *plugin.Session) page.Source {
	s := &source{client: c, session: session}
	return page.Source{Fleet: s.fleet, Database: s.database, Period: s.period, Audit: s.audit, Records: s.records, Namespace: session.Namespace}
}

func (s *source) fleet(ctx context.Context, f *page.Fleet) error {
	spec := v1alpha1.DiagnosticQuerySpec{Type: v1alpha1.QueryFleet, AllNamespaces: s.client.AllNamespaces}
	if spec.AllNamespaces {
		return s.send(ctx, s.client.SystemNamespace, spec, &f.Instances)
	}
	f.Namespace, f.OneNamespace = cmp.Or(f.Namespace, s.session.Namespace), true
	return s.send(ctx, f.Namespace, spec, &f.Instances)
}

func (s *source) database(ctx context.Context, namespace string, spec v1alpha1.DiagnosticQuerySpec) (*query.Database, error) {
	d := &query.Database{}
	return d, s.send(ctx, namespace, spec, d)
}

func (s *source) period(ctx context.Context, namespace string, spec v1alpha1.DiagnosticQuerySpec) (*page.Period, error) {
	p := &page.Period{}
	return p, s.send(ctx, namespace, spec, p)
}

func (s *source) records(ctx context.Context, namespace string, spec v1alpha1.DiagnosticQuerySpec) (*query.Records, error) {
	r := &query.Records{}
	return r, s.send(ctx, namespace, spec, r)
}

func (s *source) send(ctx context.Context, namespace string, spec v1alpha1.DiagnosticQuerySpec, reply any) error {
	encoded, _ := json.Marshal(spec) // Do reports the error
	key := namespace + string(encoded)
	cached, ok := s.replies.Load(key)
	if !ok {
		ctx, cancel := s.client.WithTimeout(ctx)
		defer cancel()
		var fresh json.RawMessage
		if err := query.Do(ctx, s.session, namespace, spec, &fresh); err != nil {
			return s.client.APIError("query namespace "+namespace, err)
		}
		cached = fresh
		s.replies.Store(key, fresh)
		time.AfterFunc(refresh-time.Second, func() { s.replies.Delete(key) })
	}
	return json.Unmarshal(cached.(json.RawMessage), reply)
}
