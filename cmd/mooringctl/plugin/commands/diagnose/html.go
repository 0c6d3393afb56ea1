package diagnose

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/controller/answers/web/page"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// maxExported limits the pods in one file.
const maxExported = 16

// exportHTML prints the instance page of each selected pod as one file.
func (r *request) exportHTML(ctx context.Context) error {
	pods, err := r.selectedPods(ctx)
	if err != nil {
		return err
	}
	spec := r.spec
	end := r.Now()

	if spec.At != nil {
		end = spec.At.Time
	}

	var periods []*query.PodPeriod
	var missing []string
	for _, spec.Pod = range pods {
		p, err := ask(ctx, r, query.KindPeriod, spec)
		if err != nil {
			return err
		}
		periods = append(periods, p)
		missing = append(missing, failures(&p.Reply)...)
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
	reply, err := ask(ctx, r, query.KindIncidents, r.spec)
	if err != nil {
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
