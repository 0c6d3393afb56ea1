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
		Queries:   s,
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

func (s *source) fleet(ctx context.Context, f *page.Fleet) (err error) {
	namespace := ""
	if !s.client.AllNamespaces {
		f.Namespace = cmp.Or(f.Namespace, s.session.Namespace)
		f.OneNamespace = true
		namespace = f.Namespace
	}

	f.Instances, err = query.KindFleet.Ask(ctx, s, namespace, query.FleetRequest{})
	return err
}

// Send implements query.Client.
func (s *source) Send(ctx context.Context, call query.Call) error {
	spec, err := call.Spec()
	if err != nil {
		return err
	}

	namespace := cmp.Or(call.Namespace, s.client.SystemNamespace)
	encoded, _ := json.Marshal(spec) // it was decoded from JSON
	key := namespace + string(encoded)
	if spec.Refresh {
		defer s.replies.Clear() // what the servers have just answered replaces them
	}

	cached, ok := s.replies.Load(key)
	if !ok {
		var fresh json.RawMessage
		raw := call
		raw.Reply = &fresh

		err := s.client.Queries(s.session).Send(ctx, raw)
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
	return json.Unmarshal(cached.(json.RawMessage), call.Reply)
}
