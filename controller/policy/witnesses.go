package policy

import (
	"context"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

const (
	// A witness is an agent on another node that tests a server. Up to maxWitnesses are asked, and minWitnesses must
	// fail before the server counts as down.
	minWitnesses = 2
	maxWitnesses = 3
	// reachTimeout is longer than an agent's own timeouts.
	reachTimeout = 8 * time.Second
)

// question is the input of one check. Liveness.mu guards its record and episode.
type question struct {
	observation
	record  *record
	episode *episode
	at      time.Time
	port    int32
	wire    state.Wire
	// portOnly is true if witnesses must not start a handshake.
	portOnly bool
	// cutOff is true if the node is already known not to be ready.
	cutOff bool
}

// nodeState is whether the machine of a lost agent responds to the controller or a witness.
type nodeState int

const (
	nodeUntested nodeState = iota
	nodeResponds
	nodeSilent
)

// testimony is the result of one check.
type testimony struct {
	// outcomes has the witnesses for each outcome.
	outcomes map[string][]string
	node     nodeState
	// nodeNotReady is read only if the agent is lost and the server runs.
	nodeNotReady bool
}

// with returns the sorted witnesses that had one of the outcomes.
func (t testimony) with(outcomes ...string) (nodes []string) {
	for _, outcome := range outcomes {
		nodes = append(nodes, t.outcomes[outcome]...)
	}
	slices.Sort(nodes)
	return nodes
}

func (t testimony) reached() []string { return t.with(agentpb.ReachAnswered, agentpb.ReachOpen) }

// ask has witnesses test a server and, if its agent is lost, its node.
func (lv *Liveness) ask(ctx context.Context, q question, candidates []string) testimony {
	witnesses := lv.chooseWitnesses(q, candidates)
	node := nodeUntested
	var wg sync.WaitGroup
	if q.symptom == agentLost && lv.Nodes != nil {
		wg.Go(func() { node = lv.testNode(ctx, q.pod.Spec.NodeName, witnesses) })
	}

	r := &agentpb.ReachRequest{Address: net.JoinHostPort(q.pod.Status.PodIP, strconv.Itoa(int(q.port))), Server: q.server}
	if !q.portOnly {
		r.Protocol = string(q.wire)
	}

	t := lv.reach(ctx, witnesses, r)
	wg.Wait()
	t.node = node
	if q.symptom == agentLost && !q.ready && len(t.reached()) > 0 {
		t.nodeNotReady = q.cutOff || lv.inventory.NodeNotReady(ctx, q.pod.Spec.NodeName)
	}
	return t
}

// chooseWitnesses always picks the same available nodes for a pod, which keeps the status message stable.
func (lv *Liveness) chooseWitnesses(q question, candidates []string) (nodes []string) {
	draw := rand.New(rand.NewPCG(inventory.Rank(q.pod.UID, ""), 0))
	for _, i := range draw.Perm(len(candidates)) {
		s, err := lv.agents.Status(candidates[i])
		if err == nil && !s.NodeSilent && candidates[i] != q.pod.Spec.NodeName {
			nodes = append(nodes, candidates[i])
		}
		if len(nodes) == maxWitnesses {
			break
		}
	}
	return nodes
}

// testNode uses the agent's port, which is on the host network and therefore not subject to network policies.
func (lv *Liveness) testNode(ctx context.Context, node string, witnesses []string) nodeState {
	address := lv.Nodes.Address(node)
	if address == "" {
		return nodeUntested
	}

	responds := make(chan bool, 1)
	go func() { responds <- lv.Nodes.Knock(ctx, address) }()
	t := lv.reach(ctx, witnesses, &agentpb.ReachRequest{Address: address})
	if <-responds || len(t.with(agentpb.ReachOpen, agentpb.ReachRefused)) > 0 {
		return nodeResponds
	}
	if len(t.outcomes) == 0 {
		return nodeUntested // the controller itself may be cut off
	}
	return nodeSilent
}

func (lv *Liveness) reach(ctx context.Context, witnesses []string, r *agentpb.ReachRequest) testimony {
	replies := make([]*agentpb.ReachReply, len(witnesses))
	errs := make([]error, len(witnesses))
	kube.Parallelize(len(witnesses), func(i int) { replies[i], errs[i] = lv.agents.Reach(ctx, witnesses[i], r) })
	t := testimony{outcomes: map[string][]string{}}
	for i, reply := range replies {
		if errs[i] != nil {
			continue // a witness that fails is no evidence about the server
		}
		outcome := reply.GetOutcome()
		t.outcomes[outcome] = append(t.outcomes[outcome], witnesses[i])
	}
	return t
}
