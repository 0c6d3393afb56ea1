package disruption

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/leader"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// A Claim names the instances of one policy that an experiment would disrupt.
type Claim struct {
	Policy *v1alpha1.DatabasePolicy
	// Members are all pods of the policy, including failed ones, and Selected are the targets.
	Members, Selected []inventory.Member
	// Colocated has a claim for each policy with instances on the node of a node fault. CheckClusters sets it.
	Colocated []*Claim
	// Remarks name the risks that the checks have allowed.
	Remarks []string

	// later is true if the fault starts at another time, so that other work and maintenance do not count.
	later bool
	// removes is true if the fault can take its targets out of their shards; see faults.Removes.
	removes bool
	// storesErr is why the health of TiKV's stores is unknown, or nil.
	storesErr error
	// tolerated names the pods that do not count as lost yet, because they may be only briefly unavailable.
	tolerated map[string]bool
}

// targets reports whether the claim selects a member.
func (p *Claim) targets(m inventory.Member) bool {
	return slices.ContainsFunc(p.Selected, func(t inventory.Member) bool { return t.Pod.UID == m.Pod.UID })
}

// affected returns the claims on all databases that the fault affects.
func (p *Claim) affected() []*Claim {
	if len(p.Colocated) > 0 {
		return p.Colocated
	}
	return []*Claim{p}
}

// A Resolver resolves an experiment to its claim, or rejects it.
type Resolver func(context.Context, *v1alpha1.ChaosExperiment) (*Claim, *kube.Rejection, error)

// Agents reads the status of the node agents.
type Agents interface {
	Status(node string) (fleet.Status, error)
}

// Requesters finds the user who is responsible for an experiment; see requester.Registry.
type Requesters interface {
	Responsible(context.Context, client.Object) (authenticationv1.UserInfo, error)
}

// Checker evaluates the rules without reserving anything. It is safe for concurrent use.
type Checker struct {
	// RequireVerified rejects what is harmful and unverified, instead of warning. Set it before the first check.
	RequireVerified bool

	stores     storeCache
	kube       *kube.Client
	agents     Agents
	inventory  *inventory.Inventory
	term       *leader.Term
	active     *tracker
	requesters Requesters
	now        func() time.Time
}

// Gate admits disruptive work so that no two claims miss each other. The callbacks that record work run under the
// admission lock. They must not list anything or call an Admit method.
type Gate struct {
	*Checker

	admissions *admissions
	// movedAt is when the last NUMA move was admitted, or nil.
	movedAt atomic.Pointer[time.Time]
}

// NewGate returns a Gate that has admitted nothing.
func NewGate(
	c *kube.Client, agents Agents, inv *inventory.Inventory, term *leader.Term, requesters Requesters, now func() time.Time,
) *Gate {
	active := &tracker{kube: c, agents: agents, now: now, started: map[types.UID]time.Time{}}
	return &Gate{admissions: newAdmissions(c), Checker: &Checker{
		kube: c, agents: agents, inventory: inv, term: term, active: active, requesters: requesters, now: now,
		stores: storeCache{answers: map[types.NamespacedName]storeAnswer{}},
	}}
}

// scopeOf returns admission.namespace for experiments of one namespace.
func scopeOf(all ...*v1alpha1.ChaosExperiment) string {
	onNode := func(e *v1alpha1.ChaosExperiment) bool { return lifecycle.NodeFault(&e.Spec.Fault) }
	if len(all) == 0 || slices.ContainsFunc(all, onNode) {
		return metav1.NamespaceAll
	}
	return all[0].Namespace
}

func limitsExperiments(c *v1alpha1.MooringConfigSpec) bool {
	return c.Chaos.MaxActive != nil || c.Chaos.MaxPerHour != nil
}

func limitsResizes(c *v1alpha1.MooringConfigSpec) bool { return c.Resize.MaxActive != nil }

// AdmitExperiment resolves an experiment and checks whether it may start, also against work that the cache does not
// show yet. If so, it calls record, which must write the targets to the status and update e.
func (g *Gate) AdmitExperiment(
	ctx context.Context, e *v1alpha1.ChaosExperiment, resolve Resolver, record func(context.Context) error,
) (no *kube.Rejection, _ error) {
	err := g.admissions.admit(ctx, admission{
		namespace: scopeOf(e),
		limited:   limitsExperiments,
		check: func(ctx context.Context, reader client.Reader) (_ bool, err error) {
			no, err = g.checkExperiment(ctx, reader, e, resolve)
			return no == nil, err
		},
		record: func(ctx context.Context) error {
			err := record(ctx)
			if err == nil {
				g.active.recordExperiment(e)
			}
			return err
		},
	})
	return no, err
}

func (g *Gate) checkExperiment(
	ctx context.Context, reader client.Reader, e *v1alpha1.ChaosExperiment, resolve Resolver,
) (*kube.Rejection, error) {
	claim, no, err := resolve(ctx, e)
	if no != nil || err != nil {
		return no, err
	}

	no, err = g.CheckLimits(ctx, reader, e, claim.Policy)
	if no != nil || err != nil {
		return no, err
	}

	no, err = g.CheckClusters(ctx, reader, e, claim)
	if no != nil || err != nil {
		return no, err
	}

	return g.checkNotResizing(ctx, reader, claim)
}

