package resize

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/resources/fit/clusters"
)

const (
	// reasonAboveRed means that a size would exceed a red threshold.
	reasonAboveRed = "AboveRedLine"
	// reasonAboveNode means that a size exceeds the node.
	reasonAboveNode = "AboveNode"
	// reasonAboveNUMA means that a size exceeds the NUMA nodes that the instance is pinned to.
	reasonAboveNUMA   = "AboveNUMANode"
	aboveRedForbidden = "; the node's NodePool forbids aboveRed"
	// reserveFor is long enough for a reservation to survive a change of leader.
	reserveFor = 10 * time.Minute
	// reserveEvery is the renewal interval, and reserveAgain the retry interval.
	reserveEvery = time.Minute
	reserveAgain = 10 * time.Second
	// reserveWithin bounds one request, because the resize waits for it.
	reserveWithin = 3 * time.Second
)

// capacity checks that a node has enough capacity for a new size, and reserves capacity on nodes in a
// NodePool. For a shrink, it reserves the original size in case of a rollback. For an increase, it
// reserves the new size, which the kubelet may not have applied yet.
type capacity struct {
	kube      *kube.Client
	agents    Agents
	inventory *inventory.Inventory
	clusters  *clusters.Reader
	log       *slog.Logger
	now       func() time.Time

	mu sync.Mutex
	// reserved is keyed by the UID of the resize and the name of the pod.
	reserved map[string]reservation
}

// check asks the agent whether a larger size fits the node, the pool's red thresholds and the instance's
// NUMA nodes. The kubelet does not check this, because it considers only resource requests.
func (cp *capacity) check(
	ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus, want *v1alpha1.ResizeResources,
) *kube.Rejection {
	more := growth(x.From, want)
	if more.CPU == nil && more.Memory == nil {
		return nil
	}
	err := cp.tryGrowth(ctx, z, x, more)
	if inventory.Unanswered(err) {
		return kube.RejectTransient("NotChecked", "could not check the node's capacity for pod %q: %s", x.Pod, causeOf(err))
	}
	return cp.rejection(ctx, z.Namespace, x, want, err) // the agent's other errors do not matter if the kubelet writes the limits
}

// tryGrowth returns the agent's error for a dry run of larger limits.
func (cp *capacity) tryGrowth(
	ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus, more *v1alpha1.ResizeResources,
) error {
	forbidden := cp.forbidsAboveRed(ctx, x.Node)
	// With Raw and Force, the agent checks only the thresholds and the size of the machine and its NUMA
	// nodes.
	_, err := cp.agents.Apply(ctx, x.Node, 0, &agentpb.ApplyRequest{
		Uid: string(z.UID), Instance: z.Namespace + "/" + x.Pod + "/" + x.Container, PodUid: x.UID, DryRun: true, Raw: true, Force: true,
		AboveRed: z.Spec.AboveRed && !forbidden, Desired: &agentpb.ApplyRequest_Size{Size: sizeToPB(more)},
	})
	return err
}

// rejection converts an agent's capacity error to a rejection with advice. It returns nil for other errors.
func (cp *capacity) rejection(
	ctx context.Context, namespace string, x *v1alpha1.ResizeTargetStatus, want *v1alpha1.ResizeResources, err error,
) *kube.Rejection {
	above := capacityReason(err)
	if above == "" {
		return nil
	}

	no := kube.Reject(above, "pod %q: %s", x.Pod, causeOf(err))
	switch above {
	case reasonAboveNode:
		no.Message += cp.alternatives(ctx, namespace, x, want)
	case reasonAboveRed:
		no.Message += cmp.Or(cp.alternatives(ctx, namespace, x, want), "; no other node in the pool is known to have capacity")
		if cp.forbidsAboveRed(ctx, x.Node) {
			no.Message += aboveRedForbidden
		} else {
			no.Message += "; set aboveRed to resize anyway"
		}
	}
	return no
}

// forbidsAboveRed reports whether the NodePool of a node forbids aboveRed, or cannot be read.
func (cp *capacity) forbidsAboveRed(ctx context.Context, node string) bool {
	pool, err := cp.inventory.PoolOf(ctx, node)
	return err != nil || pool != nil && pool.Spec.ForbidAboveRed
}

