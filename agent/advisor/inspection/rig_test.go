package inspection

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/database/budget"
)

const testID = "shop/orders-0/db"

// node runs a Tracker with one instance, as the agent's ticks do.
type node struct {
	*Tracker
	t    *testing.T
	stop func()

	mu sync.Mutex
	in state.InstanceStatus
}

func instanceOf(engine state.Engine) state.InstanceStatus {
	return state.InstanceStatus{
		Instance:  state.Instance{ID: testID, Engine: engine, Declared: &state.Declared{Probe: state.ProbeSpec{Inspect: true}}},
		Resources: state.Resources{MemoryLimitBytes: 1 << 30},
		Active: &state.Active{
			Up: new(true), Role: state.RolePrimary, Supplies: []state.Supply{{Kind: state.SupplyConnections, Used: 1, Limit: 100}},
		},
		Statements: &state.Statements{Digests: []state.Digest{{ID: state.DigestNone}}},
	}
}

func startNode(t *testing.T, engine state.Engine, dir string, dial Dial) *node {
	n := &node{t: t, in: instanceOf(engine)}
	budgets := &budget.Ledger{Latest: n.snapshot}
	n.Tracker = New(Config{
		StateDir: cmp.Or(dir, t.TempDir()), Log: slog.Default(), Budgets: budgets,
		Dial: func(ctx context.Context, in *state.Instance, database string) (_ activeprobe.Conn, user string, _ error) {
			c, err := activeprobe.Charged(ctx, budgets.Of(in.ID), func() (c activeprobe.Conn, err error) {
				c, user, err = dial(ctx, in, database)
				return c, err
			})
			return c, user, err
		},
		Plan: func(string, string) *agentpb.ExecutionPlan { return nil },
	})
	ctx, cancel := context.WithCancel(context.Background())
	n.Update(ctx, n.snapshot())
	var ticks sync.WaitGroup
	ticks.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
			n.Update(ctx, n.snapshot())
		}
		n.Close()
	})
	n.stop = func() {
		cancel()
		ticks.Wait()
	}
	t.Cleanup(n.stop)
	return n
}

func (n *node) snapshot() *state.Snapshot {
	n.mu.Lock()
	defer n.mu.Unlock()
	return &state.Snapshot{Time: time.Now(), Instances: []state.InstanceStatus{n.in}}
}

// setting is what a test changes in the declaration and the measurements.
type setting struct {
	policy   *agentpb.InspectionPolicy
	grade    state.Grade
	role     string
	limit    int64
	networks string
}

func (n *node) set(s setting) {
	text, err := json.Marshal(cmp.Or(s.policy, &agentpb.InspectionPolicy{}))
	require.NoError(n.t, err)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.in = instanceOf(n.in.Engine)
	d := n.in.Declared
	d.Inspection = state.InspectionPolicy(text)
	d.Alerting.Grade = s.grade
	d.Sessions.ExpectedNetworks = s.networks
	n.in.Active.Role = cmp.Or(s.role, state.RolePrimary)
	n.in.Resources.MemoryLimitBytes = cmp.Or(s.limit, 1<<30)
}

// inspect waits for a new result.
func (n *node) inspect() *agentpb.InspectReply {
	for r := (&agentpb.InspectRequest{Refresh: true}); ; r.Refresh = false {
		if reply := n.Request(n.t.Context(), &n.snapshot().Instances[0].Instance, r); !reply.Running {
			return reply
		}
	}
}

func checkOf(t *testing.T, reply *agentpb.InspectReply, name string) *agentpb.CheckResult {
	t.Helper()
	i := slices.IndexFunc(reply.Checks, func(c *agentpb.CheckResult) bool { return c.Name == name })
	require.GreaterOrEqual(t, i, 0, "no check %s: %s", name, reply.Unavailable)
	return reply.Checks[i]
}

func namesWith(reply *agentpb.InspectReply, result string) (names []string) {
	for _, c := range reply.Checks {
		if c.Result == result {
			names = append(names, c.Name)
		}
	}
	return names
}
