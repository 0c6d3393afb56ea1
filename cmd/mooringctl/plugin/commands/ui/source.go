package ui

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/controller/answers/web/page"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// source gets the data of the pages with the user's credentials: drills from their objects, and the rest with DiagnosticQueries.
type source struct {
	client  *plugin.Client
	session *plugin.Session
	// readsConfig is true if the user may read the MooringConfig.
	readsConfig bool
	// replies has the json.RawMessage of each recent query, so that a page, its first update and the keys
	// typed into its search share one.
	replies sync.Map
}

func (s *source) pages() page.Source {
	return page.Source{
		Fleet:     s.fleet,
		Period:    s.period,
		Query:     s.query,
		Drills:    s,
		Namespace: s.defaultNamespace(),
	}
}

// defaultNamespace is empty for all.
func (s *source) defaultNamespace() string {
	if s.client.AllNamespaces {
		return ""
	}
	return s.session.Namespace
}

func (s *source) fleet(ctx context.Context, f *page.Fleet) error {
	spec := v1alpha1.DiagnosticQuerySpec{Type: v1alpha1.QueryFleet, AllNamespaces: s.client.AllNamespaces}
	if spec.AllNamespaces {
		return s.send(ctx, s.client.SystemNamespace, spec, &f.Instances)
	}
	f.Namespace, f.OneNamespace = cmp.Or(f.Namespace, s.session.Namespace), true
	return s.send(ctx, f.Namespace, spec, &f.Instances)
}

func (s *source) period(ctx context.Context, namespace string, spec v1alpha1.DiagnosticQuerySpec) (*page.Period, error) {
	p := &page.Period{}
	return p, s.send(ctx, namespace, spec, p)
}

func (s *source) query(ctx context.Context, namespace string, spec v1alpha1.DiagnosticQuerySpec) (any, error) {
	spec.AllNamespaces = namespace == ""
	var reply json.RawMessage
	err := s.send(ctx, cmp.Or(namespace, s.client.SystemNamespace), spec, &reply)
	return reply, err
}

func (s *source) send(ctx context.Context, namespace string, spec v1alpha1.DiagnosticQuerySpec, reply any) error {
	encoded, _ := json.Marshal(spec) // Do reports the error
	key := namespace + string(encoded)
	if spec.Refresh {
		defer s.replies.Clear() // what the servers have just answered replaces them
	}

	cached, ok := s.replies.Load(key)
	if !ok {
		var fresh json.RawMessage
		err := s.client.Query(ctx, s.session, namespace, spec, &fresh)
		if _, rejected := errors.AsType[query.ReplyError](err); rejected {
			return err
		}
		if err != nil {
			return s.client.APIError("query namespace "+namespace, err)
		}
		cached = fresh
		s.replies.Store(key, fresh)
		time.AfterFunc(refresh-time.Second, func() { s.replies.Delete(key) })
	}
	return json.Unmarshal(cached.(json.RawMessage), reply)
}
