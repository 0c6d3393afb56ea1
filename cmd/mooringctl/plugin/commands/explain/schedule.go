package explain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// explainSchedule describes when a schedule runs, and the experiment or workflow that it starts.
func explainSchedule(
	ctx context.Context, c *plugin.Client, d *v1alpha1.ChaosSchedule, templates []*v1alpha1.ChaosTemplate,
) (Explanation, error) {
	s := Explanation{Name: "ChaosSchedule " + d.Name}
	late, err := d.Spec.StartingDeadline.Or(faultspec.LateStart)
	if err != nil {
		return s, fmt.Errorf("startingDeadline: %w", err)
	}

	what := "experiment"
	if d.Spec.Workflow != nil {
		what = "workflow"
	}

	s.addf("Schedule: one %s %s, until the schedule is suspended or deleted", what, explainCron(d.Spec.Schedule))
	s.addf("Time zone: %s", cmp.Or(d.Spec.TimeZone, "UTC"))
	if d.Spec.Suspend {
		s.addf("Suspended: no run starts until spec.suspend is unset")
	}

	meanwhile := "waits for the previous run to finish"
	if d.Spec.Concurrency == v1alpha1.ConcurrencyReplace {
		meanwhile = "aborts the previous run first"
	}

	s.addf("Concurrency: a new run %s", meanwhile)
	s.addf("Start deadline: %v after the scheduled time", late)
	var open []string
	for _, w := range d.Spec.Windows {
		days := "every day"
		if len(w.Days) > 0 {
			days = strings.Trim(fmt.Sprint(w.Days), "[]")
		}
		open = append(open, fmt.Sprintf("from %s to %s (%s)", w.From, w.To, days))
	}

	if len(open) > 0 {
		s.addf("Windows: %s; a run starts only if it can finish within the window", strings.Join(open, " or "))
	}

	var length time.Duration // only the controller computes the length of a workflow
	if e := d.Spec.Experiment; e != nil {
		length = e.Duration.Duration
		if e.Canary != nil {
			length += faultspec.CanaryStartWithin
		}
	}
	if warning := faultspec.WindowWarning(&d.Spec, c.Now(), length); warning != "" {
		s.addf("Warning: %s", warning)
	}

	for _, b := range d.Spec.Blackouts {
		s.addf("Blackout: %s to %s%s", b.From.UTC().Format(time.RFC3339), b.To.UTC().Format(time.RFC3339), screen.Prefixed(", ", b.Reason))
	}

	var x Explanation
	switch {
	case d.Spec.Workflow != nil:
		x, err = explainWorkflow(ctx, c, "each workflow",
			&v1alpha1.ChaosWorkflow{ObjectMeta: metav1.ObjectMeta{Namespace: d.Namespace}, Spec: *d.Spec.Workflow}, templates)
	case d.Spec.Experiment != nil:
		x, err = explainExperiment("each experiment", d.Spec.Experiment)
	default:
		err = errors.New("the schedule specifies neither an experiment nor a workflow")
	}

	s.Parts = []Explanation{x}
	return s, err
}

// explainCron describes common cron schedules in plain English.
func explainCron(schedule string) string {
	var minute, hour, from, to int
	// Sscanf may parse only a prefix. The switch detects this by formatting the values again.
	_, _ = fmt.Sscanf(schedule, "%d %d * * %d-%d", &minute, &hour, &from, &to)
	at := fmt.Sprintf("at %02d:%02d", hour, minute)
	switch schedule {
	case fmt.Sprintf("%d %d * * *", minute, hour):
		return at + " every day"
	case fmt.Sprintf("%d %d * * %d", minute, hour, from):
		return fmt.Sprintf("%s every %v", at, time.Weekday(from))
	case fmt.Sprintf("%d %d * * %d-%d", minute, hour, from, to):
		return fmt.Sprintf("%s from %v to %v", at, time.Weekday(from), time.Weekday(to))
	}
	return fmt.Sprintf("on the cron schedule %q", schedule)
}
