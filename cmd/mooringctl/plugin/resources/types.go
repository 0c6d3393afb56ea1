// Package resources describes Mooring's resource types. It reads resources, prints them as tables and
// interprets their status.
package resources

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/specflags"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// Type is a resource type that get, describe and wait accept.
type Type struct {
	// Names are the accepted spellings: the API's plural, singular and short name, then aliases. The
	// last one is the singular used in messages.
	Names []string
	// Object and List are empty API objects. They are nil for instances, which are not an API resource.
	Object client.Object
	List   client.ObjectList
	// ClusterScoped resources have no namespace. RunsOnce resources run to completion and are listed
	// oldest first.
	ClusterScoped, RunsOnce bool
	// Columns are the table headings. wideColumns is the number of trailing columns that only -o wide
	// shows.
	Columns     []string
	wideColumns int
	Row         func(*plugin.Client, client.Object) []any
}

// Types returns all resource types, with instances first.
func Types() []Type {
	return []Type{
		{Names: []string{"instances", "in", "pod", "instance"}}, // -o name calls them pods
		{
			Names:       []string{"databasepolicies", "databasepolicy", "dbp", "policies", "policy"},
			Object:      &v1alpha1.DatabasePolicy{},
			List:        &v1alpha1.DatabasePolicyList{},
			Columns:     []string{"NAMESPACE", "POLICY", "ENGINE", "MATCHED", "READY", "HEALTH", "MESSAGE", "GRADE", "NUMA", "AGE"},
			wideColumns: 3,
			Row: rowOf(func(c *plugin.Client, p *v1alpha1.DatabasePolicy) []any {
				return []any{p.Namespace, p.Name, p.Spec.Engine, p.Status.Matched, p.Status.Ready, p.Status.Health,
					firstFalseCondition(p.Status.Conditions), p.Spec.Grade, p.Spec.NUMA, screen.Age(c.Now(), p.CreationTimestamp.Time)}
			}),
		},
		{
			Names:    []string{"chaosexperiments", "chaosexperiment", "chaos", "experiments", "experiment"},
			Object:   &v1alpha1.ChaosExperiment{},
			List:     &v1alpha1.ChaosExperimentList{},
			RunsOnce: true,
			Columns: []string{
				"NAMESPACE", "EXPERIMENT", "FAULT", "POLICY", "TARGETS", "PHASE", "VERDICT", "ENDS", "HITS", "AGE", "MESSAGE", "RTO", "RPO",
				"REPORT", "REQUESTED BY",
			},
			wideColumns: 4,
			Row:         rowOf(experimentRow),
		},
		{
			Names:    []string{"instanceresizes", "instanceresize", "irz", "resizes", "resize"},
			Object:   &v1alpha1.InstanceResize{},
			List:     &v1alpha1.InstanceResizeList{},
			RunsOnce: true,
			Columns: []string{
				"NAMESPACE", "RESIZE", "POLICY", "CPU", "MEMORY", "PHASE", "DONE", "AGE", "MESSAGE", "%", "AWAITING APPROVAL",
				"REQUESTED BY",
			},
			wideColumns: 3,
			Row:         rowOf(resizeRow),
		},
		{
			Names:  []string{"chaosworkflows", "chaosworkflow", "chaoswf", "workflows", "workflow"},
			Object: &v1alpha1.ChaosWorkflow{}, List: &v1alpha1.ChaosWorkflowList{}, RunsOnce: true,
			Columns: []string{"NAMESPACE", "WORKFLOW", "PHASE", "PROGRESS", "AGE", "MESSAGE", "REPORT", "REQUESTED BY"}, wideColumns: 2,
			Row: rowOf(func(c *plugin.Client, w *v1alpha1.ChaosWorkflow) []any {
				return []any{
					w.Namespace, w.Name, w.Status.Phase, w.Status.Progress, screen.Age(c.Now(), w.CreationTimestamp.Time),
					WorkflowMessage(w), w.Status.Report, w.Status.RequestedBy,
				}
			}),
		},
		{
			Names:  []string{"chaosschedules", "chaosschedule", "drill", "schedules", "schedule"},
			Object: &v1alpha1.ChaosSchedule{},
			List:   &v1alpha1.ChaosScheduleList{},
			Columns: []string{
				"NAMESPACE", "SCHEDULE", "WHEN", "TIME ZONE", "LAST", "NEXT", "MESSAGE", "LAST EXPERIMENT", "REQUESTED BY",
			},
			wideColumns: 2,
			Row:         rowOf(scheduleRow),
		},
		{
			Names:  []string{"chaostemplates", "chaostemplate", "chaostpl", "templates", "template"},
			Object: &v1alpha1.ChaosTemplate{}, List: &v1alpha1.ChaosTemplateList{},
			Columns: []string{"NAMESPACE", "TEMPLATE", "FAULT", "DURATION", "HYPOTHESIS"},
			Row: rowOf(func(_ *plugin.Client, x *v1alpha1.ChaosTemplate) []any {
				k, _ := specflags.KindOf(x.Spec.Experiment.Fault) // an unknown fault is printed as a dash
				return []any{
					cmp.Or(x.Namespace, "(built-in)"), x.Name, k.Name, units.ExactDuration(x.Spec.Experiment.Duration.Duration),
					x.Spec.Proves,
				}
			}),
		},
		{
			Names:         []string{"nodepools", "nodepool", "npool", "pools", "pool"},
			Object:        &v1alpha1.NodePool{},
			List:          &v1alpha1.NodePoolList{},
			ClusterScoped: true,
			Columns: []string{
				"POOL", "DENSITY", "NODES", "APPLIED", "CPU %", "MEMORY %", "YELLOW", "RED", "MESSAGE", "REBALANCE",
				"PROPOSED MOVES", "AGE",
			},
			wideColumns: 3,
			Row: rowOf(func(c *plugin.Client, x *v1alpha1.NodePool) []any {
				st := &x.Status
				return []any{
					x.Name, x.Spec.Density, st.Nodes, st.Applied, st.CPUPercent, st.MemoryPercent, st.Levels.Yellow, st.Levels.Red,
					firstFalseCondition(st.Conditions), x.Spec.Rebalance, st.Proposed, screen.Age(c.Now(), x.CreationTimestamp.Time),
				}
			}),
		},
		{
			Names:  []string{"mooringconfigs", "mooringconfig", "mcfg", "configs", "config"},
			Object: &v1alpha1.MooringConfig{}, List: &v1alpha1.MooringConfigList{}, ClusterScoped: true,
			Columns: []string{"CONFIG", "HALT", "MESSAGE", "AGE"},
			Row: rowOf(func(c *plugin.Client, x *v1alpha1.MooringConfig) []any {
				message := ""
				if halted := meta.FindStatusCondition(x.Status.Conditions, v1alpha1.Halted); halted != nil {
					message = halted.Reason + ": " + halted.Message
				}
				return []any{x.Name, screen.YesNo(x.Spec.Chaos.Halt), message, screen.Age(c.Now(), x.CreationTimestamp.Time)}
			}),
		},
	}
}

