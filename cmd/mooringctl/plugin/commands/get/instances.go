package get

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// instance is a database server in a pod.
type instance struct {
	Namespace string          `json:"namespace"`
	Policy    string          `json:"policy"`
	Engine    v1alpha1.Engine `json:"engine"`
	// InstanceStatus comes from the status of the instance's policy.
	v1alpha1.InstanceStatus
	// CPU and Memory are the container's limits. They are nil if there is no limit or the user cannot
	// read pods.
	CPU    *resource.Quantity `json:"cpu,omitempty"`
	Memory *resource.Quantity `json:"memory,omitempty"`
	// Autoscale is the wanted size, if the policy has spec.autoscale or spec.volume.
	Autoscale *v1alpha1.AutoscaleStatus `json:"autoscale,omitempty"`
	// Operations are the experiments and resizes in progress on the instance.
	Operations []operation `json:"operations"`
	// Agent holds the metrics from the node's agent. Only describe sets it.
	Agent *agentMetrics `json:"agent,omitempty"`
}

// InstanceList is the JSON and YAML output for several instances. It resembles a Kubernetes List.
type InstanceList struct {
	Items []*instance `json:"items"`
}

// Names implements -o name.
func (in *instance) Names() []string { return []string{"pod/" + in.Pod} }

// Names implements -o name.
func (l InstanceList) Names() []string {
	names := []string{}
	for _, in := range l.Items {
		names = append(names, in.Names()...)
	}
	return names
}

// operation is an experiment or a resize in progress.
type operation struct {
	Object string            `json:"object"`
	Does   string            `json:"does"`
	State  string            `json:"state"`
	Until  *metav1.MicroTime `json:"until,omitempty"`
}

// NewInstancesCommand returns the instances command.
func NewInstancesCommand(c *plugin.Client) *cobra.Command {
	return &cobra.Command{
		Use:     "instances",
		Aliases: []string{"instance", "in"},
		Short:   "List the database instances, with or without a policy (same as get instances)",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return run(cmd.Context(), c, []string{"instances"}, "") },
	}
}

func getInstances(ctx context.Context, c *plugin.Client, s *plugin.Session, names []string, selector labels.Selector) error {
	all, policies, err := listInstances(ctx, c, s, selector, c.Format != "" && c.Format != "name")
	if err != nil {
		return err
	}

	declared := len(all)
	all = withUndeclared(ctx, c, s, all, policies, selector, names)
	if len(names) > 0 {
		all, err = selectByName(c, s, all, names)
	}
	if len(names) == 1 && len(all) == 1 {
		return errors.Join(c.Print(all[0], func() error { return printInstances(c, all) }), lostNodes(c, all))
	}
	if len(all) == 0 && err != nil {
		return err
	}

	return errors.Join(c.Print(InstanceList{Items: all}, func() error {
		if err := printInstances(c, all); err != nil || len(names) > 0 || !selector.Empty() {
			return err
		}
		if len(all) > declared {
			fmt.Fprintf(c.ErrOut, "to generate the missing policies, run `%s adopt -n NAMESPACE`\n", c.Name)
		} else {
			resources.WarnIfEmpty(c, s, resources.Known("policies"), len(policies))
		}
		warnUnlisted(c, policies)
		return nil
	}), err, lostNodes(c, all))
}

// lostNodes fails the command if a node is missing, as diagnose does, so that a script does not take the list as complete.
func lostNodes(c *plugin.Client, all []*instance) error {
	var errs []error
	seen := map[string]bool{}
	for _, in := range all {
		if in.NodeLost && !seen[in.Node] {
			seen[in.Node] = true
			errs = append(errs, plugin.Failf("the result lacks node %q: run `%s status` to check its agent", in.Node, c.Name))
		}
	}
	return errors.Join(errs...)
}

// selectByName returns the instances in the named pods.
func selectByName(c *plugin.Client, s *plugin.Session, all []*instance, names []string) ([]*instance, error) {
	if c.AllNamespaces {
		return nil, plugin.Invalidf("a name cannot be combined with -A: specify the namespace with -n")
	}

	var some []*instance
	var errs []error
	for _, name := range names {
		i := slices.IndexFunc(all, func(in *instance) bool { return in.Pod == name })
		if i < 0 {
			errs = append(errs, plugin.Failf("no instance found in pod %q%s", name, c.InNamespace(s)))
			continue
		}
		some = append(some, all[i])
	}
	return some, errors.Join(errs...)
}

