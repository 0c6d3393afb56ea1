package kube

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/faults"
	"github.com/mooring-dev/mooring/controller/report"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// story describes what a resource, or a part of one, would do.
type story struct {
	// Name identifies the resource or part, such as "step verify".
	Name string `json:"name"`
	// AtMost is the maximum duration. It is omitted if there is no limit.
	AtMost metav1.Duration `json:"atMost,omitzero"`
	// Says has one "Label: value" field per line.
	Says []string `json:"says"`
	// Parts are its steps and experiments.
	Parts []story `json:"parts,omitempty"`
}

func (s *story) say(format string, args ...any) {
	for i, arg := range args {
		if d, ok := arg.(time.Duration); ok {
			args[i] = screen.Duration(d)
		}
	}
	s.Says = append(s.Says, oneLine(fmt.Sprintf(format, args...)))
}

func (c *command) explainCommand() *cobra.Command {
	var f runFlags
	cmd := &cobra.Command{
		Use:   "explain FILE [--policy POLICY] [--duration D] [--set NAME=VALUE]...",
		Short: "Validate a file and describe what its experiments would do",
		Long: "explain validates every Mooring resource in a YAML or JSON file against the CRDs' schema and rules.\n" +
			"It describes each ChaosExperiment, ChaosTemplate, ChaosSchedule and ChaosWorkflow for review and\n" +
			"approval. For each step, it shows the fault, the targets, the stop conditions, the behavior if the\n" +
			"controller is unreachable and the maximum duration.\n\n" +
			"It contacts the cluster only to read workflow templates that are not in the file. To check an experiment\n" +
			"against the current databases and nodes, use `" + c.name + " plan`.\n\n" +
			"--policy, --duration and --set apply to a ChaosTemplate, as in `chaos run`.",
		Example: "  " + c.name + " explain payday-drill.yaml\n  " + c.name + " explain replica-behind.yaml --policy orders --set delay=5s",
		Args:    fileOf(&f.file),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if f.file == "" {
				return errors.New("explain: specify a FILE with Mooring resources, or - for standard input")
			}
			stories, err := c.storiesOf(cmd.Context(), cmd.Flags(), f)
			if err != nil {
				return err
			}
			whole := stories[0]
			if len(stories) > 1 {
				whole = story{Name: "List", Says: []string{fmt.Sprintf("Resources: %d", len(stories))}, Parts: stories}
			}
			return c.show(whole, func() error {
				for i, s := range stories {
					if i > 0 {
						fmt.Fprintln(c.out)
					}
					c.printStory(s, "")
				}
				return nil
			})
		},
	}
	fs := cmd.Flags()
	fs.StringVarP(&f.file, "file", "f", "", "alternative to the FILE argument")
	fs.StringVar(&f.policy, "policy", "", "DatabasePolicy whose instances the template would target")
	fs.DurationVar(&f.duration, "duration", 0, "how long the template's fault would last (default: from the template)")
	fs.StringArrayVar(&f.set, "set", nil, "parameter of the template's fault as NAME=VALUE; can be repeated")
	return cmd
}

func (c *command) printStory(s story, indent string) {
	fmt.Fprintf(c.out, "%s%s\n", indent, s.Name)
	if s.AtMost.Duration > 0 {
		fmt.Fprintf(c.out, "%s  Max duration: %s\n", indent, screen.Duration(s.AtMost.Duration))
	}
	for _, line := range s.Says {
		fmt.Fprintf(c.out, "%s  %s\n", indent, line)
	}
	for _, p := range s.Parts {
		c.printStory(p, indent+"  ")
	}
}

