package plugin

import (
	"context"
	"errors"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// FieldManager owns the fields that the plugin writes. It must not start with "kubectl": Flux takes over the
// fields of such managers and removes those that are not in Git, such as the kill switch.
const FieldManager = "mooringctl"

// Strict makes the API server reject unknown fields. Otherwise an older CRD would silently drop them,
// such as guards or the abort of a resize.
func Strict() client.FieldValidation { return metav1.FieldValidationStrict }

// VerifyChange reads the changed object o into the empty object now. It fails if the callback reports that
// the change was not stored.
func (c *Client) VerifyChange(ctx context.Context, s *Session, resource string, o, now client.Object, stored func() bool) error {
	if err := s.Get(ctx, client.ObjectKeyFromObject(o), now); err != nil {
		return c.APIError("get "+resource, err)
	}
	if !stored() {
		return Failf("%s was not changed: the cluster's CRDs are older than this CLI; upgrade them with `kubectl mooring install`",
			o.GetName())
	}
	return nil
}

// AckTimeout is how long the controller has to observe a change. A leader failover takes most of that
// time.
const (
	AckTimeout      = 10 * time.Second
	ackPollInterval = 250 * time.Millisecond
)

// AbortTimeout is the timeout for an abort. The controller first calls every agent, with a timeout of
// 10s each.
const AbortTimeout = AckTimeout + 10*time.Second

// AwaitController polls until the callback reports that the controller has observed a change. Errors end with
// the given hint.
func (c *Client) AwaitController(
	ctx context.Context, within time.Duration, resources, hint string, poll func(context.Context) (bool, error),
) error {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	for {
		done, err := poll(ctx)
		if done {
			return nil
		}
		if err != nil && ctx.Err() == nil {
			return WithHint(c.APIError("get "+resources, err), hint)
		}

		select {
		case <-ctx.Done():
			if errors.Is(ctx.Err(), context.Canceled) {
				return Timeoutf("interrupted before a controller acknowledged the request; if no controller is running, %s", hint)
			}
			return Timeoutf("no controller acknowledged the request within %v: %s", within, hint)
		case <-time.After(ackPollInterval):
		}
	}
}

// ManualStopHint tells the user how to stop faults without a controller.
const ManualStopHint = "each fault stays active until its deadline; to stop it sooner, run `mooringctl fault stop --all` on its node, or remotely with --agents"

// SetNamespace defaults the namespace of o. It fails if the object's namespace conflicts with -n.
func (c *Client) SetNamespace(s *Session, o client.Object) error {
	if in := o.GetNamespace(); in != "" && c.Namespace != "" && in != c.Namespace {
		return Invalidf("the file specifies namespace %q but --namespace is %q: remove one of them", in, c.Namespace)
	}
	if o.GetNamespace() == "" {
		o.SetNamespace(s.Namespace)
	}
	return nil
}

// Create creates an object of a resource, such as "chaosexperiments", and marks the command as writing.
func (c *Client) Create(ctx context.Context, s *Session, resource string, o client.Object, opts ...client.CreateOption) error {
	c.Writing = true
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	return c.APIError("create "+resource, s.Create(ctx, o, append(opts, Strict())...))
}
