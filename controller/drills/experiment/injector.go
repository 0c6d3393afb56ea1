package experiment

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/leader"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// silentTimeout is how long an agent may take to report an expired fault. Large machines take minutes to boot.
const silentTimeout = 10 * time.Minute

// injector starts, renews, resumes and stops faults on the agents.
type injector struct {
	kube    *kube.Client
	agents  Agents
	planner *Planner
	term    *leader.Term

	mu sync.Mutex
	// renewed is when this process last sent each fault to its agent, by fault UID.
	renewed map[string]time.Time
}

func (inj *injector) forget(uid string) {
	inj.mu.Lock()
	defer inj.mu.Unlock()
	delete(inj.renewed, uid)
}

// leased reports whether agents stop the experiment's faults when the controller is lost.
func leased(e *v1alpha1.ChaosExperiment) bool {
	return e.Spec.OnControlLoss != v1alpha1.ContinueUntilDeadline && !lifecycle.TakesNodeDown(&e.Spec.Fault)
}

// request builds the request for one target's fault. Repeating it renews the lease.
func request(e *v1alpha1.ChaosExperiment, t *v1alpha1.ChaosTargetStatus, notAfter time.Time) *agentpb.ApplyRequest {
	kind, params := faultspec.Of(&e.Spec.Fault)
	if len(t.Peers) > 0 {
		params["peers"] = strings.Join(t.Peers, ",")
	}

	spec := &agentpb.FaultSpec{Kind: kind, Params: params, Duration: durationpb.New(e.Spec.Duration.Duration)}
	if !notAfter.IsZero() {
		spec.NotAfter = timestamppb.New(notAfter)
	}
	if leased(e) {
		spec.Lease = durationpb.New(faultspec.Lease)
	}
	return &agentpb.ApplyRequest{Uid: t.FaultUID, Instance: t.Instance, PodUid: t.UID, Desired: &agentpb.ApplyRequest_Fault{Fault: spec}}
}

// observeAll copies the agents' reports into the targets' status.
func (inj *injector) observeAll(t *run) {
	for i := range t.targets() {
		x := &t.targets()[i]
		if lifecycle.TargetEnded(x) {
			continue
		}

		s, err := inj.agents.Status(x.Node)
		t.seen[i] = s
		if s.Reply == nil {
			t.silent[i] = err
			if lifecycle.TakesNodeDown(&t.e.Spec.Fault) && x.State == v1alpha1.ChaosActive {
				x.Message = "the node is down, or its agent has not restarted yet"
			}
			continue
		}

		x.Message = ""
		if f := lifecycle.FindFault(s.Reply, x.FaultUID); f != nil {
			observe(x, f)
		} else if lost(x, s) {
			x.State = v1alpha1.ChaosEnded
			x.Reason = lifecycle.EndUnknown
			x.Recovered = false
			x.Message = "the agent restarted and has no record of the fault: the fault has ended, but its end time is unknown"
		}
	}
}

// lost reports whether an agent restarted without its records. The fault then ended with the previous agent.
func lost(x *v1alpha1.ChaosTargetStatus, s fleet.Status) bool {
	const margin = 3 * time.Second // the content of a status can be older than its timestamp
	return (x.State == v1alpha1.ChaosActive || x.State == v1alpha1.ChaosStuck) && x.StartedAt != nil &&
		s.Reply.GetTime().AsTime().After(x.StartedAt.Add(margin))
}

func observe(x *v1alpha1.ChaosTargetStatus, f *agentpb.Fault) {
	// Keep the first reported start time, because a later step of the node's clock would shift it.
	if (x.StartedAt == nil || x.State == v1alpha1.ChaosPending) && f.GetStarted().IsValid() && f.GetStarted().AsTime().Unix() > 0 {
		x.StartedAt = kube.MicroTime(f.GetStarted().AsTime())
	}
	if f.GetDeadline().IsValid() && f.GetDeadline().AsTime().Unix() > 0 {
		x.Deadline = kube.MicroTime(f.GetDeadline().AsTime())
	}

	x.Hits = max(x.Hits, int64(f.GetHits()))
	x.Message = kube.Clip(f.GetError())
	if f.GetPhase() != "" { // the fault has started, so clear the previous attempt's result
		x.Reason = ""
		x.EndedAt = nil
		x.Recovered = false
	}

	switch f.GetPhase() {
	case "active":
		x.State = v1alpha1.ChaosActive
	case "stuck":
		x.State = v1alpha1.ChaosStuck
	case "ended":
		x.State = v1alpha1.ChaosEnded
		x.Reason = kube.Clip(f.GetReason())
		x.Residue = kube.ClipList(f.GetResidue(), 32)
		x.Recovered = f.GetVerified() && len(f.GetResidue()) == 0
		if f.GetEnded().IsValid() && f.GetEnded().AsTime().Unix() > 0 {
			x.EndedAt = kube.MicroTime(f.GetEnded().AsTime())
		}
		if !f.GetVerified() && x.Message == "" && x.Reason != lifecycle.EndDone {
			x.Message = "the agent could not verify the rollback"
		}
	}
}

