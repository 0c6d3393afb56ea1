package kube

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/cmd/mooringctl/foreign"
)

func (c *command) chaosImportCommand() *cobra.Command {
	var file, memoryLimit string
	var o foreign.Options
	cmd := &cobra.Command{
		Use:   "import -f FILE --policy POLICY [--duration D] [--container NAME] [--data-dir PATH]",
		Short: "Convert Chaos Mesh or ChaosBlade experiments to Mooring resources",
		Long: "import reads Chaos Mesh resources (NetworkChaos, IOChaos, StressChaos, PodChaos, DNSChaos, TimeChaos,\n" +
			"BlockChaos, Schedule and Workflow) and ChaosBlade resources. It prints Mooring resources that target\n" +
			"the instances of a policy. It does not contact the cluster or start anything.\n\n" +
			"Every omitted setting and every difference in behavior is reported on standard error. Read these\n" +
			"warnings before you apply the output. If an experiment has an unknown field, or would affect more than\n" +
			"the original, import prints no resources and tells you what to change. The exit status is then 1 if\n" +
			"other experiments in the file can be converted, and 2 otherwise.",
		Example: "  " + c.name + " chaos import -f network-delay.yaml --policy orders > delay.yaml\n" +
			"  " + c.name + " chaos import -f blade.yaml --policy orders --duration 60s | kubectl apply -f -",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case file == "":
				return errors.New("chaos import: specify a file with -f FILE, or -f - for standard input")
			case o.Policy == "":
				return errors.New("chaos import: --policy is required, such as --policy orders")
			case o.Duration < 0:
				return fmt.Errorf("chaos import: --duration %v must be greater than zero", o.Duration)
			}
			if memoryLimit != "" {
				limit, err := resource.ParseQuantity(memoryLimit)
				if o.MemoryLimit = limit.Value(); err != nil || o.MemoryLimit < 1<<20 {
					return fmt.Errorf("chaos import: --memory-limit %q must be a size such as 4Gi", memoryLimit)
				}
			}
			o.Namespace, o.Fault = c.namespace, faultOf
			return c.chaosImport(file, o)
		},
	}
	fs := cmd.Flags()
	fs.StringVarP(&file, "file", "f", "", "file with Chaos Mesh or ChaosBlade experiments, or - for standard input")
	fs.StringVar(&o.Policy, "policy", "", "DatabasePolicy whose instances are targeted")
	fs.DurationVar(&o.Duration, "duration", 0, "duration for faults that have none in the file, such as 60s")
	fs.StringVar(&o.Container, "container", "", "name of the database container, if the file refers to containers")
	fs.StringVar(&o.DataDir, "data-dir", "", "data directory of the database server, such as PGDATA, if the file refers to paths")
	fs.StringVar(&memoryLimit, "memory-limit", "", "memory limit of the database pods, such as 4Gi, if the file has absolute memory sizes")
	fs.BoolVar(&o.AcceptDamage, "accept-damage", false, "convert faults that can cause permanent damage, such as TimeChaos")
	fs.BoolVar(&o.AllowWider, "allow-wider", false, "convert faults that would affect more than the original, with a warning")
	fs.BoolVar(&o.SkipUnsupported, "skip-unsupported", false, "omit experiments that cannot be converted instead of failing")
	return cmd
}

func (c *command) chaosImport(file string, o foreign.Options) error {
	documents, err := readDocuments(file)
	if err != nil {
		return err
	}
	objects, notes, err := foreign.Convert(documents, o)
	if errors.Is(err, foreign.ErrPartial) {
		return failed("%w", err)
	}
	if err != nil {
		return wrong("%w", err)
	}
	for _, n := range notes {
		fmt.Fprintln(c.errOut, n)
	}
	var all []client.Object
	for _, o := range objects {
		m, err := withoutStatus(o)
		if err != nil {
			return err
		}
		all = append(all, m)
	}
	return c.show(listOf(all), func() error {
		for i, o := range all {
			text, err := yaml.Marshal(o)
			if err != nil {
				return fmt.Errorf("encode object: %w", err)
			}
			if i > 0 {
				fmt.Fprintln(c.out, "---")
			}
			if _, err := c.out.Write(text); err != nil {
				return fmt.Errorf("print: %w", err)
			}
		}
		return nil
	})
}

// withoutStatus returns an object in the form that users write.
func withoutStatus(o runtime.Object) (*unstructured.Unstructured, error) {
	text, err := json.Marshal(o)
	if err != nil {
		return nil, fmt.Errorf("encode object: %w", err)
	}
	var members map[string]any
	if err := json.Unmarshal(text, &members); err != nil {
		return nil, fmt.Errorf("encode object: %w", err)
	}
	delete(members, "status")
	decimals(members)
	return &unstructured.Unstructured{Object: members}, nil
}

// decimals rewrites the percentage of a fault from quantity notation (2500m) to a decimal (2.5).
func decimals(object map[string]any) {
	spec, _ := object["spec"].(map[string]any)
	if repeated, ok := spec["experiment"].(map[string]any); ok {
		spec = repeated
	}
	kinds, _ := spec["fault"].(map[string]any)
	for _, kind := range kinds {
		members, _ := kind.(map[string]any)
		if q, err := resource.ParseQuantity(fmt.Sprint(members["percent"])); err == nil {
			members["percent"] = strconv.FormatFloat(q.AsApproximateFloat64(), 'f', -1, 64)
		}
	}
}
