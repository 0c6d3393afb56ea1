package node

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/units"
)

// moveLatencyTimeout is how long to wait for the latency after a NUMA move. It covers one full 10s measurement
// interval and the agent's next refresh.
const moveLatencyTimeout = 30 * time.Second

// progressInterval is the interval between checks of a migration's progress.
const progressInterval = 2 * time.Second

// pin applies a placement. If memory migrates, it also prints the effect on statement latency.
func (c *client) pin(ctx context.Context, r *agentpb.ApplyRequest) error {
	var reply *agentpb.ApplyReply
	if err := c.callWithTimeout(ctx, func(ctx context.Context, a agentpb.AgentClient) (err error) {
		if c.format != "json" && !r.GetDryRun() {
			defer c.showMigration(ctx, a, r.GetInstance())()
		}
		reply, err = a.Apply(ctx, r)
		return err
	}); err != nil {
		return err
	}

	if c.format == "json" {
		c.awaitMoveLatency(ctx, reply)
		return c.json(reply)
	}
	if err := c.printReply(r, reply); err != nil {
		return err
	}

	c.awaitMoveLatency(ctx, reply)
	if impact := latencyImpact(reply.GetLastMove()); impact != "" {
		fmt.Fprintln(c.out, impact)
	}
	return nil
}

// showMigration prints each change in the progress of an instance's migration, until stop is called.
func (c *client) showMigration(ctx context.Context, a agentpb.AgentClient, instance string) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for shown := ""; ; {
			select {
			case <-ctx.Done():
				return
			case <-time.After(progressInterval):
			}

			s, _ := a.Status(ctx, &agentpb.StatusRequest{}) // the pin itself reports errors
			for _, in := range s.GetInstances() {
				now := in.GetPlacementError()
				if (in.GetId() == instance || in.GetName() == instance) && in.GetMoving() && now != "" && now != shown {
					fmt.Fprintln(c.out, now)
					shown = now
				}
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// awaitMoveLatency waits until the agent has measured the statement latency after a move, if there were
// statements before it. The move is already complete, so a timeout or interrupt is not an error.
func (c *client) awaitMoveLatency(ctx context.Context, reply *agentpb.ApplyReply) {
	ctx, cancel := context.WithTimeout(ctx, moveLatencyTimeout)
	defer cancel()
	for reply.GetLastMove().GetBefore() != nil && reply.GetLastMove().GetAfter() == nil {
		select {
		case <-ctx.Done():
			return
		case <-time.After(pollInterval):
		}

		_ = c.call(ctx, func(ctx context.Context, a agentpb.AgentClient) error { // the loop retries on error
			s, err := a.Status(ctx, &agentpb.StatusRequest{})
			for _, in := range s.GetInstances() {
				if in.GetId() == reply.GetInstance() && proto.Equal(in.GetLastMove().GetBegan(), reply.GetLastMove().GetBegan()) &&
					in.LastMove != nil {
					reply.LastMove = in.LastMove
				}
			}
			return err
		})
	}
}

// latencyImpact formats the statement latency before, during and after a move. It returns "" if none was
// measured.
func latencyImpact(m *agentpb.LastMove) string {
	var parts []string
	for _, p := range []struct {
		when string
		took *agentpb.StatementTimes
	}{{"before the move", m.GetBefore()}, {"during it", m.GetDuring()}, {"after it", m.GetAfter()}} {
		if p.took != nil {
			parts = append(parts, fmt.Sprintf("p99 %s (median %s) %s", units.RoundedDuration(p.took.GetP99().AsDuration()),
				units.RoundedDuration(p.took.GetP50().AsDuration()), p.when))
		}
	}

	if len(parts) == 0 {
		return ""
	}
	return "statements: " + strings.Join(parts, ", ")
}

// printMoves prints the latency impact of each instance's last NUMA move, if there is one.
func (c *client) printMoves(in []*agentpb.Instance) {
	for _, i := range in {
		if impact := latencyImpact(i.GetLastMove()); impact != "" {
			fmt.Fprintf(c.out, "\n%s moved to NUMA node %s at %s\n  %s\n", i.GetName(), i.GetLastMove().GetTo(),
				i.GetLastMove().GetBegan().AsTime().Format("2006-01-02 15:04 UTC"), impact)
		}
	}
}
