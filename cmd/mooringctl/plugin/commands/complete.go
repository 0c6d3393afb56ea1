package commands

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/specflags"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/system"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/templates"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// completionTimeout is how long a shell waits for the API server when it completes a name.
const completionTimeout = 2 * time.Second

// completer returns the shell completions that can follow args.
type completer func(ctx context.Context, c *plugin.Client, args []string) []string

// completions maps command paths to the completers of their arguments.
func completions() map[string]completer {
	return map[string]completer{
		"get":                    typesAndNames,
		"describe":               typesAndNames,
		"wait":                   typesAndNames,
		"doctor":                 firstArg(nodes),
		"top":                    firstArg(resourceNames("instances")),
		"incidents":              firstArg(resourceNames("instances")),
		"login":                  firstArg(resourceNames("policies")),
		"numa":                   firstArg(resourceNames("instances")),
		"pin":                    firstArg(resourceNames("instances")),
		"unpin":                  firstArg(resourceNames("instances")),
		"query-plan":             firstArg(resourceNames("instances")),
		"sessions":               firstArg(resourceNames("instances")),
		"diagnose":               firstArg(resourceNames("instances")),
		"chaos abort":            firstArg(resourceNames("experiments")),
		"chaos rerun":            firstArg(resourceNames("experiments")),
		"chaos report":           firstArg(resourceNames("experiments")),
		"chaos compare":          resourceNames("experiments"),
		"chaos templates":        firstArg(templateNames),
		"chaos workflow watch":   firstArg(resourceNames("workflows")),
		"chaos workflow approve": firstArg(resourceNames("workflows")),
		"chaos workflow abort":   firstArg(resourceNames("workflows")),
		"resize approve":         firstArg(resourceNames("resizes")),
		"resize suspend":         firstArg(resourceNames("resizes")),
		"resize resume":          firstArg(resourceNames("resizes")),
		"resize abort":           firstArg(resourceNames("resizes")),
	}
}

// flagCompletions maps flag names to completers. They apply to every command that has the flag.
func flagCompletions() map[string]completer {
	these := func(all ...string) completer {
		return func(context.Context, *plugin.Client, []string) []string { return all }
	}
	var faults []string
	for _, k := range specflags.FaultKinds() {
		faults = append(faults, k.Name)
	}

	return map[string]completer{
		"policy":               resourceNames("policies"),
		"template":             templateNames,
		"pods":                 resourceNames("instances"),
		"namespace":            namespaces,
		"fault":                these(faults...),
		"role":                 these(string(v1alpha1.Primary), string(v1alpha1.Replica)),
		"approval":             these("none", "primary", "each"),
		"on-container-restart": these("end", "resume"),
	}
}

// registerCompletions registers the completers on root and its subcommands.
func registerCompletions(c *plugin.Client, root *cobra.Command) {
	for path, o := range completions() {
		cmd, _, _ := root.Find(strings.Fields(path)) // a test checks that every path exists
		cmd.ValidArgsFunction = withTimeout(c, o)
	}
	completeFlags(c, root, flagCompletions())
	_ = root.RegisterFlagCompletionFunc("output",
		cobra.FixedCompletions([]cobra.Completion{"json", "yaml", "name", "wide"}, cobra.ShellCompDirectiveNoFileComp))
}

func completeFlags(c *plugin.Client, cmd *cobra.Command, all map[string]completer) {
	for name, o := range all {
		if cmd.LocalFlags().Lookup(name) != nil {
			_ = cmd.RegisterFlagCompletionFunc(name, withTimeout(c, o)) // fails only without the flag
		}
	}
	for _, sub := range cmd.Commands() {
		completeFlags(c, sub, all)
	}
}

// withTimeout adapts a completer to cobra and limits its time, so that an unreachable API server does not
// block the shell.
func withTimeout(c *plugin.Client, o completer) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
		defer cancel()
		found := make(chan []string, 1)
		// Parts of the client's setup ignore the context, so the completer runs in a goroutine.
		go func() { found <- o(ctx, c, args) }()
		select {
		case all := <-found:
			return all, cobra.ShellCompDirectiveNoFileComp
		case <-ctx.Done():
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
	}
}

// firstArg completes only the first argument.
func firstArg(o completer) completer {
	return func(ctx context.Context, c *plugin.Client, args []string) []string {
		if len(args) > 0 {
			return nil
		}
		return o(ctx, c, args)
	}
}

func typesAndNames(ctx context.Context, c *plugin.Client, args []string) []string {
	if len(args) > 0 {
		return resourceNames(args[0])(ctx, c, args)
	}
	var all []string
	for _, n := range resources.Types() {
		all = append(all, n.Names[0], n.Title())
	}
	return all
}

// resourceNames completes the names of the resources of a type. On error, there are no completions.
func resourceNames(what string) completer {
	return func(ctx context.Context, c *plugin.Client, _ []string) []string {
		n, err := resources.Lookup(what)
		if err != nil {
			return nil
		}

		s, err := c.Open()
		if err != nil {
			return nil
		}
		if n.List == nil {
			policies, _ := resources.Policies(ctx, c, s)
			var pods []string
			for _, p := range policies {
				for _, in := range p.Status.Instances {
					pods = append(pods, in.Pod)
				}
			}
			return pods
		}

		// List only the metadata, because experiments can be large.
		kind, err := s.GroupVersionKindFor(n.List)
		if err != nil {
			return nil
		}

		var list metav1.PartialObjectMetadataList
		list.SetGroupVersionKind(kind)
		if err := s.List(ctx, &list, c.Scope(s)); err != nil {
			return nil
		}
		return namesIn(list.Items, func(o *metav1.PartialObjectMetadata) string { return o.Name })
	}
}

// templateNames returns the names of the built-in templates and of those in the cluster.
func templateNames(ctx context.Context, c *plugin.Client, args []string) []string {
	names := resourceNames("templates")(ctx, c, args)
	builtin, _ := templates.Library()
	for _, t := range builtin {
		names = append(names, t.GetName())
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func namespaces(ctx context.Context, c *plugin.Client, _ []string) []string {
	s, err := c.Open()
	if err != nil {
		return nil
	}
	var list corev1.NamespaceList
	_ = s.List(ctx, &list, client.Limit(500))
	return namesIn(list.Items, func(n *corev1.Namespace) string { return n.Name })
}

// nodes returns the names of the nodes that have an agent.
func nodes(ctx context.Context, c *plugin.Client, _ []string) []string {
	s, err := c.Open()
	if err != nil {
		return nil
	}
	pods, _ := system.Pods(ctx, c, s, system.AgentName)
	return namesIn(pods, func(p *corev1.Pod) string { return p.Spec.NodeName })
}

func namesIn[T any](items []T, name func(*T) string) []string {
	var all []string
	for i := range items {
		all = append(all, name(&items[i]))
	}
	return all
}
