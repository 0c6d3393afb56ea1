package inventory

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// State is what is known about whether a member is serving.
type State struct {
	Is v1alpha1.MemberState
	// Reason is a sentence that names the pod. It is empty if the member's own agent finds it up.
	Reason string
	// Down is true if other nodes have confirmed that the member does not serve. Since is when they first failed.
	Down  bool
	Since time.Time
	// Lost is true if the member must not count as a copy. It needs less evidence than Down.
	Lost bool
	// NodeLost is true if its node responds neither to the controller nor to a witness.
	NodeLost bool
	// Reached is true if its agent does not report it, but another node can connect to it.
	Reached bool
	// AgentErr is why the member's node cannot be asked, or nil.
	AgentErr error
}

// StateOf returns the state of the server in a pod. It sends no request.
func (inv *Inventory) StateOf(pod *corev1.Pod) State {
	reported := inv.ReportedState(pod)
	verdict, judged := inv.verdicts.Load(pod.UID)
	if !judged {
		return reported
	}
	s := verdict.(State)
	s.AgentErr = reported.AgentErr
	return s
}

// Suspicion returns what other nodes have found about a pod that may be down, or "".
func (inv *Inventory) Suspicion(pod types.UID) string {
	verdict, _ := inv.verdicts.Load(pod)
	if s, _ := verdict.(State); !s.Reached {
		return s.Reason
	}
	return ""
}

// ReportedState is the state according to the pod's own agent, which applies unless there is a verdict.
func (inv *Inventory) ReportedState(pod *corev1.Pod) State {
	if pod.Spec.NodeName == "" {
		return State{Is: v1alpha1.MemberUnknown, Reason: fmt.Sprintf("pod %q is not scheduled yet", pod.Name)}
	}

	found, err := inv.InstancesIn(pod)
	s := State{Is: v1alpha1.MemberUnknown, AgentErr: err}
	switch {
	case err != nil:
		s.Reason = AgentRejection(pod.Name, err).Message
	case len(found) == 0:
		s.Reason = fmt.Sprintf("the agent on node %q finds no server in pod %q", pod.Spec.NodeName, pod.Name)
	case slices.ContainsFunc(found, FailsProbe):
		s.Reason = fmt.Sprintf("the server in pod %q does not respond to its agent", pod.Name)
	default:
		s.Is = v1alpha1.MemberUp
	}
	return s
}

// SetVerdict records the state that other nodes have established for a pod. The zero State removes it.
func (inv *Inventory) SetVerdict(pod types.UID, s State) {
	if s.Is == "" {
		inv.verdicts.Delete(pod)
		return
	}
	inv.verdicts.Store(pod, s)
}

// StatusOf returns the status of a node's agent, or why there is none. It accepts an agent whose pod is not ready.
func (inv *Inventory) StatusOf(node string) (*agentpb.StatusReply, error) {
	s, err := Connected(inv.agents.Status(node))
	return s.Reply, err
}

// Connected filters the result of Agents.Status for callers that accept an agent whose pod is not ready.
func Connected(s fleet.Status, err error) (fleet.Status, error) {
	if s.Reply != nil {
		return s, nil
	}
	return s, err
}

// MissingNodes returns the sorted nodes that run one of the pods and have an agent that cannot be asked.
func (inv *Inventory) MissingNodes(pods []corev1.Pod) []string {
	missing := map[string]bool{}
	for i := range pods {
		node := pods[i].Spec.NodeName
		_, err := inv.StatusOf(node)
		// Many clusters run agents only on their database nodes.
		if e, ok := errors.AsType[*fleet.Error](err); ok && e.Reason != fleet.Missing && !kube.PodTerminated(&pods[i]) {
			missing[node] = true
		}
	}
	return slices.Sorted(maps.Keys(missing))
}

// NodeNotReady reports whether Kubernetes is known to have lost contact with a node.
func (inv *Inventory) NodeNotReady(ctx context.Context, name string) bool {
	var node corev1.Node
	err := inv.kube.Live.Get(ctx, types.NamespacedName{Name: name}, &node)
	return err == nil && slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionUnknown
	})
}

// InstancesIn returns the servers in a pod, or why its agent cannot be asked.
func (inv *Inventory) InstancesIn(pod *corev1.Pod) (found []*agentpb.Instance, _ error) {
	s, err := inv.StatusOf(pod.Spec.NodeName)
	for _, in := range s.GetInstances() {
		if in.GetNamespace() == pod.Namespace && in.GetPod() == pod.Name {
			found = append(found, in)
		}
	}
	return found, err
}
