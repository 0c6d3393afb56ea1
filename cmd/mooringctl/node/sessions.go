package node

import (
	"context"
	"io"

	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
)

func (c *client) sessionsCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "sessions [INSTANCE]",
		Short: "Show active sessions, who blocks whom, and the load by user and client",
		Long: "sessions lists the sessions that are running a statement or are idle in a transaction. You can omit\n" +
			"INSTANCE if the node has exactly one instance.\n\n" +
			"With an active probe, the server names the blockers. Otherwise they are a guess. Mooring never ends\n" +
			"a session.",
		Example: "  mooringctl sessions\n  mooringctl sessions orders-db -o json",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.callWithTimeout(cmd.Context(), func(ctx context.Context, a agentpb.AgentClient) error {
				instance, err := namedOrOnlyInstance(ctx, a, args)
				if err != nil {
					return err
				}

				r, err := a.Sessions(ctx, &agentpb.SessionsRequest{Instance: instance})
				if err != nil {
					return err
				}
				if c.format == "json" {
					return c.json(r)
				}

				_, err = io.WriteString(c.out, screen.Sessions(r))
				return err
			})
		},
	}
}
