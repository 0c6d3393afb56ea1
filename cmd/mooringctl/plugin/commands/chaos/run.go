package chaos

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/reports"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/specflags"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/templates"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// runOptions holds the flags of `chaos run`.
type runOptions struct {
	file, name, template, policy, role, cluster, fault, count string
	onContainerRestart                                        string
	site                                                      siteFlags
	pods, set, guards                                         []string
	duration, timeout                                         time.Duration
	watch, dry, resume, keepGoing                             bool

	canary canaryFlags

	allowWiderOutage bool
	acceptRisks      specflags.Risks
	startAt          string
}

func newRunCommand(c *plugin.Client) *cobra.Command {
	var f runOptions
	cmd := &cobra.Command{
		Use:   "run FILE | --policy POLICY (--template NAME | --fault FAULT --duration D) [--set NAME=VALUE]...",
		Short: "Run an experiment",
		Long: "run creates a ChaosExperiment from a file, a template or flags.\n\n" +
			"With --watch, it prints progress and then the verdict and location of the report, which takes\n" +
			"another 90s. The exit status is then 0 only if the fault was fully rolled back and the databases\n" +
			"recovered, as far as that was measured. To wait for the experiment but not for the report, use\n" +
			"`" + c.Name + " wait`.\n\n" +
			"Flags override the template. To list the templates, run `" + c.Name + " chaos templates`.\n\n" +
			canaryHelp + specflags.FaultsHelp(),
		Example: "  " + c.Name + " chaos run --policy orders --role replica --fault net-delay --set delay=300ms --duration 20s --watch\n" +
			"  " + c.Name + " chaos run --policy orders --template replica-behind --set delay=5s --watch\n" +
			"  " + c.Name + " chaos run experiment.yaml --watch",
		Args: plugin.FileArg(&f.file),
		RunE: func(cmd *cobra.Command, _ []string) error { return run(cmd.Context(), c, cmd.Flags(), f) },
	}
	fs := cmd.Flags()
	fs.StringVarP(&f.file, "file", "f", "", "file with a ChaosExperiment, or - for standard input")
	fs.StringVar(&f.name, "name", "", "name of the experiment (default: generated)")
	fs.StringVar(&f.policy, "policy", "", "DatabasePolicy whose instances are targeted")
	fs.StringVar(&f.role, "role", "", "only instances with this role: primary or replica")
	fs.StringVar(&f.cluster, "cluster", "", "only instances of this database cluster")
	fs.StringSliceVar(&f.pods, "pods", nil, "only these pods")
	f.site.register(fs)
	fs.StringVar(&f.count, "count", "", "number or percentage of matching instances to target (default: 1)")
	fs.StringVar(&f.fault, "fault", "", "kind of fault to inject")
	fs.StringVar(&f.template, "template", "", "ChaosTemplate or built-in template that defines the fault")
	fs.StringArrayVar(&f.set, "set", nil, "fault parameter as NAME=VALUE; can be repeated")
	fs.DurationVar(&f.duration, "duration", 0, "how long the fault lasts, such as 20s (default: from the template)")
	fs.StringArrayVar(&f.guards, "guard", nil, specflags.GuardHelp+"; use none to remove the template's guards")
	fs.BoolVar(&f.resume, "resume", false, "inject the fault again for the remaining time after an agent restart")
	fs.StringVar(&f.onContainerRestart, "on-container-restart", "",
		"action for a fault that ends with its container: end, or resume to inject it into the new container\n"+
			"for the remaining time (default: from the template, otherwise end)")
	fs.StringVar(&f.startAt, "start-at", "", "time at which the experiment starts, such as 2027-03-06T22:00:00+01:00 (default: now)")
	fs.BoolVar(&f.allowWiderOutage, "allow-wider-outage", false,
		"keep the fault active when other members of the database cluster or their nodes fail")
	fs.Var(&f.acceptRisks, "accept-risk", "run despite these risks: unconfirmed-copy (a failover can lose data), blocked-commits\n"+
		"(the primary can stop accepting writes), maintenance (a rollout, drain or backup) or\n"+
		"liveness-restart (a probe restarts a server whose data may not survive)")
	fs.BoolVar(&f.keepGoing, "continue", false, "keep the fault active until its deadline if the controller is unreachable")
	fs.BoolVar(&f.dry, "dry-run", false, "check and plan the experiment without injecting the fault, then delete it")
	fs.BoolVarP(&f.watch, "watch", "w", false, "print progress until the report is ready")
	fs.DurationVar(&f.timeout, "timeout", 0, "with --watch, how long to wait for the experiment to finish (default: no limit)")
	f.canary.register(fs)
	cmd.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		if help := specflags.FaultHelp(f.fault); help != "" {
			cmd.Print(help)
		} else {
			cmd.Parent().HelpFunc()(cmd, args)
		}
	})
	return cmd
}

func run(ctx context.Context, c *plugin.Client, fs *pflag.FlagSet, f runOptions) error {
	x, err := f.experiment(fs)
	if err != nil {
		return err
	}

	s, err := c.Open()
	if err != nil {
		return err
	}
	if err := c.SetNamespace(s, x); err != nil {
		return err
	}
	if f.template != "" {
		x.Spec, err = fromTemplate(ctx, c, s, f)
		if err != nil {
			return err
		}
	}
	return c.Submit(ctx, s, "chaosexperiments", x, x.Spec.DryRun, func() error { return f.await(ctx, c, s, x) })
}

