package canary

import (
	"context"
	"errors"
	"net"
	"strconv"
	"syscall"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/system/sleep"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

const (
	probeInterval = 250 * time.Millisecond
	probeTimeout  = 10 * time.Second
	// maxInstances bounds the direct connections of one experiment.
	maxInstances = 32
)

// An observer probes each instance of the database cluster directly, and follows the changes of their pods.
type observer struct {
	route   *route
	ledger  *ledger
	history *history
}

type prober struct {
	address string
	stop    func()
}

// run observes until ctx ends.
func (o *observer) run(ctx context.Context) {
	if o.route.sentinelMaster != "" {
		defer background(ctx, o.followSentinel)()
	}

	probers := map[string]prober{}
	previous := map[string]inventory.Member{}
	stopped := map[types.UID]bool{}
	for ctx.Err() == nil {
		addresses := map[string]string{}
		for _, m := range o.route.members() {
			if before, ok := previous[m.Pod.Name]; ok {
				o.recordChange(before, m)
			}

			previous[m.Pod.Name] = m
			// The server of a deleted pod does not start again. Its address can stop answering long before the pod is gone.
			if m.Pod.DeletionTimestamp != nil && o.history.isDown(m.Pod.Name) {
				stopped[m.Pod.UID] = true
			}

			switch address := o.route.directAddress(m.Pod); {
			case m.Pod.Status.Phase != corev1.PodRunning, stopped[m.Pod.UID]:
			case address == "", len(addresses) == maxInstances:
				o.history.skipped(m.Pod.Name, o.ledger.now())
			default:
				addresses[m.Pod.Name] = address
			}
		}

		for pod, p := range probers {
			if addresses[pod] != p.address {
				p.stop()
				o.history.remove(pod)
				delete(probers, pod)
			}
		}

		for pod, address := range addresses {
			if _, ok := probers[pod]; !ok {
				o.history.add(pod, o.ledger.now())
				probers[pod] = prober{address, background(ctx, func(ctx context.Context) { o.probe(ctx, pod, address) })}
			}
		}
		sleep.For(ctx, interval)
	}

	for _, p := range probers {
		p.stop()
	}
}

// followSentinel records when a Sentinel reports the primary as down. Errors are ignored, because they
// cost only one step of the timeline.
func (o *observer) followSentinel(ctx context.Context) {
	for ctx.Err() == nil {
		err := o.route.watchSentinel(ctx, func() {
			o.history.record(event{kind: reportedDown, at: o.ledger.now(), detail: "a Sentinel reported the primary as down"})
		})
		if errors.Is(err, errDenied) {
			return
		}
		sleep.For(ctx, loginInterval)
	}
}

// recordChange records a change of a pod's role or readiness. It ignores pod deletion, which can be the
// fault itself rather than the cluster's reaction.
func (o *observer) recordChange(before, after inventory.Member) {
	e := event{kind: markedDown, at: o.ledger.now(), pod: after.Pod.Name}
	switch {
	case before.Role != v1alpha1.Primary && after.Role == v1alpha1.Primary:
		e.kind = markedPrimary
		e.detail = "the pod was labeled as the primary"
	case before.Pod.UID != after.Pod.UID:
		return
	case before.Role == v1alpha1.Primary && after.Role != v1alpha1.Primary:
		e.detail = "the pod lost the primary's role label"
	case hasReadyCondition(before.Pod) && !hasReadyCondition(after.Pod):
		e.detail = "the pod became unready"
	default:
		return
	}
	o.history.record(e)
}

func hasReadyCondition(pod *corev1.Pod) bool {
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodReady {
			return c.Status == corev1.ConditionTrue
		}
	}
	return false
}

// probe probes one instance repeatedly until ctx ends.
func (o *observer) probe(ctx context.Context, pod, address string) {
	for {
		nextLogin := o.ledger.now() + loginInterval
		err := o.probeSession(ctx, pod, address)
		if ctx.Err() != nil {
			return
		}
		if errors.Is(err, syscall.ECONNREFUSED) {
			nextLogin = 0 // a refused connection costs the server nothing
		}
		o.history.failed(pod, o.ledger.now(), err)
		sleep.For(ctx, max(probeInterval, nextLogin-o.ledger.now()))
	}
}

// probeSession probes over one connection until the first error.
func (o *observer) probeSession(ctx context.Context, pod, address string) error {
	login, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	s, err := o.route.connectDirectly(login, address)
	if err != nil {
		return err
	}
	defer s.close()
	for ctx.Err() == nil {
		watermark := o.ledger.watermark()
		sent := o.ledger.now()
		// Let a running probe finish on shutdown. Otherwise it could commit after the canary has removed
		// its data.
		probe, cancel := lingering(ctx, time.Second)
		timeout := time.AfterFunc(probeTimeout, cancel)
		result, err := s.probe(probe, probeKey(pod))
		timeout.Stop()
		cancel()
		if err != nil {
			return err
		}

		o.history.answered(pod, s.server(), span{sent, o.ledger.now()}, result, watermark)
		sleep.For(ctx, probeInterval)
	}
	return ctx.Err()
}

func hostPort(host string, port int32) string { return net.JoinHostPort(host, strconv.Itoa(int(port))) }
