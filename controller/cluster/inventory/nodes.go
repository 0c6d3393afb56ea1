package inventory

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/cpuset"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// AgentLocation describes where the agents' pods run and listen.
type AgentLocation struct {
	Namespace string
	Selector  labels.Selector
	Port      int
}

// Matches reports whether a pod is an agent.
func (p AgentLocation) Matches(pod *corev1.Pod) bool {
	return pod.Namespace == p.Namespace && p.Selector.Matches(labels.Set(pod.Labels))
}

// AgentPods lists the agents' pods.
func (inv *Inventory) AgentPods(ctx context.Context) ([]corev1.Pod, error) {
	var pods corev1.PodList
	err := inv.kube.List(ctx, &pods, client.InNamespace(inv.place.Namespace), client.MatchingLabelsSelector{Selector: inv.place.Selector})
	if err != nil {
		return nil, fmt.Errorf("list agents: %w", err)
	}
	return pods.Items, nil
}

// AgentNodes returns the sorted names of the nodes that run an agent pod. If keep is not nil, it filters
// the agent pods.
func (inv *Inventory) AgentNodes(ctx context.Context, keep func(*corev1.Pod) bool) ([]string, error) {
	pods, err := inv.AgentPods(ctx)
	var nodes []string
	for i := range pods {
		if pod := &pods[i]; pod.Spec.NodeName != "" && (keep == nil || keep(pod)) {
			nodes = append(nodes, pod.Spec.NodeName)
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes), err
}

// Unanswered reports whether a request to an agent was not sent or has an unknown outcome. Any other error is the
// agent's own rejection.
func Unanswered(err error) bool {
	var unsent *fleet.Error
	return errors.As(err, &unsent) || fleet.Uncertain(err)
}

// AgentRejection converts an error in reaching a pod's agent to a rejection.
func AgentRejection(pod string, err error) *kube.Rejection {
	f := kube.Reject("AgentUnreachable", "pod %q: %s", pod, fleet.Text(err))
	if e, ok := err.(*fleet.Error); ok {
		f.Reason = string(e.Reason)
		f.Transient = e.Reason == fleet.Connecting || e.Reason == fleet.Replaced || e.Reason == fleet.NotLeading
	}
	return f
}

// agentOperation matches the prefix with which an agent names the operation and its subject,
// such as `resize "db/pg-1/server": `.
var agentOperation = regexp.MustCompile(`^((resize|fault|prepare \S+ on) "[^"]*": )+`)

// AgentCause returns the text of an agent's error without the prefix that names the operation and the
// pod. Use it in messages that already name both.
func AgentCause(err error) string {
	return agentOperation.ReplaceAllString(fleet.Text(err), "")
}

// CheckClock rejects a pod whose node's clock differs too much from the controller's.
func CheckClock(pod *corev1.Pod, ahead time.Duration) *kube.Rejection {
	way := "ahead of"
	advice := "synchronize the clocks"
	if ahead < 0 {
		way = "behind"
		advice += "; if they agree, the agent's status is delayed, so check the load on the node and the controller"
	}
	if ahead.Abs() <= lifecycle.MaxClockSkew {
		return nil
	}

	// The rejection is transient, because a delayed status looks like clock skew until the next status
	// arrives.
	return kube.RejectTransient("ClockWrong", "the clock of node %q, where pod %q runs, is %v %s the controller's clock: %s",
		pod.Spec.NodeName, pod.Name, ahead.Abs().Round(time.Second), way, advice)
}

// InPool reports whether a pool selects a node with these labels. As in policies, an empty selector selects
// nothing.
func InPool(p *v1alpha1.NodePool, of map[string]string) bool {
	s := &p.Spec.NodeSelector
	if len(s.MatchLabels) == 0 && len(s.MatchExpressions) == 0 {
		return false
	}
	selector, err := metav1.LabelSelectorAsSelector(s)
	return err == nil && selector.Matches(labels.Set(of))
}

// PoolOf returns a node's pool, or nil unless exactly one pool selects the node. The caller must not modify it.
func (inv *Inventory) PoolOf(ctx context.Context, node string) (*v1alpha1.NodePool, error) {
	pools, err := inv.PoolsOf(ctx, node)
	if len(pools) != 1 {
		return nil, err
	}
	return pools[0], nil
}

// PoolsOf returns all pools that select a node. The caller must not modify them.
func (inv *Inventory) PoolsOf(ctx context.Context, node string) ([]*v1alpha1.NodePool, error) {
	var pools v1alpha1.NodePoolList
	if err := inv.kube.List(ctx, &pools, kube.NoCopy); err != nil {
		return nil, fmt.Errorf("list node pools: %w", err)
	}
	if len(pools.Items) == 0 {
		return nil, nil
	}

	n := kube.NodeMetadata()
	if err := inv.kube.Get(ctx, types.NamespacedName{Name: node}, n); apierrors.IsNotFound(err) {
		return nil, nil
	} else if err != nil {
		return nil, fmt.Errorf("read node %q: %w", node, err)
	}
	return SelectingPools(pools.Items, n.Labels), nil
}

// SelectingPools returns the pools that select a node with these labels. If there are several, none applies to it.
func SelectingPools(pools []v1alpha1.NodePool, nodeLabels map[string]string) []*v1alpha1.NodePool {
	var selecting []*v1alpha1.NodePool
	for i := range pools {
		if InPool(&pools[i], nodeLabels) {
			selecting = append(selecting, &pools[i])
		}
	}
	return selecting
}

// PoolThresholds converts a pool's thresholds to the agents' protocol.
func PoolThresholds(p *v1alpha1.NodePool) *agentpb.Lines {
	shares := func(l v1alpha1.PoolLines) []float64 {
		return []float64{float64(l.Blue) / 100, float64(l.Yellow) / 100, float64(l.Red) / 100}
	}
	out := &agentpb.Lines{
		NodePool:  p.Name,
		Class:     strings.ToLower(string(cmp.Or(p.Spec.Density, v1alpha1.Standard))),
		Cpu:       shares(p.Spec.CPU),
		Memory:    shares(p.Spec.Memory),
		Rebalance: p.Spec.Rebalance == v1alpha1.RebalanceQuietHours,
	}
	if p.Spec.Density == v1alpha1.ReplicaHeavy {
		out.Class = "replica-heavy"
	}

	if c := p.Spec.CPUOvercommitPercent; c != nil {
		out.CpuOvercommit = float64(*c) / 100
	}
	return out
}

// Placement values in the agents' protocol. PlacementNone allows any NUMA node, and
// PlacementMinimalNodes uses as few as possible.
const (
	PlacementNone         = "none"
	PlacementMinimalNodes = "minimal-nodes"
)

// Placement converts a policy's NUMA placement to the agents' protocol.
func Placement(p *v1alpha1.DatabasePolicy) string {
	switch p.Spec.NUMA {
	case v1alpha1.NUMASingleNode:
		return "single-node"
	case v1alpha1.NUMAPack:
		return "pack"
	case v1alpha1.NUMASpread:
		return "spread"
	case v1alpha1.NUMAApart:
		return "apart"
	case v1alpha1.NUMAMinimalNodes:
		return PlacementMinimalNodes
	}
	return PlacementNone
}

// ParseCPUSet parses an agent's list of CPUs or NUMA nodes, such as "0-3,8". It limits the size, because package
// cpuset would store every number of "0-4294967295".
func ParseCPUSet(list string) (cpuset.CPUSet, error) {
	const most = 1 << 14
	n := 0
	for part := range strings.SplitSeq(list, ",") {
		from, to, _ := strings.Cut(part, "-")
		first, _ := strconv.Atoi(from) // cpuset.Parse reports syntax errors
		last, _ := strconv.Atoi(to)

		n += 1 + min(max(0, last-first), most)
		if n > most {
			return cpuset.New(), fmt.Errorf("%.64q has more than %d numbers", list, most)
		}
	}
	return cpuset.Parse(list)
}
