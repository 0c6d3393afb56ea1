package chaos

import (
	"context"
	"fmt"
	"strings"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/progress"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/reports"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// watchExperiment prints the progress of an experiment and updates x to its last version. It returns
// nil only if the experiment ends in a wanted phase and is fully rolled back.
func watchExperiment(
	ctx context.Context, c *plugin.Client, s *plugin.Session, x *v1alpha1.ChaosExperiment, want ...v1alpha1.ExperimentPhase,
) error {
	above, r, bar := progress.WithBar(c)
	defer bar.Close()

	onUpdate := func(now *v1alpha1.ChaosExperiment) progress.State {
		if resources.ExperimentFinished(now) {
			r.ExpectError(resources.ExperimentError(now, want...))
		}
		r.Experiment(now)
		bar.Show(experimentProgress(c, now))
		switch {
		case resources.ExperimentFinished(now):
			return progress.Finished
		case now.Status.Phase == "" && len(now.Status.Conditions) == 0:
			return progress.Unprocessed
		}
		return progress.Running
	}

	last, err := progress.Watch(ctx, above, &progress.Watcher[*v1alpha1.ChaosExperiment]{
		Session:  s,
		Object:   x,
		List:     &v1alpha1.ChaosExperimentList{},
		OnUpdate: onUpdate,
		OnTick:   func(now *v1alpha1.ChaosExperiment) { bar.Show(experimentProgress(c, now)) },
	})
	last.DeepCopyInto(x)
	if err != nil {
		return progress.StoppedError(c, err, "experiment "+x.Name,
			fmt.Sprintf("stop it with `%s chaos abort %s -n %s`", c.Name, x.Name, x.Namespace))
	}
	r.Summary(x)
	return r.WithoutRepeat(resources.ExperimentError(x, want...))
}

// experimentProgress returns the elapsed percentage of the experiment's duration.
func experimentProgress(c *plugin.Client, x *v1alpha1.ChaosExperiment) screen.Progress {
	p := screen.Progress{Step: strings.ToLower(string(resources.ExperimentPhase(x)))}
	if resources.ExperimentFinished(x) {
		p.Percent = 100
	} else if started, ends := x.Status.StartedAt, x.Status.Deadline; started != nil && ends != nil {
		p.Step += screen.EndsSuffix(c.Now(), ends)
		p.Percent = int(100 * min(1, c.Now().Sub(started.Time).Seconds()/max(1, ends.Sub(started.Time).Seconds())))
	}
	return p
}

// awaitReport waits for the verdict of a finished experiment, and prints it with the report's location. It fails
// unless the experiment succeeded.
func awaitReport(ctx context.Context, c *plugin.Client, s *plugin.Session, x *v1alpha1.ChaosExperiment) error {
	if x.Spec.Canary != nil {
		fmt.Fprintln(c.Out, "the fault has ended; waiting for recovery, the canary's result and the report (at least 90s)")
	} else {
		fmt.Fprintln(c.Out, "experiment finished; observing the recovery for 90s before the report is written")
	}

	err := progress.AwaitVerdict(ctx, c, s, x)
	reports.PrintCanary(c.Out, reports.CanaryOf(x))

	// The error has the verdict, unless the caller reports the phase instead.
	if v := x.Status.Verdict; v != nil && (err == nil || resources.ExperimentError(x) != nil) {
		fmt.Fprintf(c.Out, "\n%s: %s\n", v.Outcome, screen.OneLine(v.Message))
	}
	if x.Status.ReportURL != "" {
		fmt.Fprintf(c.Out, "\nthe report is at %s\n", screen.OneLine(x.Status.ReportURL))
	}
	if x.Status.Report != "" {
		fmt.Fprintf(c.Out, "\nthe report is in ConfigMap %s: to save it, run `%s chaos report %s -n %s -o html --out %[3]s.html`\n",
			x.Status.Report, c.Name, x.Name, x.Namespace)
	}
	return err
}