// act starts, renews or stops the faults of all targets concurrently. If one fails to start, it stops all.
func (inj *injector) act(ctx context.Context, t *run) {
	starting := t.starting()
	if !t.ending() {
		t.eachLive(func(i int, x *v1alpha1.ChaosTargetStatus) {
			switch {
			case x.State == v1alpha1.ChaosPending && t.blocked != nil:
				x.Message = kube.Clip("not started: " + t.blocked.Message)
			case x.State == v1alpha1.ChaosPending && starting && t.late(0):
			case x.State == v1alpha1.ChaosPending:
				t.failed[i] = inj.start(ctx, t, x, t.seen[i].Session)
			case x.State == v1alpha1.ChaosActive && inj.known(t, i) && inj.renewDue(t, x):
				inj.renew(ctx, t, x, t.seen[i].Session)
			}
		})
		if err := t.startError(); starting && err != nil {
			t.setActive(metav1.ConditionFalse, reasonStartFailed, err.Error())
		}
	}

	if !t.ending() {
		return
	}

	// An active fault expires at its deadline, so it needs no stop request. A pending fault always needs
	// a stop request, because it may have started without the controller's knowledge.
	expiresAlone := !t.stopRequested() && !t.startFailed() && !lifecycle.SafetyStop(t.e)
	t.eachLive(func(_ int, x *v1alpha1.ChaosTargetStatus) {
		if !expiresAlone || x.State == v1alpha1.ChaosPending {
			inj.withdraw(ctx, x)
		}
	})
}

func (inj *injector) start(ctx context.Context, t *run, x *v1alpha1.ChaosTargetStatus, session uint64) error {
	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()
	reply, err := inj.agents.Apply(ctx, x.Node, session, request(t.e, x, t.deadline()))
	if err != nil {
		x.Message = kube.Clip("not started: " + fleet.Text(err))
		return err
	}
	inj.recordRenewal(t, x)
	x.Changes = kube.ClipList(reply.GetChanges(), 16)
	observe(x, reply.GetFault())
	return nil
}

// known reports whether the agent of the i-th target is believed to have the fault. Renewing a fault
// that the agent does not have would start it.
func (inj *injector) known(t *run, i int) bool {
	uid := t.targets()[i].FaultUID
	inj.mu.Lock()
	defer inj.mu.Unlock()
	return !inj.renewed[uid].IsZero() || t.seen[i].Reply == nil || lifecycle.FindFault(t.seen[i].Reply, uid) != nil
}

// renewDue reports whether a fault's lease must be renewed. A new leader renews immediately.
func (inj *injector) renewDue(t *run, x *v1alpha1.ChaosTargetStatus) bool {
	if !leased(t.e) {
		return false
	}
	inj.mu.Lock()
	defer inj.mu.Unlock()
	return t.now.Sub(inj.renewed[x.FaultUID]) >= renewEvery-renewEvery/10
}

func (inj *injector) recordRenewal(t *run, x *v1alpha1.ChaosTargetStatus) {
	inj.mu.Lock()
	defer inj.mu.Unlock()
	inj.renewed[x.FaultUID] = t.now
}

// renew extends a fault's lease by repeating its request. The request is tied to the agent session that
// reported the fault, so a restarted agent does not start the fault again.
func (inj *injector) renew(ctx context.Context, t *run, x *v1alpha1.ChaosTargetStatus, session uint64) {
	err := error(&fleet.Error{Node: x.Node, Reason: fleet.Unreachable})
	if session != 0 {
		var reply *agentpb.ApplyReply
		ctx, cancel := context.WithTimeout(ctx, renewEvery)
		defer cancel()
		reply, err = inj.agents.Apply(ctx, x.Node, session, request(t.e, x, t.deadline()))
		if err == nil {
			inj.recordRenewal(t, x)
			observe(x, reply.GetFault())
			return
		}
	}

	x.Message = kube.Clip("failed to renew the fault's lease: " + fleet.Text(err))
	t.renewFailed.Store(true)
}

// withdraw stops one target's fault.
func (inj *injector) withdraw(ctx context.Context, x *v1alpha1.ChaosTargetStatus) {
	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()
	reply, err := inj.agents.Apply(ctx, x.Node, 0, &agentpb.ApplyRequest{Uid: x.FaultUID, Withdraw: true})
	switch code := status.Code(err); {
	case err == nil:
		observe(x, reply.GetFault())
	case code == codes.InvalidArgument || code == codes.NotFound:
		if x.State == v1alpha1.ChaosPending && x.Reason != "" {
			x.State = v1alpha1.ChaosEnded // the previous attempt ended, and the next one never started
			return
		}
		if x.State == v1alpha1.ChaosPending && x.StartedAt == nil {
			x.State = v1alpha1.ChaosFailed
			if x.Message == "" {
				x.Message = "not started"
			}
			return
		}

		x.State = v1alpha1.ChaosEnded
		x.Reason = lifecycle.EndUnknown
	default:
		x.Message = kube.Clip("failed to stop the fault: " + fleet.Text(err))
	}
}

