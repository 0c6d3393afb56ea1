package query

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// AnswerTime is how long a handler waits for agents. It is less than a client waits for the reply.
const AnswerTime = 25 * time.Second

// Scope is a set of what a query can be about.
type Scope uint8

// The members of a Scope.
const (
	InNamespace Scope = 1 << iota
	// InFleet stands for all namespaces. The handler receives an empty one, and must then reply without statement texts,
	// users or clients. The user needs the permission in the controller's namespace.
	InFleet
	// InController accepts only the controller's namespace.
	InController
)

// Permission is what the controller's web UI requires of its user. For a DiagnosticQuery, the API server always
// requires MayDiagnose.
type Permission int

// The permissions.
const (
	// MayDiagnose is the permission to create DiagnosticQueries, which the ClusterRole mooring-diagnose grants.
	MayDiagnose Permission = iota
	// MayView is the permission to see a namespace's databases. Such a reply has no statement texts, users or clients.
	MayView
)

// Description is the part of a Kind that does not depend on its types.
type Description struct {
	Type       v1alpha1.QueryType
	Scope      Scope
	Permission Permission
}

// Kind is one row of the table of queries. A request has the JSON names of the fields of DiagnosticQuerySpec that it uses.
type Kind[Request, Reply any] struct{ Description }

// Handler answers a user with access to the namespace, or to all if that is empty. The user also sees the error, which
// is not encrypted.
type Handler[Request, Reply any] func(ctx context.Context, namespace string, request Request) (Reply, error)

// Call is one query on its way from Kind.Ask to Kind.Answer.
type Call struct {
	Description
	// Namespace is empty for all.
	Namespace string
	Request   any
	// Reply points to where the reply belongs.
	Reply any
}

// Client passes calls to the controller. The plugin and the pages have no other way to ask it.
type Client interface {
	Send(ctx context.Context, call Call) error
}

// Ask sends a query about a namespace, or about all if that is empty.
func (k Kind[Request, Reply]) Ask(ctx context.Context, c Client, namespace string, request Request) (Reply, error) {
	var reply Reply
	err := c.Send(ctx, Call{Description: k.Description, Namespace: namespace, Request: request, Reply: &reply})
	return reply, err
}

// Answer completes a call of this kind with the result of a handler.
func (k Kind[Request, Reply]) Answer(ctx context.Context, call Call, handle Handler[Request, Reply]) error {
	reply, err := handle(ctx, call.Namespace, call.Request.(Request))
	if err != nil {
		return err
	}

	*call.Reply.(*Reply) = reply
	return nil
}

// decoders has each kind's way from a spec to a call.
var decoders = map[v1alpha1.QueryType]func(v1alpha1.DiagnosticQuerySpec) (Call, error){}

func define[Request, Reply any](t v1alpha1.QueryType, scope Scope, permission Permission) Kind[Request, Reply] {
	description := Description{Type: t, Scope: scope, Permission: permission}
	decoders[t] = func(spec v1alpha1.DiagnosticQuerySpec) (Call, error) {
		var request Request
		err := copyFields(spec, &request)
		return Call{Description: description, Request: request, Reply: new(Reply)}, err
	}

	return Kind[Request, Reply]{description}
}

// CallOf returns the call of a DiagnosticQuery. Only one in the controller's namespace can be about all namespaces.
func CallOf(q *v1alpha1.DiagnosticQuery, controllerNamespace string) (Call, error) {
	decode := decoders[q.Spec.Type]
	if decode == nil {
		return Call{}, fmt.Errorf("the controller does not support queries of type %q: upgrade it", q.Spec.Type)
	}

	if q.Spec.AllNamespaces && q.Namespace != controllerNamespace {
		return Call{}, errors.New("spec.allNamespaces is accepted only in the controller's namespace")
	}

	call, err := decode(q.Spec)
	if !q.Spec.AllNamespaces {
		call.Namespace = q.Namespace
	}

	return call, err
}

// Spec returns the call as the spec of a DiagnosticQuery, without a key.
func (c Call) Spec() (v1alpha1.DiagnosticQuerySpec, error) {
	spec := v1alpha1.DiagnosticQuerySpec{Type: c.Type, AllNamespaces: c.Namespace == ""}
	err := copyFields(c.Request, &spec)
	return spec, err
}

// CheckScope rejects a call about something that its kind does not cover.
func (c Call) CheckScope(controllerNamespace string) error {
	switch {
	case c.Scope == InController && c.Namespace != controllerNamespace:
		return fmt.Errorf("a query of type %s is accepted only in the controller's namespace", c.Type)
	case c.Namespace == "" && c.Scope&InFleet == 0:
		return fmt.Errorf("a query of type %s does not accept spec.allNamespaces: select a namespace", c.Type)
	case c.Namespace != "" && c.Scope == InFleet:
		return fmt.Errorf("a query of type %s requires spec.allNamespaces", c.Type)
	}

	return nil
}

// copyFields copies the fields that have the same JSON name.
func copyFields(from, to any) error {
	encoded, err := json.Marshal(from)
	if err != nil {
		return fmt.Errorf("encode the request: %w", err)
	}

	return json.Unmarshal(encoded, to)
}
