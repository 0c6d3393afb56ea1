package kube

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// noun is a resource type that get, describe and wait accept.
type noun struct {
	// names are the accepted spellings: the API's plural, singular and short name, then aliases. The
	// last one is the singular used in messages.
	names []string
	// Object and List are empty API objects. They are nil for instances, which are not an API resource.
	one  client.Object
	list client.ObjectList
	// ClusterScoped resources have no namespace. RunsOnce resources run to completion and are listed
	// oldest first.
	cluster, once bool
	// head are the table headings. wideColumns is the number of trailing columns that only -o wide
	// shows.
	head []string
	wide int
	row  func(*command, client.Object) []any
}

// nouns returns all resource types, with instances first.
func nouns() []noun {
	return []noun{
		{names: []string{"instances", "in", "pod", "instance"}}, // -o name calls them pods
		{
			names: []string{"databasepolicies", "databasepolicy", "dbp", "policies", "policy"},
			one:   &v1alpha1.DatabasePolicy{}, list: &v1alpha1.DatabasePolicyList{},
			head: []string{"NAMESPACE", "POLICY", "ENGINE", "MATCHED", "READY", "MESSAGE", "GRADE", "NUMA", "AGE"}, wide: 3,
			row: of(func(c *command, p *v1alpha1.DatabasePolicy) []any {
				return []any{p.Namespace, p.Name, p.Spec.Engine, p.Status.Matched, p.Status.Ready, unmet(p.Status.Conditions), p.Spec.Grade, p.Spec.NUMA, c.age(p.CreationTimestamp.Time)}
			}),
		},
		{
			names: []string{"chaosexperiments", "chaosexperiment", "chaos", "experiments", "experiment"},
			one:   &v1alpha1.ChaosExperiment{}, list: &v1alpha1.ChaosExperimentList{}, once: true,
			head: []string{"NAMESPACE", "EXPERIMENT", "FAULT", "POLICY", "TARGETS", "PHASE", "VERDICT", "ENDS", "HITS", "AGE", "MESSAGE", "RTO", "RPO", "REPORT", "REQUESTED BY"}, wide: 4,
			row: of((*command).experimentRow),
		},
		{
			names: []string{"instanceresizes", "instanceresize", "irz", "resizes", "resize"},
			one:   &v1alpha1.InstanceResize{}, list: &v1alpha1.InstanceResizeList{}, once: true,
			head: []string{"NAMESPACE", "RESIZE", "POLICY", "CPU", "MEMORY", "PHASE", "DONE", "AGE", "MESSAGE", "%", "AWAITING APPROVAL", "REQUESTED BY"}, wide: 3,
			row: of((*command).resizeRow),
		},
		{
			names: []string{"chaosworkflows", "chaosworkflow", "chaoswf", "workflows", "workflow"},
			one:   &v1alpha1.ChaosWorkflow{}, list: &v1alpha1.ChaosWorkflowList{}, once: true,
			head: []string{"NAMESPACE", "WORKFLOW", "PHASE", "PROGRESS", "AGE", "MESSAGE", "REPORT", "REQUESTED BY"}, wide: 2,
			row: of(func(c *command, w *v1alpha1.ChaosWorkflow) []any {
				return []any{w.Namespace, w.Name, w.Status.Phase, w.Status.Progress, c.age(w.CreationTimestamp.Time), workflowMessage(w), w.Status.Report, w.Status.RequestedBy}
			}),
		},
		{
			names: []string{"chaosschedules", "chaosschedule", "drill", "schedules", "schedule"},
			one:   &v1alpha1.ChaosSchedule{}, list: &v1alpha1.ChaosScheduleList{},
			head: []string{"NAMESPACE", "SCHEDULE", "WHEN", "TIME ZONE", "LAST", "NEXT", "MESSAGE", "LAST EXPERIMENT", "REQUESTED BY"}, wide: 2,
			row: of(func(c *command, x *v1alpha1.ChaosSchedule) []any {
				st := &x.Status
				return []any{x.Namespace, x.Name, x.Spec.Schedule, x.Spec.TimeZone, c.ago(st.LastTime), c.due(st.NextTime), unmet(st.Conditions), st.LastExperiment, st.RequestedBy}
			}),
		},
		{
			names: []string{"chaostemplates", "chaostemplate", "chaostpl", "templates", "template"},
			one:   &v1alpha1.ChaosTemplate{}, list: &v1alpha1.ChaosTemplateList{},
			head: []string{"NAMESPACE", "TEMPLATE", "FAULT", "DURATION", "HYPOTHESIS"},
			row: of(func(_ *command, x *v1alpha1.ChaosTemplate) []any {
				k, _ := kindOf(x.Spec.Experiment.Fault) // an unknown fault is printed as a dash
				return []any{x.Namespace, x.Name, k.Name, screen.Duration(x.Spec.Experiment.Duration.Duration), x.Spec.Proves}
			}),
		},
		{
			names: []string{"nodepools", "nodepool", "npool", "pools", "pool"},
			one:   &v1alpha1.NodePool{}, list: &v1alpha1.NodePoolList{}, cluster: true,
			head: []string{"POOL", "DENSITY", "NODES", "APPLIED", "CPU %", "MEMORY %", "YELLOW", "RED", "MESSAGE", "REBALANCE", "PROPOSED MOVES", "AGE"}, wide: 3,
			row: of(func(c *command, x *v1alpha1.NodePool) []any {
				st := &x.Status
				return []any{x.Name, x.Spec.Density, st.Nodes, st.Applied, st.CPUPercent, st.MemoryPercent, st.Levels.Yellow, st.Levels.Red, unmet(st.Conditions), x.Spec.Rebalance, st.Proposed, c.age(x.CreationTimestamp.Time)}
			}),
		},
		{
			names: []string{"mooringconfigs", "mooringconfig", "mcfg", "configs", "config"},
			one:   &v1alpha1.MooringConfig{}, list: &v1alpha1.MooringConfigList{}, cluster: true,
			head: []string{"CONFIG", "HALT", "MESSAGE", "AGE"},
			row: of(func(c *command, x *v1alpha1.MooringConfig) []any {
				says := ""
				if halted := meta.FindStatusCondition(x.Status.Conditions, v1alpha1.Halted); halted != nil {
					says = halted.Reason + ": " + halted.Message
				}
				return []any{x.Name, yes(x.Spec.Chaos.Halt), says, c.age(x.CreationTimestamp.Time)}
			}),
		},
	}
}