// await prints a new experiment and, if the flags request it, waits for its result.
func (f runOptions) await(ctx context.Context, c *plugin.Client, s *plugin.Session, x *v1alpha1.ChaosExperiment) error {
	fmt.Fprintf(c.Out, "experiment %s/%s created\n", x.Namespace, x.Name)
	if x.Spec.Scenario != nil && !x.Spec.DryRun {
		templates.PrintGuidance(c, &x.Spec.Scenario.Guidance)
	}

	// From here on, the command only reads.
	c.Writing = false
	if !f.watch && !x.Spec.DryRun && c.Format != reports.FormatJUnit {
		if x.Spec.Canary != nil {
			fmt.Fprintf(c.Out, "run `%s wait experiment %s -n %s` for the canary's result\n", c.Name, x.Name, x.Namespace)
		}
		return c.PrintObject(s, x)
	}
	if f.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, f.timeout)
		defer cancel()
	}

	err := watchExperiment(ctx, c, s, x)
	if x.Spec.DryRun {
		err = c.DryRunError(ctx, err)
	} else if resources.ExperimentFinished(x) && x.Status.EndedAt != nil {
		if found := awaitReport(ctx, c, s, x); err == nil {
			err = found
		}
	}
	return errors.Join(c.PrintObject(s, x), err)
}

// experiment builds the ChaosExperiment from the file or the flags.
func (f runOptions) experiment(fs *pflag.FlagSet) (*v1alpha1.ChaosExperiment, error) {
	x := &v1alpha1.ChaosExperiment{}
	if f.file != "" {
		if err := plugin.OnlyFlags(fs, "file", "dry-run", "watch", "timeout"); err != nil {
			return nil, err
		}
		x, err := plugin.ReadFile[*v1alpha1.ChaosExperiment](f.file, "ChaosExperiment")
		if err != nil {
			return nil, err
		}
		x.Spec.DryRun = x.Spec.DryRun || f.dry
		return x, nil
	}
	switch {
	case f.policy == "":
		return nil, errors.New("chaos run: specify a FILE, or --policy with either --template or --fault and --duration")
	case f.template != "" && f.fault != "":
		return nil, errors.New("chaos run: --template cannot be combined with --fault")
	case f.template == "" && f.fault == "":
		return nil, errors.New("chaos run: specify --template or --fault, such as --fault net-delay")
	case f.template == "" && !fs.Changed("duration"):
		return nil, errors.New("chaos run: --duration is required, such as --duration 20s")
	case fs.Changed("duration") && f.duration <= 0:
		return nil, fmt.Errorf("chaos run: --duration %v must be greater than zero", f.duration)
	}
	x.Name = f.name
	if f.name == "" {
		x.GenerateName = f.template + f.fault + "-"
	}
	if f.fault != "" {
		var err error

		x.Spec.Fault, err = specflags.ParseFault(f.fault, f.set)
		if err != nil {
			return nil, err
		}
	}
	return x, f.apply(&x.Spec)
}

// apply copies the flags to x, except for the fault and its parameters.
func (f runOptions) apply(x *v1alpha1.ChaosExperimentSpec) error {
	x.Target.Policy = f.policy
	x.Target.Cluster = f.cluster
	x.Target.Pods = f.pods
	x.DryRun = f.dry
	if f.role != "" {
		x.Target.Role = v1alpha1.Role(f.role)
	}
	if f.count != "" {
		n := intstr.Parse(f.count)
		x.Target.Count = &n
	}

	if err := f.applySite(&x.Target); err != nil {
		return err
	}
	if f.duration > 0 {
		x.Duration.Duration = f.duration
	}
	if len(f.guards) > 0 {
		x.Guards = nil
	}

	for _, text := range f.guards {
		if text == "none" && len(f.guards) == 1 {
			break
		}
		g, err := faultspec.ParseGuard(text)
		if err != nil {
			return err
		}
		x.Guards = append(x.Guards, g)
	}

	if f.resume {
		x.OnAgentRestart = v1alpha1.Resume
	}

	switch f.onContainerRestart {
	case "":
	case "end":
		x.OnContainerRestart = v1alpha1.End
	case "resume":
		x.OnContainerRestart = v1alpha1.Resume
	default:
		return fmt.Errorf("invalid --on-container-restart %q: use end or resume", f.onContainerRestart)
	}

	if f.startAt != "" {
		at, err := time.Parse(time.RFC3339, f.startAt)
		if err != nil || at.Before(time.Now()) {
			return fmt.Errorf("invalid --start-at %q: specify a future time with its UTC offset, such as 2027-03-06T22:00:00+01:00",
				f.startAt)
		}
		x.StartAt = &metav1.Time{Time: at}
	}

	x.AllowWiderOutage = x.AllowWiderOutage || f.allowWiderOutage
	x.AcceptRisks = f.acceptRisks.AddTo(x.AcceptRisks)
	if f.keepGoing {
		x.OnControlLoss = v1alpha1.ContinueUntilDeadline
	}
	return f.canary.apply(x, f.template != "" && x.Scenario == nil)
}

// fromTemplate returns the template's experiment with the flags applied.
func fromTemplate(ctx context.Context, c *plugin.Client, s *plugin.Session, f runOptions) (v1alpha1.ChaosExperimentSpec, error) {
	t, err := templates.Get(ctx, c, s, f.template)
	if err != nil {
		return v1alpha1.ChaosExperimentSpec{}, err
	}
	if t.Namespace == "" {
		fmt.Fprintf(c.Out, "using the built-in template %s\n", t.Name)
	}

	x, err := templates.Experiment(t, f.policy, f.set, func(p chaos.Param) bool { return slices.Contains(t.Spec.Ask, p.Name) })
	if err != nil {
		return x, err
	}

	err = f.apply(&x)
	return x, err
}