// experimentStory describes an experiment, using the text from the fault catalog.
func experimentStory(name string, x *v1alpha1.ChaosExperimentSpec) (story, error) {
	s := story{Name: name}
	kind, params := faults.Of(&x.Fault)
	chosen := map[string]string{}
	if peers := faults.Peers(&x.Fault); peers != "" {
		chosen["peers"] = "resolved at start (" + peers + ")"
	}
	whose := "the policy chosen at run time"
	if x.Target.Policy != "" {
		whose = "policy " + x.Target.Policy
	}
	targets := report.Whom(&x.Target) + " of " + whose
	e, err := chaos.Explain(chaos.Spec{UID: "explained", Kind: kind, Instance: "each target", Params: params, Duration: x.Duration.Duration}, chosen)
	if err != nil {
		return s, fmt.Errorf("%s: %w", name, err)
	}
	waits, err := x.StartingDeadline.Or(faults.StartWithin)
	if err != nil {
		return s, fmt.Errorf("%s: startingDeadline: %w", name, err)
	}
	waits = max(waits, faults.StartWithin)
	s.AtMost.Duration = waits + x.Duration.Duration + faults.StartAllowance
	if x.Scenario != nil {
		s.say("Hypothesis: %s", x.Scenario.Proves)
	}
	switch {
	case x.DryRun:
		s.say("Dry run: the experiment is checked and planned, but no fault is injected")
	case x.Suspend:
		s.AtMost.Duration = 0
		s.say("Suspended: waits indefinitely until spec.suspend is unset")
		s.say("Start deadline: %v after it is resumed", waits)
	default:
		s.say("Start deadline: %v", waits)
	}
	if x.Canary != nil && !x.DryRun {
		s.explainCanary(x.Canary)
		if !x.Suspend {
			s.AtMost.Duration += faults.CanaryTime(x.Canary)
		}
	}
	s.say("Fault: %s", kind)
	effect, parameters, _ := strings.Cut(e.Does, " Parameters: ")
	s.say("Effect: %s", effect)
	if parameters != "" {
		s.say("Parameters: %s", strings.TrimSuffix(parameters, "."))
	}
	s.say("Targets: %s", targets)
	k, _ := chaos.Find(kind)
	if prerequisite := k.Prerequisite(); prerequisite != "" {
		s.say("Unavailable by default: requires %s", prerequisite)
	}
	if k.WholeNode() || k.Family == chaos.Custom {
		s.say("Scope: %s", e.Whom) // these faults affect more than their targets
	}
	ends := e.Ends
	if k.Lasts() {
		s.say("Duration: %v", x.Duration.Duration)
		if first, rest, _ := strings.Cut(ends, ". "); strings.HasPrefix(first, "The fault lasts ") {
			ends = rest
		}
	}
	s.say("Ends: %s", ends)
	if !k.Lasts() {
		s.say("Timeout: %v", x.Duration.Duration)
		return s, nil // such a fault cannot be stopped early
	}
	for i := range x.Guards {
		s.say("%s", breach(&x.Guards[i]))
	}
	for i := range x.Metrics {
		m := &x.Metrics[i]
		s.say("Guard: stop if Prometheus metric %q is %s for %s", m.Name, cmp.Or(prefixed("below ", m.Min), prefixed("above ", m.Max)), patience(m.For))
	}
	if x.OnControlLoss == v1alpha1.ContinueUntilDeadline {
		s.say("Controller unreachable: the fault continues until its deadline")
	} else {
		s.say("Controller unreachable: the agent stops the fault after %v", faults.Lease)
	}
	after := map[v1alpha1.OnRestart]string{v1alpha1.Resume: "injected again for the remaining time"}
	s.say("After an agent restart: %s", cmp.Or(after[x.OnAgentRestart], "stopped, not injected again"))
	s.say("If it ends with its container: %s", cmp.Or(after[x.OnContainerRestart], "not injected again"))
	return s, nil
}

func prefixed(prefix, text string) string {
	if text == "" {
		return ""
	}
	return prefix + text
}

// patience returns how long a guard tolerates a violation.
func patience(d *v1alpha1.Duration) string {
	if d == nil {
		return "10s"
	}
	return string(*d)
}

