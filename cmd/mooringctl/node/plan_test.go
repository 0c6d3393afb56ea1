package node

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

type planning struct {
	agentpb.UnimplementedAgentServer
	moves []*agentpb.PlannedMove
}

func (p *planning) Plan(context.Context, *agentpb.PlanRequest) (*agentpb.PlanReply, error) {
	return &agentpb.PlanReply{Moves: p.moves}, nil
}

func TestPlanShowsGainCostAndTime(t *testing.T) {
	monday := timestamppb.New(time.Date(2026, 3, 9, 2, 0, 0, 0, time.UTC))
	socket := serve(t, &planning{moves: []*agentpb.PlannedMove{
		{Instance: "shop/orders-1/pg",
			From:      "0",
			To:        1,
			Gain:      "memory promised on node 0 falls from 92 % to 61 % (yellow line 80 %)",
			Bytes:     24 << 30,
			Takes:     durationpb.New(96400 * time.Millisecond),
			NodePool:  "core",
			NotNow:    "it was pinned by hand, until it is given back all nodes",
			QuietFrom: monday},
		{
			Instance:  "/db/cache",
			From:      "0-1",
			To:        0,
			Gain:      "1 more of 16 CPUs and 64 GiB would have room",
			Bytes:     3 << 30,
			QuietFrom: monday,
		},
	}})
	code, stdout, stderr := ctl(socket, "plan")
	require.Zero(t, code, stderr)
	require.Equal(t, `mooringctl pin shop/orders-1/pg --node 1
  gain: memory promised on node 0 falls from 92 % to 61 % (yellow line 80 %)
  cost: copy 24Gi of memory to NUMA node 1, which takes about 1m36s
  when: NodePool "core" will start this move later: it was pinned by hand, until it is given back all nodes
mooringctl pin /db/cache --node 0
  gain: 1 more of 16 CPUs and 64 GiB would have room
  cost: copy 3Gi of memory to NUMA node 0; duration unknown until this agent has migrated memory once
  when: manual; the instance's next quiet hour starts on Monday at 02:00 UTC
`, stdout)

	code, stdout, stderr = ctl(socket, "plan", "-o", "json")
	require.Zero(t, code, stderr)
	var reply struct {
		Moves []struct{ Instance, Gain, NodePool, NotNow string }
	}
	require.NoError(t, json.Unmarshal([]byte(stdout), &reply))
	require.Equal(t, "core", reply.Moves[0].NodePool)
}

func TestAPlanOfNothingSaysSo(t *testing.T) {
	code, stdout, stderr := ctl(serve(t, &planning{}), "plan")
	require.Zero(t, code, stderr)
	require.Equal(t, "No moves are recommended.\n", stdout)
}
