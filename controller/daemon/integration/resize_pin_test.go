package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// pinnedAgent is the agent of pg-1, on a machine with two NUMA nodes.
type pinnedAgent struct {
	in *agentpb.Instance
	// long makes a migration need force, and outlast its request.
	long bool
	// requests counts those that are no dry run.
	requests int
}

func (p *pinnedAgent) apply(r *agentpb.ApplyRequest) (*agentpb.ApplyReply, error) {
	reply := &agentpb.ApplyReply{Resources: p.in.Resources}
	unpin := r.GetPlacement().GetAllNodes()
	if p.long && !r.GetForce() && !unpin {
		reply.Reasons = []string{"migrating 100Gi of memory with 1000 processes takes about 4h, more than the limit of 10m"}
		return reply, nil
	}

	reply.Changes = []string{"cpuset.mems"}
	if r.GetDryRun() {
		return reply, nil
	}

	p.requests++
	switch {
	case unpin:
		p.report(false, "0-1", "")
	case p.long:
		p.report(true, "0-1", "its memory is migrating to NUMA node 1 (0% done, about 4h left)")
		return nil, status.Error(codes.DeadlineExceeded, "the request has timed out")
	default:
		p.report(false, "1", "")
	}
	return reply, nil
}

func (p *pinnedAgent) report(moving bool, nodes, message string) {
	p.in.Moving = moving
	p.in.Resources.MemoryNodes = nodes
	p.in.PlacementError = message
}

// newPin requests a pin of pg-1 to NUMA node 1, as the resize "grow".
func (w *world) newPin(long, force bool) *pinnedAgent {
	agent := &pinnedAgent{in: w.agents.nodes["n1"].reply.Instances[0], long: long}
	agent.report(false, "0-1", "")
	w.agents.pin = agent.apply

	w.newResize(func(z *v1alpha1.InstanceResize) {
		z.Spec.Target.Pods = []string{"pg-1"}
		z.Spec.Resources = v1alpha1.ResizeResources{}
		z.Spec.NUMA = &v1alpha1.NUMAPin{Node: new(int32(1)), Force: force}
	})
	return agent
}

func TestALongMigrationNeedsForce(t *testing.T) {
	w := newWorld(t)
	agent := w.newPin(true, false)

	z := w.turnsOf("grow")
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeAccepted, metav1.ConditionFalse, "LongMigration", "about 4h", "--force")
	require.Zero(t, agent.requests)
}

func TestAForcedMigrationIsFollowedByTheNextLeader(t *testing.T) {
	w := newWorld(t)
	agent := w.newPin(true, true)
	w.turnsOf("grow")

	w.after(2 * time.Hour)
	w.fresh()
	agent.report(true, "0-1", "its memory is migrating to NUMA node 1 (47% done, about 2h left)")
	z := w.turnsOf("grow")
	require.Equal(t, v1alpha1.ResizeRunning, z.Status.Phase)
	require.EqualValues(t, 47, z.Status.Percent)
	require.Contains(t, z.Status.Targets[0].Message, "about 2h left")

	w.experiment()
	w.chaos("lag")
	requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, "Resizing")

	agent.report(false, "0-1", "it is not placed yet") // the agent has restarted
	require.Equal(t, v1alpha1.ResizeRunning, w.turnsOf("grow").Status.Phase)

	agent.report(false, "1", "")
	require.Equal(t, v1alpha1.ResizeDone, w.turnsOf("grow").Status.Phase)
	require.Equal(t, 1, agent.requests)
}

func TestAFailedMigrationIsNotRepeated(t *testing.T) {
	w := newWorld(t)
	agent := w.newPin(true, true)
	w.turnsOf("grow")

	agent.report(false, "0-1", "NUMA node 1 is full")
	w.turnsOf("grow")
	z := w.turnsOf("grow")
	require.Equal(t, v1alpha1.ResizeFailed, z.Status.Phase)
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "NotPinned", "is full")
	require.Equal(t, 1, agent.requests)
}

func TestAnAbortStopsAMigration(t *testing.T) {
	w := newWorld(t)
	agent := w.newPin(true, true)
	w.turnsOf("grow")

	w.abort()
	z := w.turnsOf("grow")
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "Aborted", "by alice", "unpinned")
	require.False(t, agent.in.Moving)
}

func TestAPinNeedsTheApprovalOfAResize(t *testing.T) {
	w := fourEyesWorld(t)
	agent := w.newPin(false, false)
	w.submit("alice", nil, w.resized("grow"))
	require.Equal(t, "pg-1", w.turnsOf("grow").Status.Next)

	changeAs(w, "alice", w.resized("grow"), func(z *v1alpha1.InstanceResize) { z.Spec.Approved = []string{"pg-1"} })
	w.turnsOf("grow")
	require.Zero(t, agent.requests)

	changeAs(w, "bob", w.resized("grow"), func(z *v1alpha1.InstanceResize) { z.Spec.Reapproved = []string{"pg-1"} })
	z := w.turnsOf("grow")
	require.Equal(t, v1alpha1.ResizeDone, z.Status.Phase)
	require.Equal(t, "alice", z.Status.RequestedBy)
	require.Equal(t, "bob", z.Status.Targets[0].ApprovedBy)
}

func TestAPinWaitsForAnExperimentInItsCluster(t *testing.T) {
	w := newWorld(t)
	w.experiment()
	w.chaos("lag")
	agent := w.newPin(false, false)

	w.resizeTurn("grow")
	requireCondition(t, w.resized("grow").Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "Waiting", "lag")

	w.abort()
	requireCondition(t, w.turnsOf("grow").Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "Aborted",
		"nothing was changed")
	require.Zero(t, agent.requests)
}
