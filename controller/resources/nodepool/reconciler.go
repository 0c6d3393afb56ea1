package nodepool

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"google.golang.org/protobuf/proto"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/leader"
	"github.com/mooring-dev/mooring/controller/resources/fit"
	"github.com/mooring-dev/mooring/controller/resources/fit/clusters"
)

const (
	// refreshInterval is the normal requeue interval. pendingInterval is used until all agents have
	// applied the thresholds.
	refreshInterval = 30 * time.Second
	pendingInterval = 5 * time.Second
)

// levels are the usage levels in the agents' protocol, in ascending order.
var levels = []string{"free", "blue", "yellow", "red"}

// Agents reads the status of the node agents and sends them requests.
type Agents interface {
	Status(node string) (fleet.Status, error)
	Apply(ctx context.Context, node string, session uint64, r *agentpb.ApplyRequest) (*agentpb.ApplyReply, error)
}

// Syncer knows which declarations an agent has applied; see policy.Syncer.
type Syncer interface {
	Applied(ctx context.Context, node, digest string) (p *agentpb.Policy, rejection string, err error)
}

// Gate admits NUMA moves; see disruption.Gate.
type Gate interface {
	MoveBlocker(ctx context.Context, reader client.Reader, in *agentpb.Instance) (string, error)
	AdmitMove(ctx context.Context, pool string, in *agentpb.Instance, start func(context.Context) string) (string, error)
}

// Reconciler reconciles NodePools.
type Reconciler struct {
	kube       *kube.Client
	agents     Agents
	clusters   *clusters.Reader
	syncer     Syncer
	rebalancer *rebalancer
}

// NewReconciler returns a Reconciler and registers its metric.
func NewReconciler(
	c *kube.Client, agents Agents, reader *clusters.Reader, syncer Syncer, gate Gate, term *leader.Term,
	reg prometheus.Registerer, log *slog.Logger, now func() time.Time,
) *Reconciler {
	moves := promauto.With(reg).NewCounterVec(prometheus.CounterOpts{
		Name: "mooring_controller_numa_moves_total",
		Help: "Moves of instances between NUMA nodes to rebalance a NodePool, by result: begun, refused (by the agent), moved or failed.",
	}, []string{"result"})
	rb := &rebalancer{kube: c, agents: agents, gate: gate, term: term, moves: moves, log: log, now: now}
	return &Reconciler{
		kube:       c,
		agents:     agents,
		clusters:   reader,
		syncer:     syncer,
		rebalancer: rb,
	}
}

// Reconcile writes a pool's usage and whether its thresholds are applied, and starts at most one NUMA move.
func (r *Reconciler) Reconcile(ctx context.Context, name types.NamespacedName) (time.Duration, error) {
	var p v1alpha1.NodePool
	if ok, err := r.kube.Fetch(ctx, "pool", name, &p); !ok {
		return 0, err
	}

	var all v1alpha1.NodePoolList
	nodes := &metav1.PartialObjectMetadataList{}
	nodes.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("NodeList"))
	if err := r.kube.List(ctx, &all); err != nil {
		return 0, fmt.Errorf("list node pools: %w", err)
	}
	if err := r.kube.List(ctx, nodes); err != nil {
		return 0, fmt.Errorf("list nodes: %w", err)
	}

	slices.SortFunc(nodes.Items, func(a, b metav1.PartialObjectMetadata) int { return cmp.Compare(a.Name, b.Name) })
	after := p.DeepCopy()
	after.Status = v1alpha1.NodePoolStatus{ObservedGeneration: p.Generation, Conditions: after.Status.Conditions}
	t := &statusBuilder{p: after, before: p.Status.Moves}
	for i := range nodes.Items {
		n := &nodes.Items[i]
		if !inventory.InPool(&p, n.Labels) {
			continue
		}
		other := slices.IndexFunc(all.Items, func(o v1alpha1.NodePool) bool { return o.Name != p.Name && inventory.InPool(&o, n.Labels) })
		if other >= 0 {
			t.conflicts = append(t.conflicts, fmt.Sprintf("%q and %q", n.Name, all.Items[other].Name))
		}
		if err := r.count(ctx, t, n.Name); err != nil {
			return 0, err
		}
	}

	if err := r.rebalancer.rebalance(ctx, t); err != nil {
		return 0, err
	}

	r.suggest(ctx, t)
	t.conclude()
	again := refreshInterval
	if pending := t.concludeIsolation(); pending || !meta.IsStatusConditionTrue(after.Status.Conditions, v1alpha1.PoolApplied) {
		again = pendingInterval
	}
	if equality.Semantic.DeepEqual(p.Status, after.Status) {
		return again, nil
	}

	if err := r.kube.WriteStatus(ctx, &p, after); err != nil {
		return 0, err
	}

	r.rebalancer.announceResults(t)
	return again, nil
}

