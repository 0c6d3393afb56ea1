package kube

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// measured holds the metrics that the node's agent reports for an instance.
type measured struct {
	// CPUs and MemoryNodes are the instance's cpuset, in the kernel's list format.
	CPUs        string `json:"cpus,omitempty"`
	MemoryNodes string `json:"memoryNodes,omitempty"`
	// CPULimit (in cores) and MemoryLimit are the cgroup limits. They are nil if there is no limit.
	CPULimit    *float64 `json:"cpuLimit,omitempty"`
	MemoryLimit *float64 `json:"memoryLimitBytes,omitempty"`
	MemoryInUse *float64 `json:"memoryInUseBytes,omitempty"`
	// Local is the fraction of the instance's memory that is on its assigned NUMA nodes.
	Local *float64 `json:"localShare,omitempty"`
	// Faults lists all active faults, including those that no experiment started.
	Faults []faultInForce `json:"faults"`
}

type faultInForce struct {
	Kind string `json:"kind"`
	// Until is the deadline in Unix seconds.
	Until float64 `json:"until"`
}

func (c *command) describeCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "describe TYPE NAME...",
		Short: "Show details of an instance, policy, experiment or other resource",
		Long: "describe shows the spec, status and events of a resource. Instances are named by their pod. For an\n" +
			"instance, describe also shows measurements from the node's agent, if you have permission to read\n" +
			"them.\n\n" +
			typesHelp(),
		Example: "  " + c.name + " describe instance orders-1\n  " + c.name + " describe experiment slow-replica",
		Args: func(cmd *cobra.Command, args []string) error {
			if err := typeAndNames(cmd, args); err != nil {
				return err
			}
			if _, names, _ := asked(args); len(names) == 0 {
				return errors.New("describe: specify a name, or use get to list resources")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			n, names, err := asked(args)
			if err != nil {
				return err
			}
			s, err := c.open()
			if err != nil {
				return err
			}
			if n.list == nil {
				return c.describeInstances(cmd.Context(), s, names)
			}
			all, err := c.named(cmd.Context(), s, n, names)
			if len(all) == 0 {
				return err
			}
			if c.document != nil {
				return errors.Join(c.showObjects(s, n, all, len(names) == 1), err)
			}
			for i, o := range all {
				if i > 0 {
					fmt.Fprintln(c.out)
				}
				err = errors.Join(err, c.describe(cmd.Context(), s, n, o))
			}
			return err
		},
	}
}

// describe prints the table row, spec, status and events of a resource.
func (c *command) describe(ctx context.Context, s *session, n noun, o client.Object) error {
	wide := *c
	wide.format = "wide"
	if err := wide.printObjects(n, []client.Object{o}); err != nil {
		return err
	}
	if t, ok := o.(*v1alpha1.ChaosTemplate); ok {
		return c.printTemplate(t)
	}
	m, err := withoutStatus(o)
	if err != nil {
		return err
	}
	spec, err := yaml.Marshal(m.Object["spec"])
	if err != nil {
		return fmt.Errorf("print: %w", err)
	}
	fmt.Fprintf(c.out, "\nSpec:\n  %s\n\nStatus:\n", strings.ReplaceAll(strings.TrimSpace(string(spec)), "\n", "\n  "))
	r := &reporter{out: c.out, told: map[string]string{}, reference: "see MESSAGE above"}
	if i := slices.Index(n.head, "MESSAGE"); i >= 0 {
		r.elsewhere = fmt.Sprint(n.row(c, o)[i])
	}
	c.say(r, o)
	return c.printEvents(ctx, s, r, o)
}

