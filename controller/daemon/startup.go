package daemon

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/discovery"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/daemon/wiring"
)

const (
	// startupRetryInterval is the retry interval of a startup step.
	startupRetryInterval = 2 * time.Second
	// waitLogInterval is how often the controller logs that it is still waiting.
	waitLogInterval = 30 * time.Second
)

// awaitKinds waits until the API server serves Mooring's custom resources. It returns false if ctx ends
// first.
func (c *Controller) awaitKinds(ctx context.Context) bool {
	// Without a timeout, a hanging request would never be logged.
	config := *c.opts.Config
	config.Timeout = 10 * time.Second
	return c.retry(ctx, "find the custom resources", func() error {
		d, err := discovery.NewDiscoveryClientForConfig(&config)
		if err != nil {
			return err
		}

		list, err := d.ServerResourcesForGroupVersion(v1alpha1.GroupVersion().String())
		if err != nil && !apierrors.IsNotFound(err) {
			return err
		}
		if missing := missingKinds(list); len(missing) > 0 {
			return fmt.Errorf("the API server does not serve %s of %s: install the CRDs with `kubectl mooring install`, or with `kubectl apply -k deploy/crds`", strings.Join(missing, ", "), v1alpha1.GroupVersion())
		}
		return nil
	})
}

func missingKinds(list *metav1.APIResourceList) []string {
	served := map[string]bool{}
	if list != nil {
		for _, r := range list.APIResources {
			served[r.Kind] = true
		}
	}

	var missing []string
	for _, k := range wiring.RequiredKinds() {
		if !served[k] {
			missing = append(missing, k)
		}
	}
	return missing
}

// retry calls do until it succeeds, and returns false if ctx ends first. It shows the error at /readyz,
// and logs it immediately and then periodically.
func (c *Controller) retry(ctx context.Context, step string, do func() error) bool {
	var logged time.Time
	for ctx.Err() == nil {
		err := do()
		if err == nil {
			return true
		}
		if errors.Is(err, context.Canceled) && ctx.Err() != nil {
			return false
		}

		c.wait(fmt.Sprintf("%s: %s", step, err))
		if time.Since(logged) >= waitLogInterval {
			logged = time.Now()
			c.log.Warn("waiting", "component", "controller", "step", step, "err", err)
		}

		select {
		case <-ctx.Done():
		case <-time.After(startupRetryInterval):
		}
	}
	return false
}
