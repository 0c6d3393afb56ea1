// Package adopt implements the adopt command, which generates policies for existing databases.
package adopt

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/mooringctl/adopt"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/system"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
)

// NewCommand returns the adopt command.
func NewCommand(c *plugin.Client) *cobra.Command {
	var o adopt.Options
	var apply, tlsText bool
	cmd := &cobra.Command{
		Use:   "adopt [NAME]... [--apply]",
		Short: "Generate a policy for each database cluster in a namespace",
		Long: "adopt prints a DatabasePolicy for each database cluster that has none. With --apply, it creates the\n" +
			"policies. It never changes an existing policy. NAME limits it to the policy of that name.\n\n" +
			"It recognizes the pods of known operators and charts. It groups any other server that an agent has found\n" +
			"by its owner and labels, which requires the ClusterRole mooring-diagnose.\n\n" +
			"The policies allow no experiments, NUMA placement or database logins unless you set the flags for them.\n" +
			"Skipped clusters and settings that adopt could not determine are reported on standard error.",
		Example: "  " + c.Name + " adopt -n shop\n" +
			"  " + c.Name + " adopt orders -n shop --allow-chaos --apply",
		RunE: func(cmd *cobra.Command, names []string) error {
			if c.AllNamespaces {
				return errors.New("adopt works on one namespace: use -n instead of -A")
			}
			if cmd.Flags().Changed("tls-text") {
				o.TLSText = &tlsText
			}
			if err := o.Validate(); err != nil {
				return fmt.Errorf("adopt: invalid flags: %w", err)
			}
			return run(cmd.Context(), c, names, o, apply)
		},
	}
	fs := cmd.Flags()
	fs.BoolVar(&apply, "apply", false, "create the policies instead of printing them")
	fs.BoolVar(&o.AllowChaos, "allow-chaos", false, "allow experiments, within the default safety limits")
	fs.StringVar((*string)(&o.NUMA), "numa", "", "NUMA placement policy, such as SingleNode; it moves running servers")
	fs.BoolVar(&tlsText, "tls-text", false, "capture statement text in TLS connections (default: as the installation does)")
	fs.StringVar(&o.ProbeSecret, "probe-secret", "", "enable the active probe with the login in this Secret")
	fs.StringVar(&o.ProbeSocketUser, "probe-socket-user", "", "enable the active probe with this passwordless account")
	return cmd
}

func run(ctx context.Context, c *plugin.Client, names []string, o adopt.Options, apply bool) error {
	s, err := c.Open()
	if err != nil {
		return err
	}

	proposals, err := propose(ctx, c, s, names, o)
	if err != nil {
		return err
	}

	var policies []client.Object
	var errs []error
	for _, p := range proposals {
		prefix := "policy"
		if p.Policy == nil {
			prefix = "skipped"
		}

		for _, note := range p.Notes {
			fmt.Fprintf(c.ErrOut, "%s %s: %s\n", prefix, p.Name, screen.OneLine(note))
		}
		if p.Policy == nil {
			if len(names) > 0 && !p.Covered {
				errs = append(errs, plugin.Failf("cannot generate a policy for %q", p.Name))
			}
			continue
		}

		policy, err := plugin.WithoutStatus(p.Policy)
		if err != nil {
			return err
		}
		if !o.AllowChaos {
			unstructured.RemoveNestedField(policy.Object, "spec", "chaos")
		}
		if apply {
			// Policies often move to Git later. With this manager, Flux takes over all their fields, so that
			// removing chaos.allow from Git also removes it from the cluster.
			if err := c.Create(ctx, s, "databasepolicies", policy, client.FieldOwner("kubectl-mooring")); err != nil {
				errs = append(errs, plugin.Failf("policy %s: %w", p.Name, err))
				continue
			}
			policy.SetManagedFields(nil)
			fmt.Fprintf(c.Out, "policy %s/%s created\n", s.Namespace, p.Name)
		}
		policies = append(policies, policy)
	}

	if o.ProbeSecret != "" && len(policies) > 0 {
		c.FindSystemNamespace(ctx, s)
		printSecretAccess(c, s.Namespace, o.ProbeSecret)
	}

	return errors.Join(append(errs, c.Print(plugin.ListOf(policies), func() error {
		if apply {
			return nil
		}
		return c.PrintManifests(policies)
	}))...)
}

// propose returns the proposals with these names, or all of them.
func propose(ctx context.Context, c *plugin.Client, s *plugin.Session, names []string, o adopt.Options) ([]adopt.Proposal, error) {
	existing, err := resources.Policies(ctx, c, s)
	if err != nil {
		return nil, err
	}

	pods, err := system.ListDatabasePods(ctx, c, s, labels.Everything())
	if err != nil {
		return nil, err
	}

	system.FindServers(ctx, c, s, pods)
	all := adopt.Propose(pods, existing, o)
	unknown := func(name string) bool {
		return !slices.ContainsFunc(all, func(p adopt.Proposal) bool { return p.Name == name })
	}
	if slices.ContainsFunc(names, unknown) { // it may be one shard
		o.PerShard = true
		all = adopt.Propose(pods, existing, o)
	}

	for _, name := range names {
		if unknown(name) {
			return nil, plugin.Failf("no database cluster %q found%s: run `%s adopt` without a name to list them",
				name, c.InNamespace(s), c.Name)
		}
	}
	if len(all) == 0 {
		fmt.Fprintf(c.ErrOut, "no databases found%s\n", c.InNamespace(s))
	}
	return slices.DeleteFunc(all, func(p adopt.Proposal) bool { return len(names) > 0 && !slices.Contains(names, p.Name) }), nil
}

// printSecretAccess leaves the grant to the user, because it gives every node's agent a database password.
func printSecretAccess(c *plugin.Client, namespace, secret string) {
	fmt.Fprintf(c.ErrOut, "The probe requires Secret %[2]q with the keys username and password. To let the agents read it, run:\n"+
		"  kubectl create role mooring-%[2]s -n %[1]s --verb=get --resource=secrets --resource-name=%[2]s\n"+
		"  kubectl create rolebinding mooring-%[2]s -n %[1]s --role=mooring-%[2]s --serviceaccount=%[3]s:%[4]s\n",
		namespace, secret, c.SystemNamespace, system.AgentName)
	if hint := c.NamespaceHint(); hint != "" {
		fmt.Fprintf(c.ErrOut, "The namespace of the agents could not be detected%s.\n", hint)
	}
}