// listInstances returns the policies in the selected namespaces, and their instances whose pods match the
// selector. If sizes is true, it also reads the limits from the pods.
func listInstances(
	ctx context.Context, c *plugin.Client, s *plugin.Session, selector labels.Selector, sizes bool,
) ([]*instance, []*v1alpha1.DatabasePolicy, error) {
	policies, err := resources.Policies(ctx, c, s)
	if err != nil {
		return nil, nil, err
	}
	doing, lost := operations(ctx, c, s)
	all := []*instance{}
	for _, p := range policies {
		var pods map[string]*corev1.Pod
		if sizes || !selector.Empty() {
			pods, err = podsOf(ctx, c, s, p, selector)
			if err != nil && !selector.Empty() {
				return nil, nil, err
			}

			if err != nil {
				fmt.Fprintf(c.ErrOut, "cannot show limits: %v\n", err)
				sizes = false
			}
		}
		for _, status := range p.Status.Instances {
			pod, listed := pods[status.Pod]
			if !listed && !selector.Empty() {
				continue
			}
			in := &instance{
				Namespace:      p.Namespace,
				Policy:         p.Name,
				Engine:         p.Spec.Engine,
				InstanceStatus: status,
				Operations:     doing[p.Namespace+"/"+status.Pod],
			}
			if in.Operations == nil {
				in.Operations = []operation{}
			}
			in.Message = cmp.Or(in.Message, lost[p.Namespace+"/"+status.Pod])
			in.CPU, in.Memory = limitsOf(pod, status.Container)
			in.Autoscale = autoscaleOf(p, status.Pod)
			all = append(all, in)
		}
	}
	return all, policies, nil
}

// podsOf returns the pods of a policy that match the selector, keyed by name.
func podsOf(
	ctx context.Context, c *plugin.Client, s *plugin.Session, p *v1alpha1.DatabasePolicy, selector labels.Selector,
) (map[string]*corev1.Pod, error) {
	theirs, err := metav1.LabelSelectorAsSelector(&p.Spec.Selector)
	if err != nil {
		return nil, plugin.Failf("policy %s/%s: %w", p.Namespace, p.Name, err)
	}

	more, _ := selector.Requirements()
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	var list corev1.PodList
	if err := s.List(ctx, &list, client.InNamespace(p.Namespace),
		client.MatchingLabelsSelector{Selector: theirs.Add(more...)}); err != nil {
		return nil, c.ReadError("list pods", p.Namespace, err)
	}

	pods := map[string]*corev1.Pod{}
	for i := range list.Items {
		pods[list.Items[i].Name] = &list.Items[i]
	}
	return pods, nil
}

// limitsOf returns the limits of a container from the pod's status, or else from its spec.
func limitsOf(pod *corev1.Pod, container string) (cpu, memory *resource.Quantity) {
	if pod == nil {
		return nil, nil
	}

	var limits corev1.ResourceList
	for _, x := range pod.Spec.Containers {
		if x.Name == container {
			limits = x.Resources.Limits
		}
	}

	for _, x := range pod.Status.ContainerStatuses {
		if x.Name == container && x.Resources != nil {
			limits = x.Resources.Limits
		}
	}
	if q, ok := limits[corev1.ResourceCPU]; ok {
		cpu = &q
	}
	if q, ok := limits[corev1.ResourceMemory]; ok {
		memory = &q
	}
	return cpu, memory
}

// operations returns the operations in progress, and a message for each pod that lost the size set by a
// resize. Both maps are keyed by namespace/pod. A read error causes only a warning.
func operations(ctx context.Context, c *plugin.Client, s *plugin.Session) (doing map[string][]operation, lost map[string]string) {
	doing = map[string][]operation{}
	lost = map[string]string{}
	for _, n := range []resources.Type{resources.Known("experiments"), resources.Known("resizes")} {
		all, err := resources.List(ctx, c, s, n)
		if err != nil {
			fmt.Fprintf(c.ErrOut, "cannot show %s in progress: %v\n", n.Names[0], err)
		}

		for _, o := range all {
			if r, ok := o.(*v1alpha1.InstanceResize); ok {
				addRevertedSizes(r, lost)
			}
			if over, _ := resources.Finished(o); over {
				continue
			}
			for pod, x := range operationsOf(o) {
				x.Object = plugin.NamesOf(o)[0]
				doing[o.GetNamespace()+"/"+pod] = append(doing[o.GetNamespace()+"/"+pod], x)
			}
		}
	}
	return doing, lost
}

