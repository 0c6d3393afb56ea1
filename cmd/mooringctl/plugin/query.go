package plugin

import (
	"context"

	"github.com/mooring-dev/mooring/controller/api/query"
)

// Queries returns the client for questions to the controller. Each waits at most for --request-timeout.
func (c *Client) Queries(s *Session) query.Client {
	return sessionQueries{client: c, session: s}
}

// QueryScope returns the namespace that a query is about, which is empty for all.
func (s *Session) QueryScope(allNamespaces bool) string {
	if allNamespaces {
		return ""
	}

	return s.Namespace
}

type sessionQueries struct {
	client  *Client
	session *Session
}

func (q sessionQueries) Send(ctx context.Context, call query.Call) error {
	if call.Namespace == "" {
		q.client.FindSystemNamespace(ctx, q.session)
	}

	ctx, cancel := q.client.WithTimeout(ctx)
	defer cancel()

	return query.Remote{Kube: q.session, ControllerNamespace: q.client.SystemNamespace}.Send(ctx, call)
}