// resumeAll assigns a new fault UID to each target whose fault must resume after a restart. It reports
// whether any target got a new UID.
func (inj *injector) resumeAll(ctx context.Context, t *run) bool {
	if t.starting() || t.deadline().Sub(t.now) <= faultspec.StartAllowance+minResume {
		return false
	}

	again := false
	var mayNot *kube.Rejection
	looked := false
	for i := range t.targets() {
		x := &t.targets()[i]
		// Do not resume after an incomplete rollback, because the new fault would hide that result from
		// the user.
		if x.State != v1alpha1.ChaosEnded || !lifecycle.Resumable(t.e, x.Reason) || len(x.Residue) > 0 || !samePod(ctx, inj.kube, t, x) {
			continue
		}
		if s, err := inj.agents.Status(x.Node); err != nil || !knows(s, x.Instance) {
			t.awaited++ // the agent is not back, or has not found the instance yet
			continue
		}

		if !looked {
			looked = true
			mayNot = inj.planner.recheck(ctx, t)
		}
		if mayNot != nil {
			t.awaited++
			x.Message = kube.Clip("not resumed yet: " + mayNot.Message)
			continue
		}

		inj.forget(x.FaultUID)
		x.FaultUID = nextAttempt(x.FaultUID)
		x.Message = "resuming after an agent restart"
		if x.Reason == lifecycle.EndWithContainer {
			x.Message = "resuming after a container restart"
		}

		x.State = v1alpha1.ChaosPending // the previous attempt's result stays until the next one starts
		again = true
	}
	return again
}

func knows(s fleet.Status, id string) bool {
	return slices.ContainsFunc(s.Reply.GetInstances(), func(in *agentpb.Instance) bool { return in.GetId() == id })
}

// nextAttempt returns the UID of a target's next fault, with the suffix "-r1", "-r2" and so on.
func nextAttempt(uid string) string {
	n := 0
	// Experiment and pod UIDs are hexadecimal, so "r" occurs only in the suffix.
	base, attempt, again := strings.Cut(uid, "-r")
	if again {
		n, _ = strconv.Atoi(attempt)
	}
	return fmt.Sprintf("%s-r%d", base, n+1)
}

// expireSilent stops waiting for agents that never report a result, because other work waits for this experiment.
func (inj *injector) expireSilent(ctx context.Context, t *run) {
	maxWait := silentTimeout
	if lifecycle.TakesNodeDown(&t.e.Spec.Fault) {
		maxWait = lifecycle.PowerOnTimeout
	}

	overdue := t.ending() && inj.term.Waited(t.expiry()) > maxWait
	for i := range t.targets() {
		if x := &t.targets()[i]; !lifecycle.TargetEnded(x) && t.silent[i] != nil && (overdue || inj.endedWithNode(ctx, t, x)) {
			x.State = v1alpha1.ChaosEnded
			x.Reason = lifecycle.EndAgentSilent
			x.Message = kube.Clip("the fault has expired, but the agent has not reported the result: " + fleet.Text(t.silent[i]))
		}
	}
}

// endedWithNode reports whether other nodes have confirmed the loss of a target's node. The node may only be cut off,
// so the fault's lease or deadline must have passed too. A node fault is expected to look like that loss.
func (inj *injector) endedWithNode(ctx context.Context, t *run, x *v1alpha1.ChaosTargetStatus) bool {
	inj.mu.Lock()
	renewed := inj.renewed[x.FaultUID]
	inj.mu.Unlock()
	expired := t.past(0) || leased(t.e) && inj.term.Waited(renewed) > faultspec.Lease+renewEvery
	var pod corev1.Pod
	if !expired || lifecycle.NodeFault(&t.e.Spec.Fault) ||
		inj.kube.Get(ctx, types.NamespacedName{Namespace: t.e.Namespace, Name: x.Pod}, &pod) != nil {
		return false
	}
	s := inj.planner.inventory.StateOf(&pod)
	return string(pod.UID) == x.UID && s.Down && s.NodeLost
}

// noAgentHasFault reports whether no reachable agent still has one of the faults.
func (inj *injector) noAgentHasFault(t *run) bool {
	for i := range t.targets() {
		if x := &t.targets()[i]; !lifecycle.TargetEnded(x) {
			if _, err := inj.agents.Status(x.Node); err == nil {
				return false
			}
		}
	}
	return true
}