// rowOf adapts a row function for one Go type to client.Object.
func rowOf[T client.Object](row func(*plugin.Client, T) []any) func(*plugin.Client, client.Object) []any {
	return func(c *plugin.Client, o client.Object) []any { return row(c, o.(T)) }
}

// Lookup finds a type by any of its names, including the form that -o name prints.
func Lookup(name string) (Type, error) {
	short, _, _ := strings.Cut(strings.ToLower(name), ".")
	var known []string
	for _, n := range Types() {
		if slices.Contains(n.Names, short) {
			return n, nil
		}
		known = append(known, n.Names[0])
	}
	return Type{}, fmt.Errorf("unknown type %q: use one of %s", name, strings.Join(known, ", "))
}

// Known is Lookup for a constant name that is known to exist.
func Known(name string) Type {
	n, _ := Lookup(name)
	return n
}

// Title returns the singular name used in messages.
func (n Type) Title() string { return n.Names[len(n.Names)-1] }

// ParseArgs parses TYPE [NAME]... or TYPE/NAME... All arguments must have the same type.
func ParseArgs(args []string) (Type, []string, error) {
	what, first, slash := strings.Cut(args[0], "/")
	n, err := Lookup(what)
	if err != nil || !slash {
		return n, args[1:], err
	}

	names := []string{first}
	for _, a := range args[1:] {
		what, name, slash := strings.Cut(a, "/")
		if other, err := Lookup(what); !slash || err != nil || other.Names[0] != n.Names[0] {
			return n, nil, fmt.Errorf("%q: specify one type followed by names, or %s/NAME for each", a, n.Title())
		}
		names = append(names, name)
	}
	return n, names, nil
}

// TypesHelp lists the names of types for --help.
func TypesHelp() string {
	var b strings.Builder
	b.WriteString("Types and their aliases:\n")
	for _, n := range Types() {
		fmt.Fprintf(&b, "  %-18s %s\n", n.Names[0], strings.Join(n.Names[1:], ", "))
	}
	return strings.TrimSuffix(b.String(), "\n")
}

// ValidateArgs is a cobra argument validator for the forms that ParseArgs accepts.
func ValidateArgs(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return fmt.Errorf("%s: specify a type, such as instances or experiments", cmd.Name())
	}
	_, _, err := ParseArgs(args)
	return err
}