// say prints the status of a resource, with one line per target, step or condition.
func (c *command) say(r *reporter, o client.Object) {
	switch x := o.(type) {
	case *v1alpha1.ChaosExperiment:
		r.experiment(x)
		if experimentOver(x) {
			r.summary(x)
			printCanary(c.out, canaryOf(x))
		}
	case *v1alpha1.InstanceResize:
		r.resize(x)
	case *v1alpha1.ChaosWorkflow:
		if x.Status.Phase != "" {
			r.workflow(x)
		}
	case *v1alpha1.DatabasePolicy:
		for _, in := range x.Status.Instances {
			ready := map[bool]string{true: "ready", false: "not ready"}[in.Ready]
			r.tell("instance "+in.Pod, strings.TrimSuffix(fmt.Sprintf("%s on %s %s: %s", in.Pod, in.Node, ready, in.Message), ": "))
		}
		r.conditions(x.Status.Conditions)
	case *v1alpha1.NodePool:
		for i, m := range x.Status.Moves {
			says := fmt.Sprintf("%s on %s %s from NUMA node %d to %d: %s", m.Instance, m.Node, strings.ToLower(string(m.State)), m.From, m.To, cmp.Or(m.Message, felt(&m)))
			r.tell(fmt.Sprint("move ", i), strings.TrimSuffix(says, ": "))
		}
		r.conditions(x.Status.Conditions)
	default:
		r.conditions(conditionsOf(o))
	}
	if len(r.told) == 0 {
		fmt.Fprintf(c.out, "no controller has processed this resource yet; run `%s status` to check the controller\n", c.name)
	}
}

// felt formats the p99 latency before, during and after a NUMA move. It returns "" if none was measured.
func felt(m *v1alpha1.PoolMove) string {
	var parts []string
	for _, p := range []struct {
		took v1alpha1.Duration
		when string
	}{{m.P99Before, "before"}, {m.P99During, "during"}, {m.P99After, "after"}} {
		if p.took != "" {
			parts = append(parts, string(p.took)+" "+p.when)
		}
	}
	if len(parts) == 0 {
		return ""
	}
	return "p99 " + strings.Join(parts, ", ")
}

// printEvents prints the events of a resource, oldest first. If it cannot read them, it prints a
// warning.
func (c *command) printEvents(ctx context.Context, s *session, r *reporter, o client.Object) error {
	ctx, cancel := c.within(ctx)
	defer cancel()
	var list corev1.EventList
	// The events of cluster-scoped resources are in the default namespace.
	in := client.InNamespace(cmp.Or(o.GetNamespace(), "default"))
	if err := s.List(ctx, &list, in, client.MatchingFields{"involvedObject.uid": string(o.GetUID())}); err != nil {
		fmt.Fprintf(c.errOut, "cannot show events: %v\n", c.unread("list events", string(in), err))
		return nil
	}
	if len(list.Items) == 0 {
		return nil
	}
	at := func(e corev1.Event) time.Time {
		if e.LastTimestamp.IsZero() {
			return e.EventTime.Time
		}
		return e.LastTimestamp.Time
	}
	slices.SortFunc(list.Items, func(a, b corev1.Event) int { return at(a).Compare(at(b)) })
	fmt.Fprintln(c.out)
	t := table(c.out, "AGE", "EVENT", "REASON", "MESSAGE")
	for _, e := range list.Items {
		if e.Message != "" && r.shownElsewhere(e.Message) {
			e.Message = r.reference
		}
		row(t, c.age(at(e)), e.Type, e.Reason, e.Message)
	}
	if err := t.Flush(); err != nil {
		return fmt.Errorf("print: %w", err)
	}
	return nil
}

func (c *command) describeInstances(ctx context.Context, s *session, names []string) error {
	all, policies, err := c.instances(ctx, s, labels.Everything(), true)
	if err != nil {
		return err
	}
	all, err = c.pick(s, c.withUndeclared(ctx, s, all, policies, labels.Everything(), names), names)
	if len(all) == 0 {
		return err
	}
	for _, in := range all {
		var silent error
		if in.Agent, silent = c.measure(ctx, s, in); silent != nil {
			fmt.Fprintf(c.errOut, "cannot show agent measurements for %s: %v\n", in.Pod, silent)
		}
	}
	var v any = instanceList{Items: all}
	if len(names) == 1 {
		v = all[0]
	}
	return errors.Join(c.show(v, func() error {
		for i, in := range all {
			if i > 0 {
				fmt.Fprintln(c.out)
			}
			c.describeInstance(in)
		}
		return nil
	}), err)
}

