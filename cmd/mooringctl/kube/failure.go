package kube

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// Failure is a command error with a message for the user and an exit status.
type Failure struct {
	err    error
	status int
}

var (
	// errDeleted means that a resource was deleted while the command watched it.
	errDeleted = errors.New("was deleted")
	// errNone means that no resource has the requested name.
	errNone = errors.New("there is no")
)

func (f *Failure) Error() string { return f.err.Error() }
func (f *Failure) Unwrap() error { return f.err }

// ExitStatus returns 1 if the request was rejected or failed, 2 if it is invalid, and 3 if the operation
// is still running after the timeout.
func (f *Failure) ExitStatus() int { return f.status }

func failed(format string, args ...any) *Failure {
	return &Failure{err: fmt.Errorf(format, args...), status: 1}
}

// late returns a Failure with exit status 3, for an operation that is still running after the timeout.
func late(format string, args ...any) *Failure {
	return &Failure{err: fmt.Errorf(format, args...), status: 3}
}

// wrong returns a Failure with exit status 2, for a request that is invalid in any cluster.
func wrong(format string, args ...any) *Failure {
	return &Failure{err: fmt.Errorf(format, args...), status: 2}
}

// explain converts an error from the API server into a Failure that tells the user what to do. doing
// names the request, such as "create chaosexperiments".
func (c *command) explain(doing string, err error) error {
	var done *Failure
	var unreachable *url.Error
	switch {
	case err == nil:
		return nil
	case errors.As(err, &done):
		return err
	case meta.IsNoMatchError(err):
		return failed("Mooring's CRDs (%s) are not installed in this cluster: run `kubectl mooring install`", v1alpha1.GroupVersion())
	case strings.Contains(err.Error(), "denied the request"): // an admission webhook rejected it
		return failed("%s: %w", doing, err)
	case strings.Contains(err.Error(), `failed calling webhook "start.admission.mooring.dev"`):
		return failed("%s: the API server cannot reach the controller, which must admit new work before Kubernetes 1.30; "+
			"check `%s status`, and that port 9756 of the controller pods is reachable", doing, c.name)
	case apierrors.IsForbidden(err):
		return failed("%s: %w; %s", doing, err, c.remedy(err))
	case apierrors.IsUnauthorized(err):
		return failed("%s: the API server rejected your credentials; log in or choose another --context", doing)
	case apierrors.IsInvalid(err), apierrors.IsBadRequest(err):
		return wrong("%s: %w", doing, err)
	case apierrors.IsAlreadyExists(err):
		return failed("%s: %w; choose another name", doing, err)
	case errors.Is(err, context.Canceled):
		return failed("%s: interrupted%s", doing, c.unheard(doing))
	case errors.Is(err, context.DeadlineExceeded):
		return failed("%s: the API server did not respond within %s%s", doing, screen.Duration(c.request), c.unheard(doing))
	case errors.As(err, &unreachable):
		return failed("%s: cannot reach the API server: %w", doing, unreachable.Err)
	}
	return failed("%s: %w", doing, err)
}

// unheard returns a warning for a write request that got no response, because the write may have
// succeeded.
func (c *command) unheard(doing string) string {
	if !strings.HasPrefix(doing, "create ") && !strings.HasPrefix(doing, "patch ") {
		return ""
	}
	return "; the change may have been applied anyway, check `" + c.name + " status`"
}

// unread is APIError for reads of built-in resources, such as pods, in a database namespace.
func (c *command) unread(doing, namespace string, err error) error {
	if apierrors.IsForbidden(err) {
		return failed("%s: %w; to get this permission, bind the built-in ClusterRole view with a RoleBinding in %s", doing, err, namespace)
	}
	return c.explain(doing, err)
}

// remedy names the role that grants the missing permission.
func (c *command) remedy(err error) string {
	role, where := "mooring-view", "a RoleBinding in the databases' namespace"
	if c.allNamespaces {
		where = "a ClusterRoleBinding, or use -n and a RoleBinding in that namespace"
	}
	var status apierrors.APIStatus
	if errors.As(err, &status) && status.Status().Details != nil {
		switch d := status.Status().Details; {
		case d.Group != v1alpha1.GroupName:
			role, where = "mooring-doctor", "a RoleBinding in "+c.system
		case d.Kind == "mooringconfigs":
			return "to get this permission, bind the ClusterRole mooring-halt with a ClusterRoleBinding"
		case c.writing && d.Kind == "chaosexperiments":
			role = "mooring-chaos"
		case c.writing:
			role = "mooring-operator"
		}
	}
	return fmt.Sprintf("to get this permission, bind the ClusterRole %s with %s", role, where)
}
