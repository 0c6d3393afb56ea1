package page

import (
	"context"
	"net/url"
	"time"

	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// Source reads what one user may see.
type Source struct {
	// Fleet fills in the instances, before any filter but f.Namespace.
	Fleet   func(ctx context.Context, f *Fleet) error
	Queries query.Client
	Drills  Drills
	// Namespace is the one that pages show by default, if any.
	Namespace string
}

// Drills reads experiments, workflows and their reports. An empty namespace selects all that the user may see.
type Drills interface {
	Experiments(ctx context.Context, namespace string) ([]v1alpha1.ChaosExperiment, error)
	Workflows(ctx context.Context, namespace string) ([]v1alpha1.ChaosWorkflow, error)
	// Report returns the data of a ConfigMap, or the API server's error.
	Report(ctx context.Context, namespace, configMap string) (map[string][]byte, error)
}

// Page returns the page that a URL selects. It shows times in the zone of now.
func (s Source) Page(ctx context.Context, u *url.URL, now time.Time) (Main, error) {
	found, r, ok := match(u)
	if !ok {
		return Main{}, ErrNotFound
	}

	r.now = now.Truncate(time.Second)
	return found.page(s, ctx, r)
}