// breach describes the condition under which a guard stops the fault.
func breach(g *v1alpha1.Guard) string {
	who := "another instance in the same database cluster"
	if g.Of == v1alpha1.GuardTargets {
		who = "a target"
	}
	than := func(limit string) string {
		if share, relative := strings.CutSuffix(limit, "%"); relative {
			return share + "% of baseline"
		}
		return limit
	}
	var does string
	switch {
	case g.MaxP99 != "":
		does = "p99 exceeds " + than(g.MaxP99)
	case g.MaxErrors != "":
		does = "the error rate exceeds " + g.MaxErrors
	case g.MinRate != nil:
		does = "statements per second fall below " + than(g.MinRate.String())
	case g.MaxReplicationDelay != nil:
		does = "replication lag exceeds " + string(*g.MaxReplicationDelay)
	case g.MaxThrottled != "":
		does = "CPU throttling exceeds " + g.MaxThrottled + " of demand"
	case g.MaxMemoryStall != "":
		does = "memory stalls exceed " + g.MaxMemoryStall + " of the time"
	case g.MaxRoundTrip != nil:
		does = "the client round-trip time exceeds " + string(*g.MaxRoundTrip)
	case g.MaxRetransmissions != nil:
		does = fmt.Sprintf("retransmissions exceed %d per second", *g.MaxRetransmissions)
	case g.MaxResets != nil:
		does = fmt.Sprintf("resets exceed %d per second", *g.MaxResets)
	case g.MaxFailedConnects != nil:
		does = fmt.Sprintf("failed connects exceed %d per second", *g.MaxFailedConnects)
	}
	return fmt.Sprintf("Guard: stop if %s for %s on %s", does, patience(g.For), who)
}

// templateStory describes a template as it would run with these flags. A required parameter that is not
// set gets its example value.
func templateStory(t *v1alpha1.ChaosTemplate, f runFlags) (story, error) {
	x, err := f.of(t, func(chaos.Param) bool { return false })
	if err != nil {
		return story{}, err
	}
	s, err := experimentStory("ChaosTemplate "+t.Name, &x)
	missing := slices.DeleteFunc(slices.Clone(t.Spec.Ask), func(name string) bool {
		return slices.ContainsFunc(f.set, func(set string) bool { return strings.HasPrefix(set, name+"=") })
	})
	if len(missing) > 0 {
		s.say("Required parameters: %s (example values are shown)", strings.Join(missing, ", "))
	}
	return s, err
}

// scheduleStory describes when a schedule runs, and the experiment or workflow that it starts.
func (c *command) scheduleStory(ctx context.Context, d *v1alpha1.ChaosSchedule, templates []*v1alpha1.ChaosTemplate) (story, error) {
	s := story{Name: "ChaosSchedule " + d.Name}
	late, err := d.Spec.StartingDeadline.Or(faults.LateStart)
	if err != nil {
		return s, fmt.Errorf("startingDeadline: %w", err)
	}
	what := "experiment"
	if d.Spec.Workflow != nil {
		what = "workflow"
	}
	s.say("Schedule: one %s %s, until the schedule is suspended or deleted", what, dueAt(d.Spec.Schedule))
	s.say("Time zone: %s", cmp.Or(d.Spec.TimeZone, "UTC"))
	if d.Spec.Suspend {
		s.say("Suspended: no run starts until spec.suspend is unset")
	}
	meanwhile := "waits for the previous run to finish"
	if d.Spec.Concurrency == v1alpha1.ConcurrencyReplace {
		meanwhile = "aborts the previous run first"
	}
	s.say("Concurrency: a new run %s", meanwhile)
	s.say("Start deadline: %v after the scheduled time", late)
	var open []string
	for _, w := range d.Spec.Windows {
		days := "every day"
		if len(w.Days) > 0 {
			days = strings.Trim(fmt.Sprint(w.Days), "[]")
		}
		open = append(open, fmt.Sprintf("from %s to %s (%s)", w.From, w.To, days))
	}
	if len(open) > 0 {
		s.say("Windows: %s; a run starts only if it can finish within the window", strings.Join(open, " or "))
	}
	for _, b := range d.Spec.Blackouts {
		s.say("Blackout: %s to %s%s", b.From.UTC().Format(time.RFC3339), b.To.UTC().Format(time.RFC3339), prefixed(", ", b.Reason))
	}
	var x story
	switch {
	case d.Spec.Workflow != nil:
		x, err = c.workflowStory(ctx, "each workflow", &v1alpha1.ChaosWorkflow{ObjectMeta: metav1.ObjectMeta{Namespace: d.Namespace}, Spec: *d.Spec.Workflow}, templates)
	case d.Spec.Experiment != nil:
		x, err = experimentStory("each experiment", d.Spec.Experiment)
	default:
		err = errors.New("the schedule specifies neither an experiment nor a workflow")
	}
	s.Parts = []story{x}
	return s, err
}

// dueAt describes common cron schedules in plain English.
func dueAt(schedule string) string {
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
