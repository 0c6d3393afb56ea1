package policy

import (
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// startupGrace is how long a new pod without a readiness probe may take to start its server.
const startupGrace = 2 * time.Minute

// symptom is a reason to ask witnesses about a member.
type symptom int

const (
	noSymptom symptom = iota
	// connecting means that nothing is known yet, so the previous verdict stands.
	connecting
	agentLost
	noServer
	probeFails
	// stalled and unready have many harmless causes. They matter only if the server turns out to hang.
	stalled
	unready
)

// observation is what a member's own node and Kubernetes report.
type observation struct {
	pod     *corev1.Pod
	symptom symptom
	ready   bool
	// inTransition is true for a pod that is starting or being deleted, and so is not expected to serve.
	inTransition bool
	// timedOut is true if the probe got no response, as opposed to an error.
	timedOut bool
	// server identifies the run of the server.
	server string
}

// observe finds a member's symptom, and updates what its record keeps for the time when the agent is lost.
func (lv *Liveness) observe(p *v1alpha1.DatabasePolicy, m inventory.Member, r *record) observation {
	pod := m.Pod
	engine := state.Engine(p.Spec.Engine)
	if r.primary && m.Role != v1alpha1.Primary {
		r.demoted = lv.now()
	}

	r.primary = m.Role == v1alpha1.Primary
	young := pod.Status.StartTime != nil && lv.now().Sub(pod.Status.StartTime.Time) < startupGrace
	o := observation{
		pod: pod, ready: kube.PodReady(pod),
		inTransition: pod.DeletionTimestamp != nil || !r.wasUp && (young || !kube.PodWasReady(pod)),
	}
	if pod.Status.PodIP == "" || pod.Status.Phase != corev1.PodRunning {
		return o
	}

	s, err := lv.agents.Status(pod.Spec.NodeName)
	if s.Reply == nil || s.NodeSilent {
		o.symptom = o.withoutAgent(err)
		return o
	}

	r.agentSeen = true
	in := serverIn(s.Reply, pod, engine)
	if ports := clientPorts(p, in); slices.Contains(ports, uint32(engine.Traits().Port)) {
		r.port = 0
	} else if len(ports) > 0 {
		r.port = int32(ports[0])
	}

	o.server = fmt.Sprint(pod.UID, "/", in.GetMainPid())
	o.timedOut = inventory.ProbeTimesOut(in)
	r.wasUp = r.wasUp || o.ready && in != nil && (p.Spec.Probe == nil || inventory.PassesProbe(in))
	switch {
	case o.inTransition, in == nil && o.ready && !r.wasUp:
	case in == nil:
		o.symptom = noServer
	case underFault(s.Reply, in):
	case inventory.FailsProbe(in):
		o.symptom = probeFails
	case slices.ContainsFunc(in.GetDiagnosis().GetFindings(), isStall):
		o.symptom = stalled
	case !o.ready && !inventory.PassesProbe(in) && engine.Wire() != state.WireMySQL:
		o.symptom = unready
	}
	return o
}

func (o observation) withoutAgent(err error) symptom {
	switch e, ok := errors.AsType[*fleet.Error](err); {
	case !ok:
	case e.Reason == fleet.Connecting, e.Reason == fleet.NotLeading, e.Reason == fleet.Missing && o.inTransition:
		return connecting
	}
	return agentLost
}

// serverIn returns a pod's server, or nil. It does not mistake a pooler in the same pod for the database.
func serverIn(s *agentpb.StatusReply, pod *corev1.Pod, engine state.Engine) (found *agentpb.Instance) {
	for _, in := range s.GetInstances() {
		switch {
		case in.GetPodUid() != string(pod.UID):
		case in.GetPolicy() != "":
			return in
		case state.Engine(in.GetEngine()).Gateway() == engine.Gateway():
			found = in
		}
	}
	return found
}

func underFault(s *agentpb.StatusReply, in *agentpb.Instance) bool {
	return slices.ContainsFunc(s.GetFaults(), func(f *agentpb.Fault) bool {
		return f.GetInstance() == in.GetId() && f.GetPhase() != "ended"
	})
}

func isStall(f *agentpb.Finding) bool {
	return f.GetKind() == explain.KindSilent && f.GetUntil() == nil
}

// describe returns the symptom as a clause about the pod.
func (o observation) describe(node nodeState) string {
	switch {
	case node == nodeSilent:
		return fmt.Sprintf("its node %q does not respond", o.pod.Spec.NodeName)
	case o.symptom == agentLost:
		return fmt.Sprintf("the agent on its node %q is unavailable", o.pod.Spec.NodeName)
	case o.symptom == noServer && o.ready:
		return "the agent on its node no longer finds a server in it"
	case o.symptom == noServer:
		return "it is not ready and the agent on its node finds no server in it"
	case o.symptom == probeFails:
		return "its server does not respond to the agent on its node"
	case o.symptom == stalled:
		return "its server does not respond to its clients"
	}
	return "it is not ready"
}