// statusBuilder accumulates the status of one pool from its nodes.
type statusBuilder struct {
	p *v1alpha1.NodePool
	// committed and capacity are the totals of the nodes, by resource.
	committed, capacity [2]float64
	// These lists describe nodes that are also in another pool, nodes that have not applied the
	// thresholds, and instances that do not match spec.admits.
	conflicts, behind, notAdmitted []string
	// before lists the moves in the previous status. proposals lists the moves that agents propose now.
	before    []v1alpha1.PoolMove
	proposals []proposal
	// reported counts the nodes that report their usage, and aboveYellow names those above a yellow threshold.
	reported    int
	aboveYellow []string
	// suggestions has the instances that could leave some of them.
	suggestions []string
	// isolated counts the nodes that have applied spec.isolation. unenforced describes what they cannot enforce.
	isolated   int32
	unenforced []string
}

func (r *Reconciler) count(ctx context.Context, t *statusBuilder, node string) error {
	st := &t.p.Status
	st.Nodes++
	s, err := r.agents.Status(node)
	t.addLastMove(node, s.Reply)
	if s.Reply == nil {
		t.behind = append(t.behind, fmt.Sprintf("%q: %s", node, err))
		return nil
	}
	if err := r.findNotAdmitted(ctx, t, node, s.Reply); err != nil {
		return err
	}

	goesBy, refused, err := r.syncer.Applied(ctx, node, s.Reply.GetPolicyDigest())
	if err != nil {
		return err
	}

	t.addIsolation(node, goesBy.GetIsolation(), s.Reply)
	has := s.Reply.GetPool()
	switch {
	case !proto.Equal(goesBy.GetLines(), inventory.PoolThresholds(t.p)):
		t.behind = append(t.behind, fmt.Sprintf("%q: %s", node, cmp.Or(refused, "the agent has not applied the thresholds yet")))
		return nil
	case has.GetNodePool() != t.p.Name:
		// This lasts until the agent sends its next status.
		t.behind = append(t.behind, fmt.Sprintf("%q: the agent has not reported usage against the thresholds yet", node))
		return nil
	}

	st.Applied++
	t.addProposals(node, s)
	t.addUsage(node, fit.NewPool(t.p, s.Reply))
	worst := 0
	for _, place := range has.GetPlaces() {
		worst = max(worst, slices.Index(levels, place.GetLevel()))
		if place.NumaNode == nil {
			i := 0
			if place.GetResource() == "memory" {
				i = 1
			}
			t.committed[i] += float64(place.GetCommitted())
			t.capacity[i] += float64(place.GetCapacity())
		}
	}

	*[]*int32{&st.Levels.Free, &st.Levels.Blue, &st.Levels.Yellow, &st.Levels.Red}[worst]++
	return nil
}

func (r *Reconciler) findNotAdmitted(ctx context.Context, t *statusBuilder, node string, s *agentpb.StatusReply) error {
	if t.p.Spec.Admits == nil {
		return nil
	}

	for _, in := range inventory.ManagedInstances(s) {
		if in.GetPod() == "" {
			continue
		}

		var pod corev1.Pod
		_, err := r.kube.Fetch(ctx, "pod", types.NamespacedName{Namespace: in.GetNamespace(), Name: in.GetPod()}, &pod)
		if err != nil {
			return err
		}

		policy := &v1alpha1.DatabasePolicy{} // without one, the grade is Normal
		if namespace, name, ok := strings.Cut(in.GetPolicy(), "/"); ok && len(t.p.Spec.Admits.Grades) > 0 {
			if _, err := r.kube.Fetch(ctx, "policy", types.NamespacedName{Namespace: namespace, Name: name}, policy); err != nil {
				return err
			}
		}

		policy.Spec.Engine = v1alpha1.Engine(in.GetEngine())
		why := fit.NotAdmitted(t.p, policy, pod.Labels)
		if why != "" {
			t.notAdmitted = append(t.notAdmitted, fmt.Sprintf("%s/%s (%s) on %q", in.GetNamespace(), in.GetPod(), why, node))
		}
	}
	return nil
}

