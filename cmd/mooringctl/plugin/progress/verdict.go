package progress

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/report"
)

// AwaitVerdict waits until a finished experiment has its verdict, and updates x. It fails unless the experiment
// succeeded, because a pipeline must not pass on an unknown result.
func AwaitVerdict(ctx context.Context, c *plugin.Client, s *plugin.Session, x *v1alpha1.ChaosExperiment) error {
	if x.Status.Verdict != nil {
		return verdictError(x)
	}
	within := faultspec.VerdictWithin + faultspec.CanaryResultWithin(x.Spec.Canary)
	bounded, cancel := context.WithTimeout(ctx, within)
	defer cancel()

	onUpdate := func(now *v1alpha1.ChaosExperiment) State {
		if now.Status.Verdict != nil || now.Status.Report != "" {
			return Finished
		}
		return Running
	}

	last, err := Watch(bounded, c, &Watcher[*v1alpha1.ChaosExperiment]{
		Session:  s,
		Object:   x,
		List:     &v1alpha1.ChaosExperimentList{},
		OnUpdate: onUpdate,
	})
	last.DeepCopyInto(x)
	again := fmt.Sprintf("%s wait experiment %s -n %s", c.Name, x.Name, x.Namespace)
	switch {
	case err == nil:
		return verdictError(x)
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return plugin.Timeoutf("experiment %s had no verdict within --timeout: run `%s` to keep waiting", x.Name, again)
	case ctx.Err() != nil:
		return plugin.Failf("stopped waiting for the verdict of experiment %s: run `%s` to keep waiting", x.Name, again)
	case bounded.Err() != nil:
		return plugin.Failf("experiment %s had no verdict within %v: run `%s status` to check the controller", x.Name, within, c.Name)
	}
	return err
}

// verdictError returns an error unless a finished experiment succeeded.
func verdictError(x *v1alpha1.ChaosExperiment) error {
	stored := resources.Verdict(x)
	if x.Spec.Canary != nil && stored.Canary == "" {
		return plugin.Failf(
			"the verdict of experiment %s has no canary result: run `kubectl mooring install` to upgrade the controller", x.Name)
	}

	err := plugin.Conclude(report.Judge(x))
	if err == nil {
		return nil
	}
	outcome := cmp.Or(stored.Outcome, v1alpha1.OutcomeUnknown)
	return plugin.Failf("experiment %s ended with verdict %s: %s", x.Name, outcome, screen.OneLine(err.Error()))
}
