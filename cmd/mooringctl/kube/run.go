package kube

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// runFlags holds the flags of `chaos run`.
type runFlags struct {
	file, name, template, policy, role, cluster, fault, count string
	onContainerRestart                                        string
	site                                                      siteFlags
	pods, set, guards                                         []string
	duration, timeout                                         time.Duration
	watch, dry, resume, keepGoing                             bool

	canary canaryFlags
}

func (c *command) chaosRunCommand() *cobra.Command {
	var f runFlags
	cmd := &cobra.Command{
		Use:   "run FILE | --policy POLICY (--template NAME | --fault FAULT --duration D) [--set NAME=VALUE]...",
		Short: "Run an experiment",
		Long: "run creates a ChaosExperiment from a file, a template or flags.\n\n" +
			"With --watch, it prints progress and then the verdict and location of the report, which takes\n" +
			"another 90s. The exit status is then 0 only if the fault was fully rolled back and the databases\n" +
			"recovered, as far as that was measured. To wait for the experiment but not for the report, use\n" +
			"`" + c.name + " wait`.\n\n" +
			"Flags override the template. To list the templates, run `" + c.name + " chaos templates`.\n\n" +
			canaryHelp + faultsHelp(),
		Example: "  " + c.name + " chaos run --policy orders --role replica --fault net-delay --set delay=300ms --duration 20s --watch\n" +
			"  " + c.name + " chaos run --policy orders --template replica-behind --set delay=5s --watch\n" +
			"  " + c.name + " chaos run experiment.yaml --watch",
		Args: fileOf(&f.file),
		RunE: func(cmd *cobra.Command, _ []string) error { return c.chaosRun(cmd.Context(), cmd.Flags(), f) },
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
	fs.StringVar(&f.template, "template", "", "ChaosTemplate that defines the fault")
	fs.StringArrayVar(&f.set, "set", nil, "fault parameter as NAME=VALUE; can be repeated")
	fs.DurationVar(&f.duration, "duration", 0, "how long the fault lasts, such as 20s (default: from the template)")
	fs.StringArrayVar(&f.guards, "guard", nil, guardHelp+"; use none to remove the template's guards")
	fs.BoolVar(&f.resume, "resume", false, "inject the fault again for the remaining time after an agent restart")
	fs.StringVar(&f.onContainerRestart, "on-container-restart", "", "action for a fault that ends with its container: end, or resume to inject it into the new container\n"+
		"for the remaining time (default: from the template, otherwise end)")
	fs.BoolVar(&f.keepGoing, "continue", false, "keep the fault active until its deadline if the controller is unreachable")
	fs.BoolVar(&f.dry, "dry-run", false, "check and plan the experiment without injecting the fault")
	fs.BoolVarP(&f.watch, "watch", "w", false, "print progress until the report is ready")
	fs.DurationVar(&f.timeout, "timeout", 0, "with --watch, how long to wait for the experiment to finish (default: no limit)")
	f.canary.register(fs)
	return cmd
}

func (c *command) chaosRun(ctx context.Context, fs *pflag.FlagSet, f runFlags) error {
	x, err := f.experiment(fs)
	if err != nil {
		return err
	}
	s, err := c.open()
	if err != nil {
		return err
	}
	if err := c.place(s, x); err != nil {
		return err
	}
	if f.template != "" {
		if x.Spec, err = c.fromTemplate(ctx, s, f); err != nil {
			return err
		}
	}
	if err := c.create(ctx, s, "chaosexperiments", x); err != nil {
		return err
	}
	fmt.Fprintf(c.out, "experiment %s/%s created\n", x.Namespace, x.Name)
	if x.Spec.Scenario != nil && !x.Spec.DryRun {
		c.printGuidance(&x.Spec.Scenario.Guidance)
	}
	// From here on, the command only reads.
	c.writing = false
	if !f.watch && !x.Spec.DryRun && c.format != formatJUnit {
		if x.Spec.Canary != nil {
			fmt.Fprintf(c.out, "run `%s wait experiment %s -n %s` for the canary's result\n", c.name, x.Name, x.Namespace)
		}
		return c.hand(s, x)
	}
	if f.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, f.timeout)
		defer cancel()
	}
	err = c.followExperiment(ctx, s, x)
	if experimentOver(x) && x.Status.EndedAt != nil {
		if found := c.followReport(ctx, s, x); err == nil {
			err = found
		}
	}
	return errors.Join(c.hand(s, x), err)
}

// experiment builds the ChaosExperiment from the file or the flags.
func (f runFlags) experiment(fs *pflag.FlagSet) (*v1alpha1.ChaosExperiment, error) {
	x := &v1alpha1.ChaosExperiment{}
	if f.file != "" {
		if err := onlyWith(fs, "file", "dry-run", "watch", "timeout"); err != nil {
			return nil, err
		}
		x, err := readFile[*v1alpha1.ChaosExperiment](f.file, "ChaosExperiment")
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
		if x.Spec.Fault, err = faultOf(f.fault, f.set); err != nil {
			return nil, err
		}
	}
	return x, f.apply(&x.Spec)
}

// apply copies the flags to x, except for the fault and its parameters.
func (f runFlags) apply(x *v1alpha1.ChaosExperimentSpec) error {
	x.Target.Policy, x.Target.Cluster, x.Target.Pods, x.DryRun = f.policy, f.cluster, f.pods, f.dry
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
		g, err := guardOf(text)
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
	if f.keepGoing {
		x.OnControlLoss = v1alpha1.ContinueUntilDeadline
	}
	return f.canary.apply(x, f.template != "" && x.Scenario == nil)
}

// place defaults the namespace of o. It fails if the object's namespace conflicts with -n.
func (c *command) place(s *session, o client.Object) error {
	if in := o.GetNamespace(); in != "" && c.namespace != "" && in != c.namespace {
		return wrong("the file specifies namespace %q but --namespace is %q: remove one of them", in, c.namespace)
	}
	if o.GetNamespace() == "" {
		o.SetNamespace(s.namespace)
	}
	return nil
}

// create creates an object of a resource, such as "chaosexperiments", and marks the command as writing.
func (c *command) create(ctx context.Context, s *session, resource string, o client.Object) error {
	c.writing = true
	ctx, cancel := c.within(ctx)
	defer cancel()
	return c.explain("create "+resource, s.Create(ctx, o, strict()))
}

// onlyWith rejects flags that cannot be combined with a file. Global flags and those in allowed are
// accepted.
func onlyWith(fs *pflag.FlagSet, allowed ...string) error {
	var extra []string
	fs.Visit(func(f *pflag.Flag) {
		for _, a := range append(allowed, "kubeconfig", "context", "namespace", "system-namespace", "request-timeout", "output") {
			if f.Name == a {
				return
			}
		}
		extra = append(extra, "--"+f.Name)
	})
	if len(extra) > 0 {
		return fmt.Errorf("a file cannot be combined with %s", strings.Join(extra, ", "))
	}
	return nil
}

// fileOf accepts one optional argument as an alternative to -f, and stores it in file.
func fileOf(file *string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) > 1:
			return fmt.Errorf("%s: unexpected argument %q", cmd.Name(), args[1])
		case len(args) == 1 && *file != "":
			return fmt.Errorf("%s: two files specified, %q and %q: specify only one", cmd.Name(), args[0], *file)
		case len(args) == 1:
			*file = args[0]
		}
		return nil
	}
}
