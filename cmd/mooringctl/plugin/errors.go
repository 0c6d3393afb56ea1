package plugin

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// Failure is a command error with a message for the user and an exit status.
type Failure struct {
	err    error
	status int
}

var (
	// ErrDeleted means that a resource was deleted while the command watched it.
	ErrDeleted = errors.New("was deleted")
	// ErrNotFound means that no resource has the requested name.
	ErrNotFound = errors.New("there is no")
)

func (f *Failure) Error() string { return f.err.Error() }

func (f *Failure) Unwrap() error { return f.err }

// ExitStatus returns 1 if the request was rejected or failed, 2 if it is invalid, and 3 if the operation
// is still running after the timeout.
func (f *Failure) ExitStatus() int { return f.status }

// Failf returns a Failure with exit status 1, for a request that was rejected or failed.
func Failf(format string, args ...any) *Failure {
	return &Failure{err: fmt.Errorf(format, args...), status: 1}
}

// Reword returns a Failure with the exit status of f and a different message.
func Reword(f *Failure, message string) *Failure {
	return &Failure{err: errors.New(message), status: f.status}
}

// Timeoutf returns a Failure with exit status 3, for an operation that is still running after the timeout.
func Timeoutf(format string, args ...any) *Failure {
	return &Failure{err: fmt.Errorf(format, args...), status: 3}
}

// Invalidf returns a Failure with exit status 2, for a request that is invalid in any cluster.
func Invalidf(format string, args ...any) *Failure {
	return &Failure{err: fmt.Errorf(format, args...), status: 2}
}

// loginFailure matches the errors of client-go's OIDC provider and credential plugins, which have no type.
var loginFailure = regexp.MustCompile(`(?i)\b(id|refresh)[-_ ]token\b|openid-configuration|^oidc: |^getting credentials: `)

// APIError converts an error from the API server into a Failure that tells the user what to do. action
// names the request, such as "create chaosexperiments".
func (c *Client) APIError(action string, err error) error {
	var done *Failure
	var unreachable *url.Error
	switch {
	case err == nil:
		return nil
	case errors.As(err, &done):
		return err
	case meta.IsNoMatchError(err):
		return Failf("Mooring's CRDs (%s) are not installed in this cluster: run `kubectl mooring install`", v1alpha1.GroupVersion())
	case strings.Contains(err.Error(), "denied the request"): // an admission webhook rejected it
		return Failf("%s: %w", action, err)
	case strings.Contains(err.Error(), `failed calling webhook "start.admission.mooring.dev"`):
		return Failf("%s: the API server cannot reach the controller, which must admit new work before Kubernetes 1.30; "+
			"check `%s status`, and that port 9756 of the controller pods is reachable", action, c.Name)
	case apierrors.IsForbidden(err):
		return Failf("%s: %w%s", action, err, c.permissionHint(err))
	case apierrors.IsUnauthorized(err):
		return Failf("%s: the API server rejected your credentials; log in or choose another --context", action)
	case apierrors.IsInvalid(err), apierrors.IsBadRequest(err):
		return Invalidf("%s: %w", action, err)
	case apierrors.IsAlreadyExists(err):
		return Failf("%s: %w; choose another name", action, err)
	case errors.Is(err, context.Canceled):
		return Failf("%s: interrupted%s", action, c.unconfirmedWrite(action))
	case errors.Is(err, context.DeadlineExceeded):
		return Failf("%s: the API server did not respond within %s%s", action, units.ExactDuration(c.RequestTimeout),
			c.unconfirmedWrite(action))
	case errors.As(err, &unreachable) && loginFailure.MatchString(unreachable.Err.Error()):
		return Failf("%s: cannot log in: %w; renew the login in your kubeconfig", action, unreachable.Err)
	case errors.As(err, &unreachable):
		return Failf("%s: cannot reach the API server: %w", action, unreachable.Err)
	}
	return Failf("%s: %w", action, err)
}

// unconfirmedWrite returns a warning for a write request that got no response, because the write may have
// succeeded.
func (c *Client) unconfirmedWrite(action string) string {
	if !strings.HasPrefix(action, "create ") && !strings.HasPrefix(action, "patch ") {
		return ""
	}
	return "; the change may have been applied anyway, check `" + c.Name + " status`"
}

// ReadError is APIError for reads of built-in resources, such as pods, in a database namespace.
func (c *Client) ReadError(action, namespace string, err error) error {
	if apierrors.IsForbidden(err) {
		return Failf("%s: %w; to get this permission, bind the built-in ClusterRole view with a RoleBinding in %s", action, err, namespace)
	}
	return c.APIError(action, err)
}

// WithHint appends a hint to a Failure, unless the resource was not found.
func WithHint(err error, hint string) error {
	var f *Failure
	if !errors.As(err, &f) || errors.Is(err, ErrNotFound) {
		return err
	}
	return &Failure{err: fmt.Errorf("%w; %s", err, hint), status: f.status}
}

// JoinDistinct joins the errors of independent requests, which have the form "action: cause". It keeps one error per
// cause, so an unreachable API server is reported once.
func JoinDistinct(errs ...error) error {
	var kept []error
	var causes []string
	for _, err := range errs {
		if err == nil {
			continue
		}
		if _, cause, ok := strings.Cut(err.Error(), ": "); !ok || !slices.Contains(causes, cause) {
			kept = append(kept, err)
			causes = append(causes, cause)
		}
	}
	return errors.Join(kept...)
}
