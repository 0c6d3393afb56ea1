package policy

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/agentpb"
	"github.com/mooring-dev/mooring/agent/state"
	"github.com/mooring-dev/mooring/controller/internal/inventory"
	"github.com/mooring-dev/mooring/controller/internal/kube"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

const (
	// A witness is an agent on another node that tries to connect to an instance. Up to maxWitnesses
	// agents are queried, and witnesses is how many must fail before the instance counts as dead.
	witnesses, maxWitnesses = 2, 3
	// confirmAfter is the time between the two failed checks that mark an instance as dead. The delay
	// gives a restarting server time to come up.
	confirmAfter = 10 * time.Second
	// reachTimeout is longer than an agent's own timeout.
	reachTimeout = 4 * time.Second
	// reasonUnconfirmed means that an instance appears dead, but too few other nodes are available to
	// confirm it.
	reasonUnconfirmed = "Unconfirmed"
)

// Liveness determines which instances are dead. It is safe for concurrent use.
type Liveness struct {
	agents    Agents
	inventory *inventory.Inventory
	now       func() time.Time

	mu       sync.Mutex
	suspects map[types.UID]*suspect
}

// NewLiveness returns a Liveness that suspects no instance.
func NewLiveness(agents Agents, inv *inventory.Inventory, now func() time.Time) *Liveness {
	return &Liveness{agents: agents, inventory: inv, now: now, suspects: map[types.UID]*suspect{}}
}

// suspect is the liveness history of one instance.
type suspect struct {
	// port is where the server listens, and seen is when it was last checked.
	port uint32
	seen time.Time
	// first is when other nodes first failed to reach the instance. looked is when they last tried.
	first, looked time.Time
	verdict
}

// verdict is what is known about an instance that appears dead. It is empty for any other instance.
type verdict struct {
	dead bool
	// alone is true if too few other nodes were available to check the instance.
	alone   bool
	message string
}

// check returns a verdict for each member that appears dead, and the requeue interval. The member's node
// may only have lost contact with the controller, so a member counts as dead only after two other nodes
// have failed to reach it twice.
func (lv *Liveness) check(ctx context.Context, p *v1alpha1.DatabasePolicy, own []inventory.Member) (map[types.UID]verdict, time.Duration) {
	found, suspected := make([]verdict, len(own)), make([]bool, len(own))
	// List the agent nodes only once, because a rack failure affects hundreds of instances.
	asked := sync.OnceValue(func() []string {
		nodes, _ := lv.inventory.AgentNodes(ctx, kube.PodReady) // on an error, no instance is confirmed dead
		return nodes
	})
	kube.Parallelize(len(own), func(i int) { found[i], suspected[i] = lv.checkMember(ctx, p, own[i], asked) })
	all := map[types.UID]verdict{}
	var again time.Duration
	for i, l := range found {
		if suspected[i] {
			all[own[i].Pod.UID], again = l, confirmAfter
		}
	}
	lv.mu.Lock()
	defer lv.mu.Unlock()
	maps.DeleteFunc(lv.suspects, func(_ types.UID, s *suspect) bool { return lv.now().Sub(s.seen) > time.Hour })
	return all, again
}

// checkMember returns the verdict on one member and whether it appears dead. asked lists the nodes that
// can try to connect to it.
func (lv *Liveness) checkMember(ctx context.Context, p *v1alpha1.DatabasePolicy, m inventory.Member, asked func() []string) (l verdict, suspected bool) {
	in, no := lv.inventory.InstanceOf(p, m)
	why := suspicion(m.Pod, in, no)
	s, port, due := lv.track(p, m, in, why != "")
	if !due {
		lv.mu.Lock()
		defer lv.mu.Unlock()
		return s.verdict, why != ""
	}
	reached, not := lv.reach(ctx, m.Pod, port, asked)
	lv.mu.Lock()
	defer lv.mu.Unlock()
	now := lv.now()
	switch {
	case len(reached) > 0:
		s.first = time.Time{}
		s.verdict = verdict{message: fmt.Sprintf("pod %q is alive: %s, but node %s can reach it", m.Pod.Name, why, strings.Join(reached, " and "))}
	case len(not) < witnesses:
		s.verdict = verdict{dead: s.dead, alone: true, message: fmt.Sprintf("pod %q may be dead: %s; confirming this requires agents on %d other nodes", m.Pod.Name, why, witnesses)}
	case s.first.IsZero():
		s.first = now
		s.verdict = verdict{message: fmt.Sprintf("pod %q may be dead: %s, and no other node has reached it", m.Pod.Name, why)}
	case now.Sub(s.first) >= confirmAfter-time.Second:
		s.verdict = verdict{dead: true, message: fmt.Sprintf("pod %q has been dead since %s or earlier: %s, and nodes %s cannot reach it either",
			m.Pod.Name, s.first.UTC().Format(time.RFC3339), why, strings.Join(not, " and "))}
	}
	return s.verdict, true
}

// track updates an instance's liveness history. due is true if other nodes should try to connect to the
// instance now.
func (lv *Liveness) track(p *v1alpha1.DatabasePolicy, m inventory.Member, in inventory.Instance, looksDead bool) (s *suspect, port uint32, due bool) {
	lv.mu.Lock()
	defer lv.mu.Unlock()
	if s = lv.suspects[m.Pod.UID]; s == nil {
		s = &suspect{}
		lv.suspects[m.Pod.UID] = s
	}
	s.seen = lv.now()
	if len(in.GetPorts()) > 0 || s.port == 0 {
		s.port = portOf(p.Spec.Engine, in.GetPorts())
	}
	if !looksDead {
		s.first, s.verdict = time.Time{}, verdict{}
		return s, 0, false
	}
	if due = s.seen.Sub(s.looked) >= confirmAfter-time.Second; due {
		s.looked = s.seen
	}
	return s, s.port, due
}

