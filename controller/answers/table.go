package answers

import (
	"context"
	"fmt"

	"golang.org/x/sync/semaphore"

	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// maxFleetCalls limits the calls of one kind that are about all namespaces at a time, because their memory follows the
// size of the fleet.
const maxFleetCalls = 2

// Table is the query.Client inside the controller. Its callers authorize the user.
type Table struct {
	// namespace is the controller's own.
	namespace string
	rows      map[v1alpha1.QueryType]row
}

type row struct {
	answer     func(context.Context, query.Call) error
	fleetCalls *semaphore.Weighted
}

// NewTable returns a table without handlers for the controller in a namespace.
func NewTable(namespace string) *Table {
	return &Table{namespace: namespace, rows: map[v1alpha1.QueryType]row{}}
}

// Bind gives a query its handler. The table must not be in use yet.
func Bind[Request, Reply any](t *Table, kind query.Kind[Request, Reply], handle query.Handler[Request, Reply]) {
	t.rows[kind.Type] = row{
		answer:     func(ctx context.Context, call query.Call) error { return kind.Answer(ctx, call, handle) },
		fleetCalls: semaphore.NewWeighted(maxFleetCalls),
	}
}

// Send implements query.Client.
func (t *Table) Send(ctx context.Context, call query.Call) error {
	r, found := t.rows[call.Type]
	if !found {
		return fmt.Errorf("bug: queries of type %s have no handler", call.Type)
	}

	err := call.CheckScope(t.namespace)
	if err != nil {
		return err
	}

	if call.Namespace == "" {
		err = r.fleetCalls.Acquire(ctx, 1)
		if err != nil {
			return err
		}
		defer r.fleetCalls.Release(1)
	}

	return r.answer(ctx, call)
}
