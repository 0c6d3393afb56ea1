package policy

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/flowcontrol"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/leader"
)

const (
	// minPodAge is the age below which a pod skips the staged rollout. A new pod has little memory to
	// migrate.
	minPodAge = 5 * time.Minute
	// canaryTimeout is how long a canary may make no progress before another node takes over.
	canaryTimeout = 2 * time.Minute
	// startupDelay gives a new leader time to learn of rollouts in progress.
	startupDelay = 10 * time.Second
	// placedPerSecond and placementBurst limit the rate at which other instances follow the canary.
	placedPerSecond = 2
	placementBurst  = 10
	// rolloutPoll is the requeue interval of a node that is held back.
	rolloutPoll = 5 * time.Second
)

// rollout holds back the settings that are applied in stages.
type rollout struct {
	kube *kube.Client
	term *leader.Term
	log  *slog.Logger
	now  func() time.Time

	mu        sync.Mutex
	placement *progress
	// probes has the progress of each kind of probe, by name.
	probes map[string]*progress
}

func (ro *rollout) reset() {
	ro.mu.Lock()
	defer ro.mu.Unlock()
	ro.placement = newProgress()
	ro.probes = nil
}

// progress is the rollout state of one kind of setting. A new leader rebuilds it from the agents'
// status.
type progress struct {
	// proven has the settings that have worked on some node.
	proven map[setting]bool
	// canary maps each setting to the node that tries it first and the time of that node's last
	// progress. The time is zero if the node cannot test the setting.
	canary map[setting]canary
	// released maps a pod's UID to the setting that the pod may receive. waiting has the UIDs of the
	// pods that must still wait.
	released map[string]string
	waiting  map[string]bool
	pace     flowcontrol.PassiveRateLimiter
}

// setting is a value that a policy specifies, such as a placement.
type setting struct{ policy, value string }

// canary is the node that tries a setting first.
type canary struct {
	node  string
	since time.Time
}

func newProgress() *progress {
	return &progress{
		proven: map[setting]bool{}, canary: map[setting]canary{}, released: map[string]string{}, waiting: map[string]bool{},
		pace: flowcontrol.NewTokenBucketPassiveRateLimiter(placedPerSecond, placementBurst),
	}
}

// observe records an agent's placements. The caller holds rollout.mu.
func (t *progress) observe(node string, s *agentpb.StatusReply, now time.Time) {
	for _, in := range s.GetInstances() {
		w := setting{in.GetPolicy(), in.GetNuma()}
		switch {
		case w.value == "" || w.value == inventory.PlacementNone:
		case (in.NumaNode != nil || onSomeNodes(in, s.GetNodes())) && in.GetPlacementError() == "":
			t.proven[w] = true
		case in.GetMoving() || t.canary[w].node == "":
			t.canary[w] = canary{node, now}
		}
	}

	for w, first := range t.canary {
		if first.node == node && allSpanAllNodes(w, s) {
			t.canary[w] = canary{node: node}
		}
	}
}

// allSpanAllNodes reports whether every instance with a placement setting spans all NUMA nodes. In that
// case no memory was migrated, so the node cannot serve as the canary.
func allSpanAllNodes(w setting, s *agentpb.StatusReply) bool {
	found := false
	for _, in := range s.GetInstances() {
		if (setting{in.GetPolicy(), in.GetNuma()}) != w {
			continue
		}
		if in.GetNumaNodes() == "" || in.GetPlacementError() != "" || onSomeNodes(in, s.GetNodes()) {
			return false
		}
		found = true
	}
	return found
}

// onSomeNodes reports whether an instance was placed on several, but not all, NUMA nodes.
func onSomeNodes(in *agentpb.Instance, nodes []*agentpb.NumaNode) bool {
	on, err := inventory.ParseCPUSet(in.GetNumaNodes())
	return err == nil && !on.IsEmpty() && slices.ContainsFunc(nodes, func(n *agentpb.NumaNode) bool { return !on.Contains(int(n.GetId())) })
}

// inPlace reports whether an instance is already placed, so that applying d would migrate no memory.
func inPlace(d *agentpb.Declared, in *agentpb.Instance) bool {
	return in != nil && in.NumaNode != nil || in.GetNumaNodes() != "" && d.GetNuma() == inventory.PlacementMinimalNodes
}

