package node

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/chaos"
)

// completionTimeout is how long a shell waits for the agent when it completes a name.
const completionTimeout = time.Second

// completions maps command paths to one completion function per argument.
func (c *client) completions() map[string][]func(context.Context) []string {
	kinds := func(context.Context) (names []string) {
		for _, k := range chaos.Kinds() {
			names = append(names, k.Name)
		}
		return names
	}
	all := map[string][]func(context.Context) []string{
		"fault start": {kinds, c.instanceNames}, "fault explain": {kinds, c.instanceNames}, "fault stop": {c.faultNames},
	}
	for _, command := range []string{"pin", "resize", "top", "explain", "sessions", "query-plan", "records", "profile", "advise", "numa"} {
		all[command] = []func(context.Context) []string{c.instanceNames}
	}
	return all
}

// complete registers the completion functions on the subcommands of root.
func (c *client) complete(root *cobra.Command) {
	for path, arguments := range c.completions() {
		cmd, _, _ := root.Find(strings.Fields(path)) // a test checks that every path exists
		cmd.ValidArgsFunction = func(cmd *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
			if len(args) >= len(arguments) {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			return arguments[len(args)](cmd.Context()), cobra.ShellCompDirectiveNoFileComp
		}
	}
}

// instanceNames returns the names of this node's instances, with IDs in place of ambiguous names.
func (c *client) instanceNames(ctx context.Context) []string {
	return uniqueNames(c.quickStatus(ctx).GetInstances())
}

// uniqueNames returns the name of each instance, or its ID if the name is ambiguous.
func uniqueNames(all []*agentpb.Instance) []string {
	times := map[string]int{}
	for _, i := range all {
		times[i.GetName()]++
	}

	var names []string
	for _, i := range all {
		name := i.GetName()
		if times[name] > 1 {
			name = i.GetId()
		}
		names = append(names, name)
	}
	return names
}

// faultNames returns the UIDs of the faults that have not ended.
func (c *client) faultNames(ctx context.Context) []string {
	var names []string
	for _, f := range c.quickStatus(ctx).GetFaults() {
		if f.GetPhase() != "ended" {
			names = append(names, f.GetUid())
		}
	}
	return names
}

// quickStatus returns the agent's status, or nil if the agent does not respond within the completion timeout.
func (c *client) quickStatus(ctx context.Context) (s *agentpb.StatusReply) {
	ctx, cancel := context.WithTimeout(ctx, completionTimeout)
	defer cancel()
	_ = c.call(ctx, func(ctx context.Context, a agentpb.AgentClient) (err error) {
		s, err = a.Status(ctx, &agentpb.StatusRequest{})
		return err
	})
	return s
}