// reservation records when a capacity reservation must be renewed. It is also renewed when the agent's
// session changes, because a restarted agent may have lost it.
type reservation struct {
	next    time.Time
	session uint64
}

// reserve renews the reservations of a resize, or releases them once it has finished.
func (cp *capacity) reserve(ctx context.Context, z *v1alpha1.InstanceResize) {
	over := lifecycle.ResizeFinished(z.Status.Phase)
	kube.Parallelize(len(z.Status.Targets), func(i int) {
		x := &z.Status.Targets[i]
		s, err := inventory.Connected(cp.agents.Status(x.Node))
		if err != nil {
			return // the next session renews the reservation
		}

		name := reservedAs(z, x)
		keeps := over || smaller(x.From, &z.Spec.Resources) || x.Method == methodKubelet && smaller(x.Asked, x.From)
		if x.State == crdtypes.TargetPending || !keeps || s.Reply.GetPool() == nil || !cp.reserveDue(name, s.Session, over) {
			return
		}

		want := &agentpb.Reserve{Size: largest(x.From, x.Asked)}
		if !over {
			want.Period = durationpb.New(reserveFor)
		}

		err = cp.requestReservation(ctx, z, x, s.Session, want)
		wait := reserveEvery
		if err != nil {
			wait = reserveAgain
			cp.log.Warn("failed to reserve capacity for an instance that is being resized", "component", "resize", "resize",
				z.Namespace+"/"+z.Name, "pod", x.Pod, "err", err)
		}
		cp.recordReservation(name, reservation{cp.now().Add(wait), s.Session}, over)
	})
}

// reserveGrowth reserves capacity for a larger size before the kubelet applies it. If the capacity is no
// longer free, the rejection is transient, and the next call to check reports the details.
func (cp *capacity) reserveGrowth(
	ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus, want *v1alpha1.ResizeResources,
) *kube.Rejection {
	s, err := inventory.Connected(cp.agents.Status(x.Node))
	if err != nil && smaller(want, x.From) && cp.forbidsAboveRed(ctx, x.Node) {
		return kube.RejectTransient("NotChecked", "failed to reserve capacity for pod %q: %s", x.Pod, err)
	}
	if s.Reply.GetPool() == nil || !smaller(want, x.From) {
		return nil
	}

	err = cp.requestReservation(ctx, z, x, s.Session,
		&agentpb.Reserve{Size: largest(x.From, want), Period: durationpb.New(reserveFor), Grows: true})
	// The agent's other errors do not matter if the kubelet writes the limits.
	if err != nil && (inventory.Unanswered(err) || capacityReason(err) != "") {
		return kube.RejectTransient("NotChecked", "failed to reserve capacity for pod %q: %s", x.Pod, fleet.Text(err))
	}

	cp.recordReservation(reservedAs(z, x), reservation{cp.now().Add(reserveEvery), s.Session}, false)
	return nil
}

func reservedAs(z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus) string {
	return string(z.UID) + "/" + x.Pod
}

func (cp *capacity) requestReservation(
	ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus, session uint64, want *agentpb.Reserve,
) error {
	ctx, cancel := context.WithTimeout(ctx, reserveWithin)
	defer cancel()
	_, err := cp.agents.Apply(ctx, x.Node, session, &agentpb.ApplyRequest{
		Uid: string(z.UID), Instance: z.Namespace + "/" + x.Pod + "/" + x.Container, PodUid: x.UID,
		AboveRed: z.Spec.AboveRed && !cp.forbidsAboveRed(ctx, x.Node),
		Desired:  &agentpb.ApplyRequest_Reserve{Reserve: want},
	})
	return err
}

// reserveDue reports whether a reservation must be renewed or released now.
func (cp *capacity) reserveDue(name string, session uint64, over bool) bool {
	cp.mu.Lock()
	defer cp.mu.Unlock()
	last, asked := cp.reserved[name]
	return over && asked || !over && (!asked || last.session != session || !cp.now().Before(last.next))
}

func (cp *capacity) recordReservation(name string, is reservation, over bool) {
	cp.mu.Lock()
	defer cp.mu.Unlock()
	maps.DeleteFunc(cp.reserved, func(_ string, old reservation) bool { return cp.now().Sub(old.next) > reserveFor })
	if over {
		delete(cp.reserved, name)
		return
	}
	cp.reserved[name] = is
}
