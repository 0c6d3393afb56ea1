package kube

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// reporter prints one line for each change in the status of a resource.
type reporter struct {
	out io.Writer
	// now provides the timestamp of each line. If it is nil, lines have no timestamp.
	now  func() time.Time
	told map[string]string
	// elsewhere is text that the command prints in its error or table, and reference points the reader to it.
	elsewhere, reference string
	// printed are the messages printed so far.
	printed []string
}

func (c *command) reporter() *reporter {
	return &reporter{out: c.out, now: c.now, told: map[string]string{}}
}

// tell prints text, unless it repeats the last line with the same key.
func (r *reporter) tell(about, text string) {
	text = oneLine(text)
	if text == "" || r.told[about] == text {
		return
	}
	r.told[about] = text
	if r.now != nil {
		text = r.now().Local().Format("15:04:05.000") + "  " + text
	}
	fmt.Fprintln(r.out, text)
}

func (r *reporter) conditions(all []metav1.Condition) {
	for _, c := range all {
		if c.Status == metav1.ConditionUnknown && c.Message == "" {
			continue
		}
		r.tellMessage("condition "+c.Type, fmt.Sprintf("%s %s %s", c.Type, strings.ToLower(string(c.Status)), c.Reason), c.Message)
	}
}

// experiment prints the changes in the status of an experiment.
func (r *reporter) experiment(x *v1alpha1.ChaosExperiment) {
	for _, t := range x.Status.Targets {
		what := fmt.Sprintf("%s on %s %s", t.Pod, t.Node, strings.ToLower(string(t.State)))
		if t.Role != "" {
			what += " (" + t.Role + ")"
		}
		if t.Reason != "" {
			what += ", " + t.Reason
		}
		r.tellMessage("target "+t.Pod, what, t.Message)
		if t.Hits > 0 && t.State == v1alpha1.ChaosActive {
			r.tell("effect "+t.Pod, t.Pod+" is affected: the kernel applied the fault")
		}
		if len(t.OtherPods) > 0 {
			r.tell("other pods "+t.Pod, fmt.Sprintf("other pods on %s that lose their unflushed writes: %s", t.Node, strings.Join(t.OtherPods, ", ")))
		}
		if x.Spec.DryRun {
			for i, line := range t.Changes {
				r.tell(fmt.Sprintf("change %s %d", t.Pod, i), t.Pod+" would change: "+line)
			}
		}
	}
	for _, m := range x.Status.Metrics {
		r.tell("metric "+m.Name, fmt.Sprintf("monitoring %s: must be %s", m.Name, m.Limit))
	}
	for _, g := range x.Status.Guards {
		r.tell("guard "+g.Pod+string(g.Figure), fmt.Sprintf("monitoring %s: %s, limit %s for %s", g.Pod, g.Figure, g.Limit, g.For))
	}
	r.conditions(x.Status.Conditions)
	if p := experimentPhase(x); x.Status.Phase != "" {
		r.tell("phase", "phase "+string(p))
	}
}

// summary prints the hits, duration and recovery of each target of a finished experiment.
func (r *reporter) summary(x *v1alpha1.ChaosExperiment) {
	for _, t := range x.Status.Targets {
		if t.StartedAt == nil {
			continue
		}
		lasted := ""
		if t.EndedAt != nil {
			lasted = fmt.Sprintf(", lasted %v", t.EndedAt.Sub(t.StartedAt.Time).Round(time.Millisecond))
		}
		fmt.Fprintf(r.out, "%s: %d hits%s, recovered %s\n", t.Pod, t.Hits, lasted, yes(t.Recovered))
		for _, line := range t.Residue {
			fmt.Fprintf(r.out, "%s: not rolled back: %s\n", t.Pod, oneLine(line))
		}
	}
}

// followExperiment prints the progress of an experiment and updates x to its last version. It returns
// nil only if the experiment ends in a wanted phase and is fully rolled back.
func (c *command) followExperiment(ctx context.Context, s *session, x *v1alpha1.ChaosExperiment, want ...v1alpha1.ExperimentPhase) error {
	above, r, bar := c.withBar()
	defer bar.Close()
	last := x.DeepCopy()
	err := above.follow(ctx, &follower{session: s, object: x, list: &v1alpha1.ChaosExperimentList{}, tick: func() { bar.Show(c.experimentProgress(last)) }, seen: func(o client.Object) progress {
		now, ok := o.(*v1alpha1.ChaosExperiment)
		if !ok {
			return going
		}
		last = now.DeepCopy()
		if experimentOver(now) {
			r.expectError(experimentWrong(now, want...))
		}
		r.experiment(now)
		bar.Show(c.experimentProgress(now))
		switch {
		case experimentOver(now):
			return over
		case now.Status.Phase == "" && len(now.Status.Conditions) == 0:
			return untouched
		}
		return going
	}})
	last.DeepCopyInto(x)
	if err != nil {
		return c.stopped(err, "experiment "+x.Name, fmt.Sprintf("stop it with `%s chaos abort %s -n %s`", c.name, x.Name, x.Namespace))
	}
	r.summary(x)
	return r.withoutRepeat(experimentWrong(x, want...))
}

// experimentWrong returns an error if a finished experiment was not fully rolled back or is not in a
// wanted phase. The default is Recovered, or DryRun for a dry run.
func experimentWrong(x *v1alpha1.ChaosExperiment, want ...v1alpha1.ExperimentPhase) error {
	for _, t := range x.Status.Targets {
		if len(t.Residue) > 0 {
			return failed("experiment %s was not fully rolled back on %s", x.Name, t.Pod)
		}
	}
	if len(want) == 0 && x.Spec.DryRun {
		want = append(want, v1alpha1.ExperimentDryRun)
	} else if len(want) == 0 {
		want = append(want, v1alpha1.ExperimentRecovered)
	}
	if !slices.Contains(want, x.Status.Phase) {
		return failed("experiment %s ended as %s: %s", x.Name, x.Status.Phase, experimentMessage(x))
	}
	return nil
}

// experimentProgress returns the elapsed percentage of the experiment's duration.
func (c *command) experimentProgress(x *v1alpha1.ChaosExperiment) screen.Progress {
	p := screen.Progress{Step: strings.ToLower(string(experimentPhase(x)))}
	if experimentOver(x) {
		p.Percent = 100
	} else if began, ends := x.Status.StartedAt, x.Status.Deadline; began != nil && ends != nil {
		p.Step += c.left(ends)
		p.Percent = int(100 * min(1, c.now().Sub(began.Time).Seconds()/max(1, ends.Sub(began.Time).Seconds())))
	}
	return p
}