// forget drops the progress of a policy that no longer has the setting, so its next rollout starts with a canary.
func (t *progress) forget(d *agentpb.Declared) {
	delete(t.released, d.GetPodUid())
	maps.DeleteFunc(t.proven, func(w setting, _ bool) bool { return w.policy == d.GetPolicy() })
	maps.DeleteFunc(t.canary, func(w setting, _ canary) bool { return w.policy == d.GetPolicy() })
}

// stage reverts the placement and probe settings in p that the rollout has not reached yet, and returns
// how many are pending.
func (ro *rollout) stage(
	ctx context.Context, node string, p *agentpb.Policy, s *agentpb.StatusReply, inForce *agentpb.Policy,
) (held int, err error) {
	known := map[string]*agentpb.Instance{}
	told := map[string]string{}
	waits := map[string]bool{}
	for _, in := range s.GetInstances() {
		known[in.GetPodUid()] = in
	}

	for _, d := range inForce.GetInstances() {
		told[d.GetPodUid()] = d.GetNuma()
	}

	ro.mu.Lock()
	t := ro.placement
	t.observe(node, s, ro.now())
	ro.mu.Unlock()
	for _, d := range p.GetInstances() {
		in := known[d.GetPodUid()]
		if len(s.GetNodes()) < 2 || d.GetNuma() == inventory.PlacementNone || in.GetNuma() == d.GetNuma() ||
			told[d.GetPodUid()] == d.GetNuma() || inPlace(d, in) {
			continue
		}

		pod, err := ro.podOf(ctx, d)
		if err != nil {
			return 0, err
		}
		if ro.release(t, node, d, d.GetNuma(), pod) {
			continue
		}

		held++
		waits[d.GetPodUid()] = true
		d.Numa = cmp.Or(in.GetNuma(), inventory.PlacementNone)
		d.Cores = "" // dedicated cores require a placement
	}

	unprobed, err := ro.stageProbes(ctx, node, p, s, inForce)
	if err != nil {
		return 0, err
	}

	held += unprobed
	ro.mu.Lock()
	defer ro.mu.Unlock()
	for _, d := range p.GetInstances() {
		if waits[d.GetPodUid()] {
			ro.placement.waiting[d.GetPodUid()] = true
			continue
		}
		delete(ro.placement.waiting, d.GetPodUid())
		if d.GetNuma() == inventory.PlacementNone {
			ro.placement.forget(d)
		}
	}

	if held > 0 {
		p.Digest = digest(p)
	}
	return held, nil
}

// podOf returns the declared pod, or an empty one if it is gone.
func (ro *rollout) podOf(ctx context.Context, d *agentpb.Declared) (*corev1.Pod, error) {
	var pod corev1.Pod
	err := ro.kube.Get(ctx, types.NamespacedName{Namespace: d.GetNamespace(), Name: d.GetPod()}, &pod)
	if client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("read pod %q: %w", d.GetPod(), err)
	}
	return &pod, nil
}

// release reports whether an instance may receive a setting now.
func (ro *rollout) release(t *progress, node string, d *agentpb.Declared, what string, pod *corev1.Pod) bool {
	ro.mu.Lock()
	defer ro.mu.Unlock()
	w := setting{d.GetPolicy(), what}
	now := ro.now()
	first := t.canary[w]
	switch {
	case t.released[d.GetPodUid()] == what:
		return true
	case now.Sub(pod.CreationTimestamp.Time) < minPodAge:
	case t.proven[w] && t.pace.TryAccept():
	case !t.proven[w] && first.node == node:
	case !t.proven[w] && now.Sub(first.since) > canaryTimeout && ro.term.Waited(time.Time{}) > startupDelay && kube.PodReady(pod):
		t.canary[w] = canary{node, now}
		ro.log.Info("staged rollout started on one node", "component", "policy", "policy", d.GetPolicy(), "with", what, "node", node)
	default:
		return false
	}

	t.released[d.GetPodUid()] = what
	return true
}

// waiting reports whether a rollout holds back a pod.
func (ro *rollout) waiting(uid string) bool {
	ro.mu.Lock()
	defer ro.mu.Unlock()
	waits := ro.placement.waiting[uid]
	for _, t := range ro.probes {
		waits = waits || t.waiting[uid]
	}
	return waits
}
