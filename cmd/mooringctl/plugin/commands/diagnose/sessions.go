package diagnose

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// NewSessionsCommand returns the sessions command.
func NewSessionsCommand(c *plugin.Client) *cobra.Command {
	return command(c, &cobra.Command{
		Use:   "sessions [POD]",
		Short: "Show active sessions and who blocks whom",
		Long: "sessions lists blockers, the sessions that run a statement or are idle in a transaction, and the load by\n" +
			"user, database, application and client. Clients in the same namespace appear with their workload.",
		Example: "  " + c.Name + " sessions -n shop orders-0",
	}, func(ctx context.Context, r *request) error {
		return show(ctx, r, query.KindSessions, r.spec.Selection, func(reply *query.Reply) (sections []string) {
			for _, in := range reply.Instances {
				if in.Sessions.Value != nil {
					in.Sessions.Value.Instance = in.Name
					sections = append(sections, screen.Sessions(in.Sessions.Value))
				}
			}
			return sections
		})
	})
}
