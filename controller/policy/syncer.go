package policy

import (
	"cmp"
	"context"
	"log/slog"
	"strings"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/leader"
)

// resendInterval is how long the Syncer waits before it resends a policy that the agent has not applied.
const resendInterval = 30 * time.Second

// Agents reads the status of the node agents and sends them requests.
type Agents interface {
	Status(node string) (fleet.Status, error)
	Apply(ctx context.Context, node string, session uint64, r *agentpb.ApplyRequest) (*agentpb.ApplyReply, error)
	Reach(ctx context.Context, node string, r *agentpb.ReachRequest) (*agentpb.ReachReply, error)
}

// Orphans stops the faults on a node that belong to no experiment.
type Orphans interface {
	Collect(ctx context.Context, node string, s fleet.Status) error
}

// Syncer keeps the declarations of each agent up to date.
type Syncer struct {
	kube      *kube.Client
	agents    Agents
	inventory *inventory.Inventory
	orphans   Orphans
	rollout   *rollout
	log       *slog.Logger
	// announced has the noisy neighbors for which events were emitted, by node.
	announced sync.Map
	// findings has the findings whose start was announced, by node.
	findings sync.Map

	mu sync.Mutex
	// sent is what each agent was sent in this term, by node.
	sent map[string]sentPolicies
	// delivered is the last policy that an agent accepted in this term, by node.
	delivered map[string]delivery
}

// NewSyncer returns a Syncer that has sent nothing.
func NewSyncer(
	c *kube.Client, agents Agents, inv *inventory.Inventory, orphans Orphans, term *leader.Term,
	log *slog.Logger, now func() time.Time,
) *Syncer {
	ro := &rollout{kube: c, term: term, log: log, now: now, placement: newProgress()}
	return &Syncer{kube: c, agents: agents, inventory: inv, orphans: orphans, rollout: ro, log: log}
}

// ResetTerm forgets what was sent and the progress of rollouts. Another leader may have changed both.
func (sy *Syncer) ResetTerm() {
	sy.rollout.reset()
	sy.mu.Lock()
	defer sy.mu.Unlock()
	sy.sent = nil
	sy.delivered = nil
}

// Reconcile stops the orphaned faults on a node. It also sends the node's policy to the agent, unless
// this version of the agent has already applied it.
func (sy *Syncer) Reconcile(ctx context.Context, node types.NamespacedName) (time.Duration, error) {
	name := node.Name
	s, err := inventory.Connected(sy.agents.Status(name))
	if err != nil { // each policy's status reports it, and a reconnection triggers another reconciliation
		sy.forgetSent(name)
		sy.announceFindings(ctx, name, nil) // forgets those of deleted pods
		return 0, nil
	}
	if err := sy.orphans.Collect(ctx, name, s); err != nil {
		return 0, err
	}

	sy.announceNeighbors(ctx, name, s.Reply)
	sy.announceFindings(ctx, name, s.Reply)
	want, err := sy.Declarations(ctx, name)
	if err != nil {
		return 0, err
	}

	applied, _, err := sy.Applied(ctx, name, s.Reply.GetPolicyDigest())
	if err != nil {
		return 0, err
	}

	held, err := sy.rollout.stage(ctx, name, want, s.Reply, applied)
	if err != nil {
		return 0, err
	}

	var again time.Duration
	if held > 0 {
		again = rolloutPoll
	} else if len(want.GetGateways()) > 0 {
		again = resendInterval // their links depend on the pods of other nodes
	}

	o := outcome{has: s.Reply.GetPolicyDigest(), sent: want.GetDigest()}
	version := s.Reply.GetVersion()
	if o.has == o.sent && sy.wasDelivered(name, version, want) {
		sy.recordSent(name, want, o)
		return again, nil
	}

	pods := len(want.GetInstances()) + len(want.GetGateways()) + len(want.GetConflicts()) + len(want.GetUnmatchedPods())
	if o.has == "" && pods == 0 && want.GetLines() == nil {
		return 0, nil
	}

	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()
	_, err = sy.agents.Apply(ctx, name, s.Session,
		&agentpb.ApplyRequest{Uid: "policy", Desired: &agentpb.ApplyRequest_Policy{Policy: want}})
	if err != nil {
		o.message = fleet.Text(err)
		o.rejected = !inventory.Unanswered(err)
	}
	// The policy is resent until it is fully applied, but logged only once.
	if changed := sy.recordSent(name, want, o); changed {
		sy.logOutcome(name, want, o)
	}

	if err == nil {
		sy.recordDelivery(name, version, want)
	}
	// Requeue to resend the policy if the agent's next status does not confirm its digest.
	if o.message != "" {
		return resendInterval, nil
	}
	return cmp.Or(again, resendInterval), nil
}

