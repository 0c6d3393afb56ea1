package node

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// profiled answers for one instance, of a node with lines or without.
type profiled struct {
	agentpb.UnimplementedAgentServer
	pool  *agentpb.Pool
	asked *agentpb.AdviseRequest
}

func (p *profiled) Status(context.Context, *agentpb.StatusRequest) (*agentpb.StatusReply, error) {
	return &agentpb.StatusReply{NodeName: "n1", Pool: p.pool}, nil
}

func (p *profiled) Profile(_ context.Context, r *agentpb.ProfileRequest) (*agentpb.ProfileReply, error) {
	if r.GetInstance() != "orders" {
		return nil, status.Error(codes.FailedPrecondition, "no profile yet")
	}
	hours := make([]*agentpb.ProfiledHour, 168)
	for i := range hours {
		hours[i] = &agentpb.ProfiledHour{Known: true, P95: 1500, Max: 1600}
	}
	return &agentpb.ProfileReply{
		Instance:  "shop/orders-0/pg",
		Resources: []*agentpb.ProfiledResource{{Name: "cpu", KnownHours: 168, Hours: hours}},
	}, nil
}

func (p *profiled) Advise(_ context.Context, r *agentpb.AdviseRequest) (*agentpb.AdviseReply, error) {
	p.asked = r
	return &agentpb.AdviseReply{
		Advice: []*agentpb.Advice{{Instance: "shop/orders-0/pg", Kind: "lower", Resource: "cpu", Limit: 8000, Proposed: 2000}},
	}, nil
}

func TestAWeekAdviceAndLinesAreShown(t *testing.T) {
	node := int32(1)
	p := &profiled{pool: &agentpb.Pool{
		Class: "standard",
		Places: []*agentpb.PoolPlace{
			{Resource: "cpu", Committed: 2500, Capacity: 12000, Blue: 0.6, Yellow: 0.75, Red: 0.9, Level: "free"},
			{
				NumaNode:  &node,
				Resource:  "memory",
				Committed: 14 << 30,
				Capacity:  16 << 30,
				Blue:      0.7,
				Yellow:    0.8,
				Red:       0.88,
				Level:     "yellow",
			},
		},
		Moves: []*agentpb.PoolMove{{Instance: "shop/orders-0/pg", From: 1, To: 0, Bytes: 3 << 30}},
	}}
	socket := serve(t, p)
	for args, says := range map[string][]string{
		"profile orders": {"shop/orders-0/pg", "Mon  ██", "Monday 00:00 UTC", "168 of 168 hours"},
		"advise orders --early": {
			"LOWER cpu of shop/orders-0/pg from 8.00 CPUs to 2.00 CPUs", "Recommendations are not applied automatically",
		},
		"pool": {
			"density class standard", "machine      cpu       2500m      12        21%    60%   75%     90%  -", "NUMA node 1", "88%",
			"yellow", "mooringctl pin shop/orders-0/pg --node 0", "3Gi of memory would move",
		},
	} {
		t.Run(args, func(t *testing.T) {
			code, stdout, stderr := ctl(socket, strings.Fields(args)...)
			require.Zero(t, code, stderr)
			for _, s := range says {
				require.Contains(t, stdout, s)
			}
			code, stdout, stderr = ctl(socket, append(strings.Fields(args), "-o", "json")...)
			require.Zero(t, code, stderr)
			require.True(t, json.Valid([]byte(stdout)), stdout)
		})
	}

	require.True(t, p.asked.GetEarly())
	require.Equal(t, "orders", p.asked.GetInstance())
	code, _, stderr := ctl(socket, "profile", "ledger")
	require.Equal(t, 1, code)
	require.Contains(t, stderr, "no profile yet")
	_, stdout, _ := ctl(serve(t, &profiled{}), "pool")
	require.Contains(t, stdout, "--pool-class")
}

func TestPoolSaysWhenAnInstanceIsMoved(t *testing.T) {
	saturday := timestamppb.New(time.Date(2026, 3, 7, 2, 0, 0, 0, time.UTC))
	for says, row := range map[string]struct {
		rebalance bool
		move      *agentpb.PoolMove
		last      *agentpb.PoolMoved
	}{
		"the instance has no known quiet hour":                           {move: &agentpb.PoolMove{}},
		"the instance's next quiet hour starts on Saturday at 02:00 UTC": {move: &agentpb.PoolMove{QuietFrom: saturday}},
		`NodePool "core" will start this move in the next few minutes`:   {true, &agentpb.PoolMove{Now: true}, nil},
		`NodePool "core" will start this move later: it was pinned`:      {true, &agentpb.PoolMove{NotNow: "it was pinned by hand"}, nil},
		"from NUMA node 1 to 0, 2026-03-07 02:00 UTC: done": {
			true, &agentpb.PoolMove{}, &agentpb.PoolMoved{From: 1, Began: saturday},
		},
		"02:00 UTC: memory is migrating": {
			true, &agentpb.PoolMove{}, &agentpb.PoolMoved{From: 1, Began: saturday, Moving: true},
		},
		"02:00 UTC: failed: node 0 lacks 3 MiB of memory": {
			true, &agentpb.PoolMove{}, &agentpb.PoolMoved{From: 1, Began: saturday, Error: "node 0 lacks 3 MiB of memory"},
		},
	} {
		code, stdout, stderr := ctl(serve(t, &profiled{pool: &agentpb.Pool{
			Class: "standard", NodePool: "core", Rebalance: row.rebalance, Moves: []*agentpb.PoolMove{row.move}, Last: row.last,
		}}), "pool")
		require.Zero(t, code, stderr)
		require.Contains(t, stdout, says)
	}
}
