// Package querytest stands in for the controller in tests of commands and pages.
package querytest

import (
	"context"
	"encoding/json"
	"reflect"

	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// Func is a query.Client that sees each call as the API server would store it. It can return a reply or its JSON.
type Func func(ctx context.Context, namespace string, spec v1alpha1.DiagnosticQuerySpec) (any, error)

// Send implements query.Client.
func (f Func) Send(ctx context.Context, call query.Call) error {
	spec, err := call.Spec()
	if err != nil {
		return err
	}

	reply, err := f(ctx, call.Namespace, spec)
	if err != nil {
		return err
	}

	into := reflect.ValueOf(call.Reply).Elem()
	if reflect.TypeOf(reply) == into.Type() {
		into.Set(reflect.ValueOf(reply))

		return nil
	}

	encoded, err := json.Marshal(reply)
	if err != nil {
		return err
	}

	return json.Unmarshal(encoded, call.Reply)
}