// measure reads the metrics of an instance from the agent on its node.
func (c *command) measure(ctx context.Context, s *session, in *instance) (*measured, error) {
	ctx, cancel := c.within(ctx)
	defer cancel()
	agent, err := c.agentOf(ctx, s, in.Node)
	if err != nil {
		return nil, err
	}
	f, err := c.metrics(ctx, s, agent)
	if err != nil {
		return nil, err
	}
	if len(f.about("mooring_instance_info", in)) == 0 {
		return nil, failed("agent %s has not discovered this instance", agent.Name)
	}
	m := &measured{
		CPULimit: f.gauge("mooring_instance_cpu_limit_cores", in), MemoryLimit: f.gauge("mooring_instance_memory_limit_bytes", in),
		MemoryInUse: f.gauge("mooring_instance_memory_in_use_bytes", in), Local: f.gauge("mooring_instance_numa_local_ratio", in), Faults: []faultInForce{},
	}
	for _, x := range f.about("mooring_instance_cpuset_info", in) {
		m.CPUs, m.MemoryNodes = label(x, "cpus"), label(x, "mems")
	}
	until := map[string]float64{}
	for _, x := range f.about("mooring_fault_deadline_timestamp_seconds", in) {
		until[label(x, "kind")] = x.GetGauge().GetValue()
	}
	for _, x := range f.about("mooring_fault_active", in) {
		if kind := label(x, "kind"); x.GetGauge().GetValue() > 0 {
			m.Faults = append(m.Faults, faultInForce{Kind: kind, Until: until[kind]})
		}
	}
	return m, nil
}

// about returns the series of a metric family that belong to one instance.
func (f families) about(family string, in *instance) []*dto.Metric {
	var some []*dto.Metric
	for _, m := range f[family].GetMetric() {
		if label(m, "namespace") == in.Namespace && label(m, "pod") == in.Pod && (in.Container == "" || label(m, "container") == in.Container) {
			some = append(some, m)
		}
	}
	return some
}

// gauge returns the value of a gauge for one instance, or nil if the agent does not report it.
func (f families) gauge(family string, in *instance) *float64 {
	for _, m := range f.about(family, in) {
		return new(m.GetGauge().GetValue())
	}
	return nil
}

func (c *command) describeInstance(in *instance) {
	line := func(about, format string, args ...any) {
		fmt.Fprintf(c.out, "%-11s%s\n", about, oneLine(fmt.Sprintf(format, args...)))
	}
	dash := func(s string) string { return cmp.Or(s, "-") }
	line("instance", "%s in namespace %s, container %s", in.Pod, in.Namespace, dash(in.Container))
	line("policy", "%s (%s)", cmp.Or(in.Policy, "none"), in.Engine)
	line("cluster", "%s, role %s", dash(in.Cluster), cmp.Or(in.Role, "unknown"))
	line("ready", "%s", strings.TrimSuffix(in.state()+", "+in.Message, ", "))
	line("placement", "node %s, NUMA node %s", dash(in.Node), in.numa())
	line("limits", "CPU %s, memory %s", dash(quantity(in.CPU)), dash(memoryQuantity(in.Memory)))
	for _, x := range in.Operations {
		line("operation", "%s (%s): %s%s", x.Does, x.Object, strings.ToLower(x.State), c.left(x.Until))
	}
	m := in.Agent
	if m == nil {
		return
	}
	place := fmt.Sprintf("CPUs %s, memory of NUMA nodes %s", dash(m.CPUs), dash(m.MemoryNodes))
	if m.Local != nil {
		place += fmt.Sprintf(" (%.0f%% of memory is local)", 100**m.Local)
	}
	line("kernel", "%s", place)
	line("", "CPU limit %s, memory limit %s, in use %s", cores(m.CPULimit), bytesOf(m.MemoryLimit), bytesOf(m.MemoryInUse))
	for _, x := range m.Faults {
		line("fault", "%s is active until %s", x.Kind, time.Unix(int64(x.Until), 0).Local().Format(time.TimeOnly))
	}
}

func cores(v *float64) string {
	if v == nil {
		return "none"
	}
	return resource.NewMilliQuantity(int64(*v*1000+0.5), resource.DecimalSI).String()
}

// bytesOf formats a size that may be absent.
func bytesOf(v *float64) string {
	if v == nil {
		return "none"
	}
	return screen.Size(int64(*v))
}
