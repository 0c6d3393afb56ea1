package kube

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// answerWithin is how long a shell waits for the API server when it completes a name.
const answerWithin = 2 * time.Second

// offer returns the shell completions that can follow args.
type offer func(ctx context.Context, args []string) []string

// completions maps command paths to the completers of their arguments.
func (c *command) completions() map[string]offer {
	return map[string]offer{
		"get": c.typesAndNames, "describe": c.typesAndNames, "wait": c.typesAndNames,
		"doctor":      first(c.nodes),
		"chaos abort": first(c.names("experiments")), "chaos report": first(c.names("experiments")), "chaos compare": c.names("experiments"),
		"chaos templates":      first(c.names("templates")),
		"chaos workflow watch": first(c.names("workflows")), "chaos workflow approve": first(c.names("workflows")), "chaos workflow abort": first(c.names("workflows")),
		"resize approve": first(c.names("resizes")), "resize suspend": first(c.names("resizes")), "resize resume": first(c.names("resizes")),
		"resize abort": first(c.names("resizes")),
	}
}

// flagCompletions maps flag names to completers. They apply to every command that has the flag.
func (c *command) flagCompletions() map[string]offer {
	these := func(all ...string) offer { return func(context.Context, []string) []string { return all } }
	var faults []string
	for _, k := range kinds() {
		faults = append(faults, k.Name)
	}
	return map[string]offer{
		"policy": c.names("policies"), "template": c.names("templates"), "pods": c.names("instances"), "namespace": c.namespaces,
		"fault": these(faults...), "role": these(string(v1alpha1.Primary), string(v1alpha1.Replica)), "approval": these("none", "primary", "each"),
		"on-container-restart": these("end", "resume"),
	}
}

// complete registers the completers on root and its subcommands.
func (c *command) complete(root *cobra.Command) {
	for path, o := range c.completions() {
		cmd, _, _ := root.Find(strings.Fields(path)) // a test checks that every path exists
		cmd.ValidArgsFunction = quickly(o)
	}
	c.completeFlags(root, c.flagCompletions())
	_ = root.RegisterFlagCompletionFunc("output", cobra.FixedCompletions([]cobra.Completion{"json", "yaml", "name", "wide"}, cobra.ShellCompDirectiveNoFileComp))
}

func (c *command) completeFlags(cmd *cobra.Command, all map[string]offer) {
	for name, o := range all {
		if cmd.LocalFlags().Lookup(name) != nil {
			_ = cmd.RegisterFlagCompletionFunc(name, quickly(o)) // fails only without the flag
		}
	}
	for _, sub := range cmd.Commands() {
		c.completeFlags(sub, all)
	}
}

// quickly adapts a completer to cobra and limits its time, so that an unreachable API server does not
// block the shell.
func quickly(o offer) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		ctx, cancel := context.WithTimeout(cmd.Context(), answerWithin)
		defer cancel()
		found := make(chan []string, 1)
		// Parts of the client's setup ignore the context, so the completer runs in a goroutine.
		go func() { found <- o(ctx, args) }()
		select {
		case all := <-found:
			return all, cobra.ShellCompDirectiveNoFileComp
		case <-ctx.Done():
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
	}
}

// first completes only the first argument.
func first(o offer) offer {
	return func(ctx context.Context, args []string) []string {
		if len(args) > 0 {
			return nil
		}
		return o(ctx, args)
	}
}

func (c *command) typesAndNames(ctx context.Context, args []string) []string {
	if len(args) > 0 {
		return c.names(args[0])(ctx, args)
	}
	var all []string
	for _, n := range nouns() {
		all = append(all, n.names[0], n.title())
	}
	return all
}

// names completes the names of the resources of a type. On error, there are no completions.
func (c *command) names(what string) offer {
	return func(ctx context.Context, _ []string) []string {
		n, err := nounOf(what)
		if err != nil {
			return nil
		}
		s, err := c.open()
		if err != nil {
			return nil
		}
		if n.list == nil {
			policies, _ := c.policies(ctx, s)
			var pods []string
			for _, p := range policies {
				for _, in := range p.Status.Instances {
					pods = append(pods, in.Pod)
				}
			}
			return pods
		}
		// List only the metadata, because experiments can be large.
		kind, err := s.GroupVersionKindFor(n.list)
		if err != nil {
			return nil
		}
		var list metav1.PartialObjectMetadataList
		list.SetGroupVersionKind(kind)
		if err := s.List(ctx, &list, c.scope(s)); err != nil {
			return nil
		}
		return namesIn(list.Items, func(o *metav1.PartialObjectMetadata) string { return o.Name })
	}
}

func (c *command) namespaces(ctx context.Context, _ []string) []string {
	s, err := c.open()
	if err != nil {
		return nil
	}
	var list corev1.NamespaceList
	_ = s.List(ctx, &list, client.Limit(500))
	return namesIn(list.Items, func(n *corev1.Namespace) string { return n.Name })
}

// nodes returns the names of the nodes that have an agent.
func (c *command) nodes(ctx context.Context, _ []string) []string {
	s, err := c.open()
	if err != nil {
		return nil
	}
	pods, _ := c.systemPods(ctx, s, agentName)
	return namesIn(pods, func(p *corev1.Pod) string { return p.Spec.NodeName })
}

func namesIn[T any](items []T, name func(*T) string) []string {
	var all []string
	for i := range items {
		all = append(all, name(&items[i]))
	}
	return all
}
