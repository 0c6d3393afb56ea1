package progress

import (
	"context"
	"errors"
	"fmt"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// AwaitVerdict waits until a finished experiment with a canary has its verdict, and updates x. Unlike a missing
// report, a missing verdict is an error, because a pipeline must not pass on an unknown result.
func AwaitVerdict(ctx context.Context, c *plugin.Client, s *plugin.Session, x *v1alpha1.ChaosExperiment) error {
	if x.Status.Verdict != nil {
		return canaryError(x)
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
		return canaryError(x)
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return plugin.Timeoutf("experiment %s had no verdict within --timeout: run `%s` to keep waiting", x.Name, again)
	case ctx.Err() != nil:
		return plugin.Failf("stopped waiting for the verdict of experiment %s: run `%s` to keep waiting", x.Name, again)
	case bounded.Err() != nil:
		return plugin.Failf("experiment %s had no verdict within %v: run `%s status` to check the controller", x.Name, within, c.Name)
	}
	return err
}

// canaryError returns an error unless the verdict of an experiment with a canary is a pass.
func canaryError(x *v1alpha1.ChaosExperiment) error {
	v := resources.Verdict(x)
	if faultspec.CanaryResult(x) == v1alpha1.CanaryResultPassed && v.Outcome != v1alpha1.OutcomeNotRecovered && v.Outcome != v1alpha1.OutcomeFailed {
		return nil
	}
	if v.Canary == "" {
		return plugin.Failf("the verdict of experiment %s has no canary result: run `kubectl mooring install` to upgrade the controller", x.Name)
	}
	return plugin.Failf("experiment %s ended with verdict %s: %s", x.Name, v.Outcome, screen.OneLine(v.Message))
}