// addRevertedSizes adds a message for each pod that was recreated after the resize and has its template's size
// again.
func addRevertedSizes(r *v1alpha1.InstanceResize, lost map[string]string) {
	for i := range r.Status.Targets {
		if t := &r.Status.Targets[i]; t.TemplateSize != nil {
			if lost[r.Namespace+"/"+t.Pod] != "" { // CPU and memory can come from different resizes
				lost[r.Namespace+"/"+t.Pod] += "; "
			}
			lost[r.Namespace+"/"+t.Pod] += fmt.Sprintf("reverted to its pod template's size,%s; %s requested%s", sizeText(t.TemplateSize),
				plugin.NamesOf(r)[0], sizeText(&r.Spec.Resources))
			if t.OwnerPatch != "" {
				lost[r.Namespace+"/"+t.Pod] += "; to make it permanent, run: " + t.OwnerPatch
			}
		}
	}
}

// sizeText formats CPU and memory, each with a leading space.
func sizeText(x *v1alpha1.ResizeResources) (text string) {
	if x.CPU != nil {
		text += " CPU " + x.CPU.String()
	}
	if x.Memory != nil {
		text += " memory " + screen.MemoryQuantity(x.Memory)
	}
	return text
}

// operationsOf returns the unfinished operations of an experiment or resize, keyed by pod name.
func operationsOf(o client.Object) map[string]operation {
	all := map[string]operation{}
	switch x := o.(type) {
	case *v1alpha1.ChaosExperiment:
		for _, t := range x.Status.Targets {
			if t.State == v1alpha1.ChaosEnded {
				continue
			}
			all[t.Pod] = operation{Does: x.Status.Fault, State: string(t.State), Until: cmp.Or(t.Deadline, x.Status.Deadline)}
		}
	case *v1alpha1.InstanceResize:
		size := "resize to" + sizeText(&x.Spec.Resources)
		if x.Spec.NUMA != nil {
			size = query.DescribePin(x.Spec.NUMA)
		}
		for _, t := range x.Status.Targets {
			if t.FinishedAt == nil {
				all[t.Pod] = operation{Does: size, State: string(t.State)}
			}
		}
	}
	return all
}

func printInstances(c *plugin.Client, all []*instance) error {
	head := []string{
		"NAMESPACE", "POD", "NODE", "ROLE", "CLUSTER", "ENGINE", "NUMA", "READY", "IN PROGRESS", "MESSAGE", "CPU", "MEMORY", "POLICY",
	}
	if c.Format != "wide" {
		head = head[:len(head)-3]
	}

	// The column is omitted until an instance has a verdict.
	healthAt := slices.Index(head, "READY") + 1
	hasHealth := slices.ContainsFunc(all, func(in *instance) bool { return in.Health != "" })
	if hasHealth {
		head = slices.Insert(head, healthAt, "HEALTH")
	}

	t := screen.Table(c.Out, head...)
	for _, in := range all {
		var doing []string
		for _, x := range in.Operations {
			doing = append(doing, x.Does)
		}

		message := strings.Trim(in.Finding+"; "+in.Message, "; ")
		cells := []any{
			in.Namespace, in.Pod, in.Node, in.Role, in.Cluster, in.Engine, in.numa(), in.state(), strings.Join(doing, ", "), message,
			screen.Quantity(in.CPU), screen.MemoryQuantity(in.Memory), in.Policy,
		}
		if hasHealth {
			cells = slices.Insert(cells, healthAt, any(in.Health))
		}
		screen.Row(t, cells[:len(head)]...)
	}

	if err := t.Flush(); err != nil {
		return fmt.Errorf("print: %w", err)
	}
	return printAutoscale(c, all)
}

func (in *instance) numa() string {
	if in.Policy == "" {
		return "-"
	}
	if in.NUMANode == nil {
		return "any"
	}
	return fmt.Sprint(*in.NUMANode)
}

func (in *instance) state() string {
	if in.Policy == "" {
		return "-"
	}
	if in.State == v1alpha1.MemberHung || in.State == v1alpha1.MemberCutOff {
		return string(in.State)
	}
	if in.Dead {
		return "dead"
	}
	return screen.YesNo(in.Ready)
}

// warnUnlisted warns about policies that are not processed yet, match no pod, or match more pods than their
// status lists.
func warnUnlisted(c *plugin.Client, policies []*v1alpha1.DatabasePolicy) {
	for _, p := range policies {
		switch more := int(p.Status.Matched) - len(p.Status.Instances); {
		case p.Status.ObservedGeneration == 0:
			fmt.Fprintf(c.ErrOut, "policy %s/%s has not been processed yet; run `%s status` to check the controller\n", p.Namespace,
				p.Name, c.Name)
		case p.Status.Matched == 0:
			fmt.Fprintf(c.ErrOut, "policy %s/%s matches no pod\n", p.Namespace, p.Name)
		case more > 0:
			fmt.Fprintf(c.ErrOut, "policy %s/%s matches %d more pods that are not listed\n", p.Namespace, p.Name, more)
		}
	}
}