type delivery struct {
	version       string
	unmatchedPods []string
}

// wasDelivered reports whether this version of a node's agent has accepted a policy with p's pods in this term. A matching
// digest is not enough: an agent drops the fields that it does not know, but saves the digest for its successor.
func (sy *Syncer) wasDelivered(node, version string, p *agentpb.Policy) bool {
	sy.mu.Lock()
	defer sy.mu.Unlock()
	last, ok := sy.delivered[node]
	return ok && last.version == version && !hasNewPods(p, last.unmatchedPods)
}

func (sy *Syncer) recordDelivery(node, version string, p *agentpb.Policy) {
	sy.mu.Lock()
	defer sy.mu.Unlock()
	if sy.delivered == nil {
		sy.delivered = map[string]delivery{}
	}
	sy.delivered[node] = delivery{version, p.GetUnmatchedPods()}
}

func (sy *Syncer) logOutcome(node string, p *agentpb.Policy, o outcome) {
	log := sy.log.With("component", "policy", "node", node, "instances", len(p.GetInstances()), "digest", o.sent)
	switch {
	case o.message != "":
		log.Warn("the agent rejected the policy", "err", o.message)
	case o.has == o.sent+agentpb.Partial:
		log.Warn("the agent applied only part of the policy; see the status of the DatabasePolicies and of the agent for details")
	default:
		log.Info("policy sent")
	}
}

// sentPolicies records the policies that were sent to one agent. It is only a cache: without it, the
// controller recomputes or resends the policy.
type sentPolicies struct {
	// contents has the last two policies sent and the applied one, by digest.
	contents map[string]*agentpb.Policy
	outcome  outcome
}

// outcome is the result of sending declarations to an agent. It is comparable.
type outcome struct {
	// has is the agent's previous digest, and sent is the new one.
	has, sent string
	// message is the error, if any. rejected is true if it came from the agent.
	message  string
	rejected bool
}

// recordSent records the outcome of sending a policy, and reports whether it differs from the previous one.
func (sy *Syncer) recordSent(node string, p *agentpb.Policy, o outcome) bool {
	sy.mu.Lock()
	defer sy.mu.Unlock()
	was := sy.sent[node]
	is := sentPolicies{contents: map[string]*agentpb.Policy{p.GetDigest(): p}, outcome: o}
	for _, digest := range []string{strings.TrimSuffix(o.has, agentpb.Partial), was.outcome.sent} {
		if old, ok := was.contents[digest]; ok {
			is.contents[digest] = old
		}
	}

	if sy.sent == nil {
		sy.sent = map[string]sentPolicies{}
	}

	sy.sent[node] = is
	return was.outcome != o
}

func (sy *Syncer) forgetSent(node string) {
	sy.mu.Lock()
	defer sy.mu.Unlock()
	delete(sy.sent, node)
	delete(sy.delivered, node)
}

// lookUpSent returns the policy with the given digest if this leader sent it to the node. refusal is the
// agent's error if it rejected the last policy.
func (sy *Syncer) lookUpSent(node, digest string) (p *agentpb.Policy, refusal string) {
	sy.mu.Lock()
	defer sy.mu.Unlock()
	t := sy.sent[node]
	if t.outcome.rejected {
		refusal = t.outcome.message
	}
	return t.contents[strings.TrimSuffix(digest, agentpb.Partial)], refusal
}

// Applied returns the policy that matches the digest reported by a node's agent, or nil if the digest is
// unknown. refused is the agent's error if it rejected the last policy.
func (sy *Syncer) Applied(ctx context.Context, node, digest string) (p *agentpb.Policy, refused string, err error) {
	p, refused = sy.lookUpSent(node, digest)
	if p != nil {
		return p, refused, nil
	}

	// A previous leader may have sent the declarations.
	all, err := sy.Declarations(ctx, node)
	if err != nil {
		return nil, "", err
	}

	has := strings.TrimSuffix(digest, agentpb.Partial)
	if has == all.GetDigest() || has == releasedDigest(all) {
		all.Digest = has
		sy.recordSent(node, all, outcome{has: digest, sent: has})
		p = all
	}
	return p, refused, nil
}