// AdmitStep checks whether the experiments of a workflow step could start now, before they are created.
// If so, it makes a reservation that blocks other steps until the experiments appear in the cache. A
// standalone experiment can still start first.
func (g *Gate) AdmitStep(ctx context.Context, all []*v1alpha1.ChaosExperiment, resolve Resolver) (no *kube.Rejection, _ error) {
	err := g.admissions.admit(ctx, admission{
		namespace: scopeOf(all...),
		limited:   limitsExperiments,
		check: func(ctx context.Context, reader client.Reader) (_ bool, err error) {
			no, err = g.checkStep(ctx, reader, all, resolve)
			return no == nil, err
		},
		record: func(context.Context) error {
			g.active.reserve(all)
			return nil
		},
	})
	return no, err
}

func (g *Gate) checkStep(
	ctx context.Context, reader client.Reader, all []*v1alpha1.ChaosExperiment, resolve Resolver,
) (*kube.Rejection, error) {
	g.active.expireReservations()

	for _, e := range all {
		claim, no, err := resolve(ctx, e)
		switch {
		case err != nil || no != nil && no.Busy:
			return no, err
		case no != nil:
			continue // waiting would not help
		}

		no, err = g.checkNotResizing(ctx, reader, claim)
		if no != nil || err != nil {
			return no, err
		}
	}

	return g.checkGroupSlots(ctx, all)
}

// A Precondition is a check of the caller that other admissions can affect. It can be repeated.
type Precondition func(context.Context, client.Reader) (met bool, err error)

// AdmitResize checks whether the i-th target of a resize may start, and then the precondition, which can be nil. If both
// pass, it calls record, which must write the start to the status. blocker describes what the target must wait for,
// or is "".
func (g *Gate) AdmitResize(
	ctx context.Context, z *v1alpha1.InstanceResize, i int, precondition Precondition, record func(context.Context) error,
) (blocker string, _ error) {
	asked, err := g.askBeforeResize(ctx, z, i)
	if err != nil {
		return "", err
	}

	err = g.admissions.admit(ctx, admission{
		namespace: z.Namespace,
		limited:   limitsResizes,
		check: func(ctx context.Context, reader client.Reader) (_ bool, err error) {
			blocker, err = g.resizeBlocker(ctx, reader, z, i, asked)
			if blocker != "" || err != nil || precondition == nil {
				return blocker == "", err
			}
			return precondition(ctx, reader)
		},
		record: record,
	})
	return blocker, err
}

// moveReportedWithin is how long a NUMA move may take to appear in the agent's status. A cached status
// can be up to 15 seconds old.
const moveReportedWithin = 20 * time.Second

// AdmitMove calls start if a pool may move an instance to another NUMA node now. AdmitMove and start
// both return "" if the move started, and otherwise the reason.
func (g *Gate) AdmitMove(
	ctx context.Context, pool string, in *agentpb.Instance, start func(context.Context) string,
) (blocker string, _ error) {
	namespace, _, _ := strings.Cut(in.GetPolicy(), "/")

	err := g.admissions.admit(ctx, admission{
		namespace: namespace,
		check: func(ctx context.Context, reader client.Reader) (_ bool, err error) {
			blocker, err = g.rebalanceBlocker(ctx, reader, pool, in)
			return blocker == "", err
		},
		record: func(ctx context.Context) error {
			blocker = g.unreportedMove() // it can be in another namespace
			if blocker == "" {
				blocker = start(ctx)
			}
			if blocker == "" {
				g.movedAt.Store(new(g.now()))
			}
			return nil
		},
	})
	return blocker, err
}

func (g *Gate) unreportedMove() string {
	at := g.movedAt.Load()
	if at == nil || g.now().Sub(*at) >= moveReportedWithin {
		return ""
	}
	return "a move has just started, and the agent has not reported it yet"
}

func (g *Gate) rebalanceBlocker(ctx context.Context, reader client.Reader, pool string, in *agentpb.Instance) (string, error) {
	blocker := g.unreportedMove()
	if blocker != "" {
		return blocker, nil
	}

	c, err := kube.ChaosConfig(ctx, reader)
	if err != nil {
		return "", err
	}
	if c.Halt {
		return "rebalancing is paused while spec.chaos.halt of MooringConfig is set", nil
	}

	var p v1alpha1.NodePool
	err = reader.Get(ctx, types.NamespacedName{Name: pool}, &p)
	if client.IgnoreNotFound(err) != nil {
		return "", fmt.Errorf("read node pool %q: %w", pool, err)
	}
	if err != nil || p.DeletionTimestamp != nil || p.Spec.Rebalance != v1alpha1.RebalanceQuietHours {
		return "the node pool no longer requests rebalancing", nil
	}

	return g.MoveBlocker(ctx, reader, in)
}