// Suspicion returns the last finding about an instance that appears dead, or "" for any other instance.
func (lv *Liveness) Suspicion(pod types.UID) string {
	lv.mu.Lock()
	defer lv.mu.Unlock()
	if s := lv.suspects[pod]; s != nil {
		return s.message
	}
	return ""
}

// suspicion explains why an instance appears dead, or returns "". An instance that is starting, being
// deleted or under a fault is not suspected. The argument no is non-nil if the agent does not report the
// instance. If the agent does report it, only a failing probe makes it appear dead.
func suspicion(pod *corev1.Pod, in inventory.Instance, no *kube.Rejection) string {
	silent := no != nil
	switch {
	case pod.Status.PodIP == "" || pod.Status.Phase != corev1.PodRunning, pod.DeletionTimestamp != nil && !silent:
		return ""
	case in.Status.Reply != nil && slices.ContainsFunc(in.Status.Reply.GetFaults(), func(f *agentpb.Fault) bool {
		return f.GetInstance() == in.GetId() && f.GetPhase() != "ended"
	}):
		return ""
	case !silent && in.GetActive() != nil && in.GetActive().Up != nil && !in.GetActive().GetUp():
		return "its server does not respond to the agent on its node"
	case silent && no.Reason == "Unresolved" && !kube.PodWasReady(pod):
		return "" // the agent finds no server yet, as during a clone or a restore
	case silent && !kube.PodReady(pod):
		return "it is not ready and the agent on its node finds no server in it"
	}
	return ""
}

// reach asks agents on other nodes to connect to a pod. It returns the nodes that succeeded and the
// nodes that failed. It always picks the same nodes for a pod, which keeps the status message stable.
func (lv *Liveness) reach(ctx context.Context, pod *corev1.Pod, port uint32, asked func() []string) (reached, not []string) {
	if port == 0 {
		return nil, nil
	}
	all := asked()
	var nodes []string
	draw := rand.New(rand.NewPCG(inventory.Rank(pod.UID, ""), 0))
	for _, i := range draw.Perm(len(all)) {
		if len(nodes) < maxWitnesses && all[i] != pod.Spec.NodeName {
			nodes = append(nodes, all[i])
		}
	}
	replies := make([]*agentpb.ReachReply, len(nodes))
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	kube.Parallelize(len(nodes), func(i int) {
		// Ignore agents that are unreachable or too old for this request.
		replies[i], _ = lv.agents.Reach(ctx, nodes[i], &agentpb.ReachRequest{Address: net.JoinHostPort(pod.Status.PodIP, strconv.Itoa(int(port)))})
	})
	for i, reply := range replies {
		switch {
		case reply == nil:
		case reply.GetReached():
			reached = append(reached, nodes[i])
		default:
			not = append(not, nodes[i])
		}
	}
	return reached, not
}

// portOf returns the client port among a server's ports.
func portOf(e v1alpha1.Engine, all []uint32) uint32 {
	if usual := uint32(state.Engine(e).Traits().Port); slices.Contains(all, usual) || len(all) == 0 {
		return usual
	}
	return all[0]
}

// aliveCondition summarizes the verdicts. It is nil if no instance has ever appeared dead.
func aliveCondition(p *v1alpha1.DatabasePolicy, own []inventory.Member, lives map[types.UID]verdict) *metav1.Condition {
	var dead, suspected []string
	reason := "Suspected"
	for _, m := range own {
		switch l := lives[m.Pod.UID]; {
		case l.dead:
			dead = append(dead, l.message)
		case l.message != "":
			suspected = append(suspected, l.message)
			if l.alone {
				reason = reasonUnconfirmed
			}
		}
	}
	c := kube.Condition(v1alpha1.PolicyAlive, metav1.ConditionTrue, p.Generation, "Alive", "no instance appears to be dead")
	switch {
	case len(dead) > 0:
		c.Status, c.Reason, c.Message = metav1.ConditionFalse, "InstanceDead", strings.Join(kube.ClipList(dead, 8), "; ")
	case len(suspected) > 0:
		c.Status, c.Reason, c.Message = metav1.ConditionUnknown, reason, strings.Join(kube.ClipList(suspected, 8), "; ")
	case !slices.ContainsFunc(p.Status.Conditions, func(c metav1.Condition) bool { return c.Type == v1alpha1.PolicyAlive }):
		return nil
	}
	return &c
}

// ReportedDead returns how many instances a policy's status reports as dead. The status lists a limited
// number of instances, so it returns 1 if the Alive condition is False but no listed instance is dead.
func ReportedDead(p *v1alpha1.DatabasePolicy) int {
	n := 0
	for _, i := range p.Status.Instances {
		if i.Dead {
			n++
		}
	}
	if n == 0 && meta.IsStatusConditionFalse(p.Status.Conditions, v1alpha1.PolicyAlive) {
		return 1
	}
	return n
}

// ReportedUnconfirmed returns 1 if a policy's status shows an instance that appears dead, with too few
// other nodes to confirm it. Otherwise it returns 0.
func ReportedUnconfirmed(p *v1alpha1.DatabasePolicy) int {
	if c := meta.FindStatusCondition(p.Status.Conditions, v1alpha1.PolicyAlive); c != nil && c.Reason == reasonUnconfirmed {
		return 1
	}
	return 0
}