// of adapts a row function for one Go type to client.Object.
func of[T client.Object](row func(*command, T) []any) func(*command, client.Object) []any {
	return func(c *command, o client.Object) []any { return row(c, o.(T)) }
}

// nounOf finds a type by any of its names, including the form that -o name prints.
func nounOf(name string) (noun, error) {
	short, _, _ := strings.Cut(strings.ToLower(name), ".")
	var known []string
	for _, n := range nouns() {
		if slices.Contains(n.names, short) {
			return n, nil
		}
		known = append(known, n.names[0])
	}
	return noun{}, fmt.Errorf("unknown type %q: use one of %s", name, strings.Join(known, ", "))
}

// ours is Lookup for a constant name that is known to exist.
func ours(name string) noun {
	n, _ := nounOf(name)
	return n
}

// title returns the singular name used in messages.
func (n noun) title() string { return n.names[len(n.names)-1] }

// where returns the namespace part of a "not found" message, or "" if the search was cluster-wide.
func (c *command) where(s *session, n noun) string {
	if n.cluster || c.allNamespaces {
		return ""
	}
	return c.inside(s)
}

// inside returns the namespace part of a "not found" message. It suggests -n if that flag is not set.
func (c *command) inside(s *session) string {
	if c.namespace == "" {
		return fmt.Sprintf(" in namespace %q (use -n to choose another)", s.namespace)
	}
	return fmt.Sprintf(" in namespace %q", s.namespace)
}

// asked parses TYPE [NAME]... or TYPE/NAME... All arguments must have the same type.
func asked(args []string) (noun, []string, error) {
	what, first, slash := strings.Cut(args[0], "/")
	n, err := nounOf(what)
	if err != nil || !slash {
		return n, args[1:], err
	}
	names := []string{first}
	for _, a := range args[1:] {
		what, name, slash := strings.Cut(a, "/")
		if other, err := nounOf(what); !slash || err != nil || other.names[0] != n.names[0] {
			return n, nil, fmt.Errorf("%q: specify one type followed by names, or %s/NAME for each", a, n.title())
		}
		names = append(names, name)
	}
	return n, names, nil
}

