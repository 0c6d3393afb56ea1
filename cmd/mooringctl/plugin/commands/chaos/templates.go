package chaos

import (
	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/templates"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func newTemplatesCommand(c *plugin.Client) *cobra.Command {
	var builtin bool
	var policy string
	cmd := &cobra.Command{
		Use:   "templates [NAME | --policy POLICY]",
		Short: "List experiment templates, or show one in detail",
		Long: "templates shows the ChaosTemplates of a namespace and the built-in scenario library. A ChaosTemplate\n" +
			"overrides the built-in template with the same name. Workflows can use only ChaosTemplates, so install\n" +
			"the built-in templates that they need.\n\n" +
			"With --policy, it checks each template like a dry run, and lists those first that the database can run\n" +
			"now, by category. That requires the ClusterRole mooring-diagnose.",
		Example: "  " + c.Name + " chaos templates --policy orders\n" +
			"  " + c.Name + " chaos templates replica-behind\n" +
			"  " + c.Name + " chaos templates --builtin -o yaml | kubectl create -n shop -f -",
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if policy != "" && (builtin || len(args) > 0 || c.AllNamespaces) {
				return plugin.Invalidf("--policy cannot be combined with NAME, --builtin or --all-namespaces")
			}
			if builtin {
				return printBuiltin(c, args)
			}

			s, err := c.Open()
			if err != nil {
				return err
			}
			if policy != "" {
				checked, err := templates.Check(cmd.Context(), c, s, policy)
				if err != nil {
					return err
				}
				return c.Print(checked, func() error { return checked.Print(c) })
			}

			if len(args) == 0 {
				all, err := templates.List(cmd.Context(), c, s)
				if err != nil {
					return err
				}
				return resources.Print(c, s, resources.Known("templates"), all, false)
			}

			t, err := templates.Get(cmd.Context(), c, s, args[0])
			if err != nil {
				return err
			}
			return printTemplate(c, t)
		},
	}
	cmd.Flags().BoolVar(&builtin, "builtin", false, "show only the built-in templates, without contacting a cluster")
	cmd.Flags().StringVar(&policy, "policy", "", "show which templates the database of this DatabasePolicy can run")
	return cmd
}

// printBuiltin prints the library, or the template that args names.
func printBuiltin(c *plugin.Client, args []string) error {
	if len(args) > 0 {
		t, err := templates.Builtin(c, args[0])
		if err != nil {
			return err
		}
		return printTemplate(c, t)
	}

	all, err := templates.Library()
	if err != nil {
		return err
	}
	return c.Print(plugin.ListOf(all), func() error { return resources.PrintTable(c, resources.Known("templates"), all) })
}

func printTemplate(c *plugin.Client, t *v1alpha1.ChaosTemplate) error {
	return c.Print(t, func() error { return templates.Print(c, t) })
}
