package node

import (
	"context"
	"io"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
)

func (c *client) queryPlanCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "query-plan [INSTANCE] DIGEST",
		Short: "Show the execution plan of a statement, its earlier plans and index advice",
		Long: "query-plan asks the server for the plan of a digest from `mooringctl explain` or `top`. It never executes\n" +
			"the statement, and creates no index. You can omit INSTANCE if the node has exactly one instance.\n\n" +
			"It needs an active probe with plans enabled. The exit status is 1 if there is no current plan.",
		Example: "  mooringctl query-plan orders-db 3f1c9a0b7d2e4c56",
		Args:    cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, cancel := context.WithTimeout(cmd.Context(), c.timeout)
			defer cancel()
			return c.connect(ctx, func(ctx context.Context, conn *grpc.ClientConn) error { return c.queryPlan(ctx, conn, args) })
		},
	}
}

func (c *client) queryPlan(ctx context.Context, conn *grpc.ClientConn, args []string) error {
	last := len(args) - 1
	instance, err := namedOrOnlyInstance(ctx, agentpb.NewAgentClient(conn), args[:last])
	if err != nil {
		return err
	}

	r, err := agentpb.NewPlansClient(conn).QueryPlan(ctx, &agentpb.QueryPlanRequest{Instance: instance, Digest: args[last], Refresh: true})
	switch {
	case err != nil:
	case c.format == "json":
		err = c.json(r)
	default:
		view := screen.QueryPlan{Columns: screen.Columns(c.out, 110), Now: time.Now()}
		_, err = io.WriteString(c.out, screen.Sections(view.Sections(r)...))
	}

	if err == nil && r.GetUnavailable() != "" {
		return &agentError{codes.FailedPrecondition, "no current plan: " + r.GetUnavailable()}
	}
	return err
}
