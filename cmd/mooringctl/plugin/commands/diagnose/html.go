package diagnose

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/controller/answers/web/page"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// maxExported limits the pods in one file.
const maxExported = 16

// exportHTML prints the instance page of each selected pod as one file.
func (r *request) exportHTML(ctx context.Context) error {
	pods, err := r.selectedPods(ctx)
	if err != nil {
		return err
	}
	spec, end := r.spec, r.Now()

	spec.Type = v1alpha1.QueryPeriod
	if spec.At != nil {
		end = spec.At.Time
	}

	var periods []*page.Period
	var missing []string
	for _, spec.Pod = range pods {
		p := &page.Period{}
		if err := r.pageData(ctx, spec, p); err != nil {
			return err
		}
		periods, missing = append(periods, p), append(missing, failures(&p.Reply)...)
	}
	start := end.Add(-time.Duration(spec.WindowSeconds) * time.Second)
	if err := page.Export(r.Out, start, end, r.Now(), periods...); err != nil {
		return err
	}
	return incomplete(missing)
}

func (r *request) selectedPods(ctx context.Context) (pods []string, _ error) {
	if r.spec.Pod != "" {
		return []string{r.spec.Pod}, nil
	}
	// This is the smallest reply that also has the pods that were deleted since.
	spec, reply := r.spec, query.Reply{}
	spec.Type = v1alpha1.QueryIncidents
	if err := r.pageData(ctx, spec, &reply); err != nil {
		return nil, err
	}
	for _, in := range reply.Instances {
		pods = append(pods, in.Name[:strings.IndexAny(in.Name+" ", " /")]) // a container or node can follow
	}
	slices.Sort(pods)

	pods = slices.Compact(pods)
	if len(pods) == 0 || len(pods) > maxExported {
		return nil, plugin.Failf("%d database pods are selected%s, and -o html takes 1 to %d: name a pod or another policy",
			len(pods), r.InNamespace(r.session), maxExported)
	}

	return pods, nil
}

func (r *request) pageData(ctx context.Context, spec v1alpha1.DiagnosticQuerySpec, reply any) error {
	return r.APIError("diagnose", r.Query(ctx, r.session, r.session.Namespace, spec, reply))
}
