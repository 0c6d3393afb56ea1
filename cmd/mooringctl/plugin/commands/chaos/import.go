package chaos

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/api/resource"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/cmd/mooringctl/importer"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/specflags"
)

func newImportCommand(c *plugin.Client) *cobra.Command {
	var file, memoryLimit string
	var o importer.Options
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
		Example: "  " + c.Name + " chaos import -f network-delay.yaml --policy orders > delay.yaml\n" +
			"  " + c.Name + " chaos import -f blade.yaml --policy orders --duration 60s | kubectl apply -f -",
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

				o.MemoryLimit = limit.Value()
				if err != nil || o.MemoryLimit < 1<<20 {
					return fmt.Errorf("chaos import: --memory-limit %q must be a size such as 4Gi", memoryLimit)
				}
			}
			o.Namespace = c.Namespace
			o.Fault = specflags.ParseFault
			return importFile(c, file, o)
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

func importFile(c *plugin.Client, file string, o importer.Options) error {
	documents, err := plugin.ReadDocuments(file)
	if err != nil {
		return err
	}

	objects, notes, err := importer.Convert(documents, o)
	if errors.Is(err, importer.ErrPartial) {
		return plugin.Failf("%w", err)
	}
	if err != nil {
		return plugin.Invalidf("%w", err)
	}

	for _, n := range notes {
		fmt.Fprintln(c.ErrOut, n)
	}

	var all []client.Object
	for _, o := range objects {
		m, err := plugin.WithoutStatus(o)
		if err != nil {
			return err
		}
		all = append(all, m)
	}

	return c.Print(plugin.ListOf(all), func() error {
		for i, o := range all {
			text, err := yaml.Marshal(o)
			if err != nil {
				return fmt.Errorf("encode object: %w", err)
			}
			if i > 0 {
				fmt.Fprintln(c.Out, "---")
			}
			if _, err := c.Out.Write(text); err != nil {
				return fmt.Errorf("print: %w", err)
			}
		}
		return nil
	})
}
