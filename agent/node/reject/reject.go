// Package reject classifies the errors with which the agent's components reject a request. The gRPC
// server maps each class to a status code. A class adds no text to the message.
package reject

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/node/executor"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

// Error classes.
var (
	// ErrInvalid means that the request is malformed.
	ErrInvalid = errors.New("invalid request")
	// ErrRefused means that the node or the instance cannot fulfill a valid request. Nothing was changed.
	ErrRefused = errors.New("refused")
	// ErrNoRoom is an ErrRefused for a size that exceeds the available capacity. The controller also honors it
	// where the kubelet manages limits, because the kubelet checks only requests.
	ErrNoRoom = errors.New("insufficient capacity")
	// ErrLater means that the request can succeed after a temporary condition ends. Nothing was changed.
	ErrLater = errors.New("later")
)

// ErrClosing rejects a request that arrives during shutdown.
var ErrClosing = Refused(errors.New("the agent is shutting down; retry after it restarts"))

// classified attaches a class to an error without changing its message.
type classified struct{ kind, err error }

func (r classified) Error() string { return r.err.Error() }

func (r classified) Unwrap() []error { return []error{r.kind, r.err} }

// Mark returns an error that has the message of err and also matches class.
func Mark(class, err error) error { return classified{class, err} }

// Invalid marks a malformed request.
func Invalid(err error) error { return classified{ErrInvalid, err} }

// Refused marks a request that the node or the instance cannot fulfill in its current state.
func Refused(err error) error { return classified{ErrRefused, err} }

// NoRoom marks a request that exceeds the available capacity.
func NoRoom(err error) error { return classified{ErrNoRoom, Refused(err)} }

// Later marks a request that can succeed after a temporary condition ends.
func Later(err error) error { return classified{ErrLater, err} }

// Unopened classifies a failure to open an instance's cgroup. A restarted container is rediscovered soon, so that case
// is temporary.
func Unopened(err error) error {
	if errors.Is(err, cgroup.ErrGone) {
		return Later(err)
	}
	return Refused(err)
}

// Conflict explains an error caused by another operation on the same target. It returns other errors unchanged.
func Conflict(err error) error {
	var held *executor.HeldError
	if !errors.As(err, &held) {
		return err
	}

	what := held.Target
	if filepath.IsAbs(what) {
		what = filepath.Base(what) // a control file; the message already names the instance
	}
	if kind, ok := strings.CutPrefix(held.Kind, "fault/"); ok {
		return Refused(fmt.Errorf("%s of %q is controlled by fault %q (%s), which will restore the previous value: wait for it to end, or stop it with `mooringctl fault stop %s`",
			what, held.Instance, held.ID, kind, held.ID))
	}
	return Refused(fmt.Errorf("%s of %q is being changed by a %s: retry when that has finished", what, held.Instance, held.Kind))
}

// IfCanceled rejects a request that was canceled while it was queued, so that it cannot take effect after its
// successor. Otherwise it returns a context that cannot be canceled, so that the request runs to completion.
func IfCanceled(ctx context.Context) (context.Context, error) {
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("the caller canceled the request while it was queued (nothing was changed): %w", err)
	}
	return context.WithoutCancel(ctx), nil
}

// Reasoned is an error with a reason that the controller acts on.
type Reasoned struct {
	error
	Detail *agentpb.Rejection
}

func (r Reasoned) Error() string { return r.error.Error() + r.Detail.GetCliAdvice() }

func (r Reasoned) Unwrap() error { return r.error }

// Because adds a reason to an error. cliAdvice ends the message, except where the controller shows it.
func Because(reason agentpb.Rejection_Reason, cliAdvice string, err error) error {
	return Reasoned{err, &agentpb.Rejection{Reason: reason, CliAdvice: cliAdvice}}
}