// conclude sets the percentages and the conditions.
func (t *statusBuilder) conclude() {
	st := &t.p.Status
	for i, out := range []*int32{&st.CPUPercent, &st.MemoryPercent} {
		if t.capacity[i] > 0 {
			*out = int32(math.Round(100 * t.committed[i] / t.capacity[i]))
		}
	}

	set := func(kind string, s metav1.ConditionStatus, reason, format string, a ...any) {
		meta.SetStatusCondition(&st.Conditions, kube.Condition(kind, s, t.p.Generation, reason, kube.Clip(fmt.Sprintf(format, a...))))
	}
	selector, err := metav1.LabelSelectorAsSelector(&t.p.Spec.NodeSelector)
	switch {
	case err != nil:
		set(v1alpha1.PoolApplied, metav1.ConditionFalse, "InvalidSelector", "invalid nodeSelector: %s", err)
	case selector.Empty():
		set(v1alpha1.PoolApplied, metav1.ConditionFalse, "NoNodes", "nodeSelector is empty and selects no node")
	case st.Nodes == 0:
		set(v1alpha1.PoolApplied, metav1.ConditionFalse, "NoNodes", "no node matches nodeSelector")
	case len(t.conflicts) > 0:
		set(v1alpha1.PoolApplied, metav1.ConditionFalse, "Conflict",
			"%d nodes also belong to another pool, so neither pool applies to them: %s", len(t.conflicts),
			strings.Join(kube.ClipList(t.conflicts, 8), ", "))
	case len(t.behind) > 0:
		set(v1alpha1.PoolApplied, metav1.ConditionFalse, "NotInForce", "the thresholds are not applied on %d of %d nodes: %s",
			len(t.behind), st.Nodes, strings.Join(kube.ClipList(t.behind, 8), "; "))
	default:
		set(v1alpha1.PoolApplied, metav1.ConditionTrue, "Applied", "the agents on all %d nodes enforce the thresholds", st.Nodes)
	}

	switch {
	case t.reported == 0:
		meta.RemoveStatusCondition(&st.Conditions, v1alpha1.PoolBelowYellow)
	case len(t.aboveYellow) > 0:
		set(v1alpha1.PoolBelowYellow, metav1.ConditionFalse, "AboveYellow", "%d nodes exceed a yellow threshold; possible moves: %s",
			len(t.aboveYellow), strings.Join(t.suggestions, "; "))
	default:
		set(v1alpha1.PoolBelowYellow, metav1.ConditionTrue, "BelowYellow", "no node exceeds a yellow threshold in total")
	}

	if t.p.Spec.Admits == nil {
		meta.RemoveStatusCondition(&st.Conditions, v1alpha1.PoolSeparated)
		return
	}
	if s := t.p.Spec.Admits.PodSelector; s != nil {
		if _, err := metav1.LabelSelectorAsSelector(s); err != nil {
			set(v1alpha1.PoolSeparated, metav1.ConditionUnknown, "InvalidSelector", "invalid admits.podSelector: %s", err)
			return
		}
	}

	if len(t.notAdmitted) > 0 {
		set(v1alpha1.PoolSeparated, metav1.ConditionFalse, "Strangers", "%d instances do not match spec.admits: %s", len(t.notAdmitted),
			strings.Join(kube.ClipList(t.notAdmitted, 8), ", "))
		return
	}
	set(v1alpha1.PoolSeparated, metav1.ConditionTrue, "Separated", "all instances known to the agents match spec.admits")
}
