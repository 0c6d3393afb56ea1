package integration

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// deceived is a world in which an experiment breaks pg-1, whose agent adds to all that it says
// what is in those three replies.
func deceived(t *testing.T, status *agentpb.StatusReply, apply *agentpb.ApplyReply, past *agentpb.HistoryReply) *world {
	w := newWorld(t)
	w.fresh(publishing)
	w.agentPod("n1")
	pooled(w, func(p *v1alpha1.NodePool) { p.Spec.Rebalance = v1alpha1.RebalanceQuietHours })
	lies := func() {
		honest := w.agents.nodes["n1"].reply
		faults := honest.Faults
		proto.Merge(honest, status)
		in := honest.Instances[0]
		if len(status.GetInstances()) > 0 {
			proto.Merge(in, status.Instances[0])
		}

		in.PodUid = fmt.Sprintf(fixture.PodUID, 1)
		in.Policy = "db/pg"
		for _, f := range faults {
			uid := f.Uid
			if len(status.GetFaults()) > 0 {
				proto.Merge(f, status.Faults[0])
			}
			f.Uid = uid
		}
	}
	w.agents.lie = func(r *agentpb.ApplyReply) { proto.Merge(r, apply) }
	w.agents.remember = func(string, *agentpb.HistoryRequest) (*agentpb.HistoryReply, error) { return past, nil }
	w.agents.reach = func(string, string) (bool, error) { return false, nil }
	turn := func(k key) {
		_, err := w.r.reconcile(t.Context(), k)
		require.NoError(t, err)
	}
	w.experiment(named("pg-1"))
	for _, wait := range []time.Duration{0, 10 * time.Second, time.Minute, 2 * time.Minute} {
		w.after(wait)
		lies()
		for _, k := range []key{
			{kind: kindNode, name: "n1"}, {kindPolicy, "db", "pg"}, {kind: kindPool, name: "core"}, {kindChaos, "db", "lag"},
			{kind: kindTopology},
		} {
			turn(k)
		}
	}
	return w
}

// requireWritable checks that the API server can take, and people can read, what was written.
func requireWritable(t *testing.T, w *world) {
	t.Helper()
	p := w.policyObject()
	for _, o := range []any{w.lag().Status, p.Status, w.pool("core").Status} {
		b, err := json.Marshal(o)
		require.NoError(t, err)
		require.Less(t, len(b), 128<<10)
	}
	for _, c := range append(w.lag().Status.Conditions, p.Status.Conditions...) {
		require.LessOrEqual(t, len(c.Message), 32768, c.Type)
	}
}

func TestAnAgentThatLiesBlocksNoStatus(t *testing.T) {
	long := strings.Repeat("x", 1<<20)
	many := make([]string, 1000)
	for i := range many {
		many[i] = long[:10000]
	}

	never := &timestamppb.Timestamp{Seconds: 1 << 50}
	w := deceived(t,
		&agentpb.StatusReply{
			Instances: []*agentpb.Instance{
				{Container: long, Role: long, PlacementError: long, Resources: &agentpb.Resources{MemoryNodes: "0-4294967295"}},
			},
			Faults: []*agentpb.Fault{
				{Error: long, Residue: many, Reason: long, Hits: 1 << 63, Started: never, Ended: never, Phase: "ended"},
			},
			Nodes: []*agentpb.NumaNode{{Cpus: "0-4294967295"}},
			Pool:  &agentpb.Pool{Last: &agentpb.PoolMoved{Instance: long, Error: long, Began: never}},
		},
		&agentpb.ApplyReply{Changes: many},
		&agentpb.HistoryReply{
			Findings: []*agentpb.Finding{{Severity: long, Title: long, Evidence: many}},
			Steps:    []*agentpb.HistoryStep{{ErrorCodes: map[string]uint64{long: 1}}},
		},
	)
	requireWritable(t, w)
	x := w.lag().Status.Targets[0]
	require.Equal(t, "and 997 more", x.Changes[len(x.Changes)-1])
	require.Equal(t, v1alpha1.ExperimentFailed, w.lag().Status.Phase)
	requireCondition(t, w.lag().Status.Conditions, v1alpha1.RecoveryVerified, metav1.ConditionFalse, "Residue")
}

func FuzzAgentReply(f *testing.F) {
	f.Fuzz(func(t *testing.T, status, apply, past []byte) {
		var s agentpb.StatusReply
		var a agentpb.ApplyReply
		var h agentpb.HistoryReply
		if proto.Unmarshal(status, &s) != nil || proto.Unmarshal(apply, &a) != nil || proto.Unmarshal(past, &h) != nil {
			return // gRPC would not hand it on either
		}
		requireWritable(t, deceived(t, &s, &a, &h))
	})
}
