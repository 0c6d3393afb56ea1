package inventory

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// To a server, clients that have finished look like clients that cannot reconnect. Only their pods tell them apart.

const (
	// BasisClientsMissing is the basis of a verdict about clients that have left, although their pods still run.
	BasisClientsMissing = "clients-missing"
	// BasisClientsEnded is the basis of a healthy verdict after the pods of clients have ended.
	BasisClientsEnded = "clients-ended"
	// clientWindow is how far back the connections of a server are compared with its present ones.
	clientWindow = 3 * time.Minute
	// clientInterval is the polling interval while clients are absent.
	clientInterval = 20 * time.Second
	// minSightings tells a client from a single connection, such as that of a health check.
	minSightings = 2
	// endedMemory is how long the address of a deleted pod is remembered.
	endedMemory = 2 * clientWindow
)

// absence is what is known about the clients that have left one server. A stored value is never modified.
type absence struct {
	// running has the pods that no longer connect, by address.
	running map[string]types.NamespacedName
	// explained is true if a client's pod has ended, and foreign if a client was no pod.
	explained, foreign bool
	checked            time.Time
}

// clientTracker follows the clients that have left. The zero value is ready for use.
type clientTracker struct {
	// absences has an absence for each server, by the UID of its pod.
	absences sync.Map

	mu sync.Mutex
	// ended has the time at which the pod of an address was deleted.
	ended  map[string]time.Time
	pruned time.Time
}

func (t *clientTracker) absenceOf(server types.UID) absence {
	stored, _ := t.absences.Load(server)
	a, _ := stored.(absence)
	return a
}

func (t *clientTracker) endedLately(address string, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return now.Sub(t.ended[address]) < endedMemory
}

// PodDeleted records that a pod, which may have been a client or a server, is gone.
func (inv *Inventory) PodDeleted(pod *corev1.Pod, now time.Time) {
	t := &inv.clients
	t.absences.Delete(pod.UID)

	t.mu.Lock()
	defer t.mu.Unlock()

	if t.ended == nil {
		t.ended = map[string]time.Time{}
	}
	if now.Sub(t.pruned) > endedMemory {
		maps.DeleteFunc(t.ended, func(_ string, at time.Time) bool { return now.Sub(at) > endedMemory })
		t.pruned = now
	}
	for _, address := range kube.AddressesOf(pod) {
		t.ended[address] = now
	}
}

// WithClients returns an instance whose verdict includes what has become of its clients. It sends no request. in can
// be nil, and is not modified.
func (inv *Inventory) WithClients(pod *corev1.Pod, in *agentpb.Instance) *agentpb.Instance {
	own := in.GetDiagnosis().GetVerdict()
	judged := inv.absenceAt(pod, in).judge(own, pod.Namespace)
	if judged == own {
		return in
	}

	in = proto.CloneOf(in)
	in.Diagnosis.Verdict = judged
	return in
}

// absenceAt is empty for a server without a policy, whose clients are not checked.
func (inv *Inventory) absenceAt(pod *corev1.Pod, in *agentpb.Instance) absence {
	if in.GetPolicy() == "" {
		return absence{}
	}
	return inv.clients.absenceOf(pod.UID)
}

// judge returns the agent's verdict, unless the pods of the clients show more.
func (a absence) judge(own *agentpb.Verdict, namespace string) *agentpb.Verdict {
	left := own.GetBasis() == explain.BasisClientsLeft
	switch {
	case len(a.running) > 0 && (left || own.GetValue() == agentpb.VerdictHealthy):
		return &agentpb.Verdict{
			Value: agentpb.VerdictUnknown, Basis: BasisClientsMissing,
			Reason: "clients no longer connect, although their pods still run: " + a.describe(namespace),
			Next:   explain.ClientsLeft.Next,
		}
	case left && a.explained && !a.foreign:
		return &agentpb.Verdict{
			Value: agentpb.VerdictHealthy, Basis: BasisClientsEnded,
			Reason: "the server answers, and the pods of the clients that have left have ended",
		}
	case left:
		return explain.VerdictMessage(explain.ClientsLeft)
	}
	return own
}

// describe names a pod only to readers of its own namespace.
func (a absence) describe(namespace string) string {
	const maxNames = 3

	var names []string
	for _, pod := range a.running {
		if pod.Namespace == namespace {
			names = append(names, pod.Name)
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	names = names[:min(len(names), maxNames)]

	more := len(a.running) - len(names)
	switch {
	case len(names) == 0:
		return fmt.Sprintf("%d in other namespaces", more)
	case more > 0:
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), more)
	}
	return strings.Join(names, ", ")
}

