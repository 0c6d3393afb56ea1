// Package diagnose implements the commands top, sessions, diagnose, incidents, records, query-plan and compare, which
// get data from the controller.
package diagnose

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// request is one invocation of a command.
type request struct {
	*plugin.Client
	session *plugin.Session
	spec    query.PeriodRequest
}

// command adds the selection of instances to cmd.
func command(c *plugin.Client, cmd *cobra.Command, run func(context.Context, *request) error) *cobra.Command {
	r := &request{Client: c}
	cmd.Long += "\n\nWithout POD and --policy, it covers the namespace. It requires the ClusterRole mooring-diagnose there."
	cmd.Args = cobra.MaximumNArgs(1)
	cmd.Flags().StringVar(&r.spec.Policy, "policy", "", "select the instances of this DatabasePolicy or database")
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if c.AllNamespaces {
			return plugin.Invalidf("%s does not support --all-namespaces: select one with -n", cmd.Name())
		}
		if len(args) > 0 {
			r.spec.Pod = strings.TrimPrefix(args[0], "pod/")
			if r.spec.Pod == "" || strings.Contains(r.spec.Pod, "/") {
				return plugin.Invalidf("%q is not a pod name: use -n for a namespace and --policy for a policy", args[0])
			}
		}

		r.session, err = c.Open()
		if err != nil {
			return err
		}

		return run(cmd.Context(), r)
	}
	return cmd
}

// ask sends a query about the user's namespace.
func ask[Request, Reply any](ctx context.Context, r *request, kind query.Kind[Request, Reply], spec Request) (Reply, error) {
	reply, err := kind.Ask(ctx, r.Queries(r.session), r.session.Namespace, spec)
	return reply, r.APIError(strings.ToLower(string(kind.Type)), err)
}

// show sends a query and prints the reply, as the given sections unless -o is set.
func show[Request any](
	ctx context.Context, r *request, kind query.Kind[Request, *query.Reply], spec Request, sections func(*query.Reply) []string,
) error {
	reply, err := ask(ctx, r, kind, spec)
	if err != nil {
		return err
	}

	for _, d := range reply.Databases {
		d.Conclude()
	}

	r.addLogs(ctx, reply)
	if err := r.Print(reply, func() error {
		_, err := fmt.Fprint(r.Out, screen.Sections(sections(reply)...))
		return err
	}); err != nil {
		return err
	}
	return incomplete(failures(reply))
}

func failures(reply *query.Reply) (lines []string) {
	for _, d := range reply.Databases {
		for _, m := range d.Members() {
			listed := slices.ContainsFunc(reply.Instances, func(in query.Instance) bool { return in.Name == m.Name })
			if m.Error != "" && !listed {
				lines = append(lines, m.Name+": "+m.Error)
			}
		}
		for _, gap := range d.Gaps {
			if !slices.Contains(reply.MissingNodes, gap.Node) {
				lines = append(lines, fmt.Sprintf("%s: the sums lack its earlier history on node %q", gap.Member, gap.Node))
			}
		}
	}

	for _, in := range reply.Instances {
		if in.Error != "" {
			lines = append(lines, in.Name+": "+in.Error)
		}
	}

	for _, node := range reply.MissingNodes {
		lines = append(lines, fmt.Sprintf("the result lacks node %q: run `kubectl mooring status` to check its agent", node))
	}
	return lines
}

// incomplete fails the command if data is missing, so that a script does not take that for health.
func incomplete(failures []string) error {
	if len(failures) == 0 {
		return nil
	}
	return plugin.Failf("%s", strings.Join(failures, "\n"))
}