// objects returns the resources of a type in the selected namespaces, in table order.
func (c *command) objects(ctx context.Context, s *session, n noun, how ...client.ListOption) ([]client.Object, error) {
	ctx, cancel := c.within(ctx)
	defer cancel()
	if !n.cluster {
		how = append(how, c.scope(s))
	}
	if err := s.List(ctx, n.list, how...); err != nil {
		return nil, c.explain("list "+n.names[0], err)
	}
	found, err := meta.ExtractList(n.list)
	if err != nil {
		return nil, fmt.Errorf("read list: %w", err)
	}
	all := make([]client.Object, len(found))
	for i := range found {
		all[i] = found[i].(client.Object)
		if err := tidy(s, all[i]); err != nil {
			return nil, err
		}
	}
	slices.SortFunc(all, func(a, b client.Object) int {
		age := 0
		if n.once {
			age = a.GetCreationTimestamp().Compare(b.GetCreationTimestamp().Time)
		}
		return cmp.Or(age, cmp.Compare(a.GetNamespace(), b.GetNamespace()), cmp.Compare(a.GetName(), b.GetName()))
	})
	return all, nil
}

// named reads resources by name. On error, it still returns those that it found.
func (c *command) named(ctx context.Context, s *session, n noun, names []string) ([]client.Object, error) {
	if c.allNamespaces && !n.cluster {
		return nil, wrong("a name cannot be combined with -A: specify the namespace with -n")
	}
	var all []client.Object
	var errs []error
	for _, name := range names {
		o := n.one.DeepCopyObject().(client.Object)
		if err := c.read(ctx, s, n, name, o); err != nil {
			errs = append(errs, err)
			continue
		}
		all = append(all, o)
	}
	return all, errors.Join(errs...)
}

func (c *command) read(ctx context.Context, s *session, n noun, name string, into client.Object) error {
	ctx, cancel := c.within(ctx)
	defer cancel()
	key := client.ObjectKey{Name: name}
	if !n.cluster {
		key.Namespace = s.namespace
	}
	err := s.Get(ctx, key, into)
	if apierrors.IsNotFound(err) {
		return failed("%w %s %q%s", errNone, n.title(), name, c.where(s, n))
	}
	if err != nil {
		return c.explain("get "+n.names[0], err)
	}
	return tidy(s, into)
}

// printObjects prints resources of one type as a table.
func (c *command) printObjects(n noun, all []client.Object) error {
	head := n.head
	if c.format != "wide" {
		head = head[:len(head)-n.wide]
	}
	t := table(c.out, head...)
	for _, o := range all {
		row(t, n.row(c, o)[:len(head)]...)
	}
	if err := t.Flush(); err != nil {
		return fmt.Errorf("print: %w", err)
	}
	return nil
}

// ended reports whether an experiment, resize or workflow has finished. If it finished without success,
// the error gives the reason.
func ended(o client.Object) (over bool, why error) {
	switch x := o.(type) {
	case *v1alpha1.ChaosExperiment:
		if experimentOver(x) {
			return true, experimentWrong(x)
		}
	case *v1alpha1.InstanceResize:
		if resizeOver(x) {
			return true, resizeWrong(x)
		}
	case *v1alpha1.ChaosWorkflow:
		if x.Status.Phase.Over() {
			return true, workflowWrong(x)
		}
	}
	return false, nil
}

// conditionsOf returns the status conditions of a Mooring resource.
func conditionsOf(o client.Object) []metav1.Condition {
	switch x := o.(type) {
	case *v1alpha1.DatabasePolicy:
		return x.Status.Conditions
	case *v1alpha1.ChaosExperiment:
		return x.Status.Conditions
	case *v1alpha1.InstanceResize:
		return x.Status.Conditions
	case *v1alpha1.ChaosWorkflow:
		return x.Status.Conditions
	case *v1alpha1.ChaosSchedule:
		return x.Status.Conditions
	case *v1alpha1.NodePool:
		return x.Status.Conditions
	case *v1alpha1.MooringConfig:
		return x.Status.Conditions
	}
	return nil
}