// CheckClients finds out what has become of the clients that have left a server. It returns when to call it again, or 0.
// Connections from members do not count as clients.
func (inv *Inventory) CheckClients(
	ctx context.Context, pod *corev1.Pod, in *agentpb.Instance, members []Member, now time.Time,
) time.Duration {
	was := inv.clients.absenceOf(pod.UID)
	left := in.GetDiagnosis().GetVerdict().GetBasis() == explain.BasisClientsLeft
	if !left && len(was.running) == 0 {
		inv.clients.absences.Delete(pod.UID)
		return 0
	}
	if wait := clientInterval - now.Sub(was.checked); wait > 0 {
		return wait
	}

	seen := inv.sightings(ctx, pod.Spec.NodeName, in.GetId(), now)
	for _, m := range members {
		for _, address := range kube.AllPodIPs(m.Pod) {
			delete(seen.steps, address)
		}
	}

	a := absence{running: map[string]types.NamespacedName{}, checked: now}
	a.explained = left && was.explained
	a.foreign = left && was.foreign

	for address, name := range was.running {
		if seen.present[address] {
			continue
		}

		var current corev1.Pod
		err := inv.kube.Get(ctx, name, &current)
		if err == nil && isRunning(&current) && slices.Contains(kube.AddressesOf(&current), address) {
			a.running[address] = name
		} else {
			a.explained = true
		}
	}

	for address, steps := range seen.steps {
		if left && steps >= minSightings && !seen.present[address] {
			inv.explainClient(ctx, &a, address, seen, now)
		}
	}

	inv.clients.absences.Store(pod.UID, a)
	return clientInterval
}

// explainClient adds a client that has no connection left. If the list of connections is partial, only the end of its
// pod proves that.
func (inv *Inventory) explainClient(ctx context.Context, a *absence, address string, seen sightings, now time.Time) {
	pods, err := inv.PodsAt(ctx, address)
	if err != nil {
		a.foreign = true
		return
	}

	// A newer pod has only inherited the address.
	running := slices.IndexFunc(pods, func(pod corev1.Pod) bool {
		return isRunning(&pod) && pod.CreationTimestamp.Time.Before(seen.last[address])
	})
	switch {
	case running < 0 && (len(pods) > 0 || inv.clients.endedLately(address, now)):
		a.explained = true
	case seen.partial:
	case running >= 0:
		a.running[address] = client.ObjectKeyFromObject(&pods[running])
	default:
		a.foreign = true
	}
}

// PodsAt returns the pods of any namespace that have an address, or had it when they ended. They are read-only.
func (inv *Inventory) PodsAt(ctx context.Context, address string) ([]corev1.Pod, error) {
	var pods corev1.PodList
	err := inv.kube.List(ctx, &pods, client.MatchingFields{kube.PodsByAddress: kube.AddressBlock(address)}, kube.NoCopy)
	return slices.DeleteFunc(pods.Items, func(pod corev1.Pod) bool { return !slices.Contains(kube.AllPodIPs(&pod), address) }), err
}

func isRunning(pod *corev1.Pod) bool { return pod.DeletionTimestamp == nil && !kube.PodTerminated(pod) }

// sightings has the addresses that were connected to a server.
type sightings struct {
	// steps counts the intervals in which an address had a connection, and last has the start of the latest one.
	steps map[string]int
	last  map[string]time.Time
	// present has those of the latest interval. partial is true if the agent has combined some of them.
	present map[string]bool
	partial bool
}

func (inv *Inventory) sightings(ctx context.Context, node, instance string, now time.Time) sightings {
	seen := sightings{steps: map[string]int{}, last: map[string]time.Time{}}
	h, _ := inv.history(ctx, node, instance, now.Add(-clientWindow), now) // without a history, nothing is explained

	for _, step := range h.GetSteps() {
		traffic := step.GetPeerTraffic()
		if traffic.GetPolled().AsDuration() <= 0 {
			continue
		}

		seen.present = map[string]bool{}
		seen.partial = false
		for _, peer := range traffic.GetPeers() {
			switch address := peer.GetAddress(); {
			case address == "":
				seen.partial = true
			case peer.GetConnections() > 0:
				seen.steps[address]++
				seen.last[address] = step.GetStart().AsTime()
				seen.present[address] = true
			}
		}
	}
	return seen
}
