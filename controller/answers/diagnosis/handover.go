package diagnosis

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/trends"
)

// maxHandovers limits the baselines for one node in one round, so that they fit in a request.
const maxHandovers = 4

var errNoHistory = errors.New("the agent has no history of the pod")

// handover is a server that continues the work of another: after a switchover, on another node or under another name.
type handover struct {
	namespace string
	// policy is empty for a server without one.
	policy   types.UID
	from, to placedCopy
	// until is when the first one was replaced, and noticed is when that became known. Both are Unix times.
	until, noticed int64
	// moved is false after a switchover, in which the successor has a history of its own.
	moved bool
}

func (h handover) isRecent() bool { return isRecent(time.Unix(h.noticed, 0)) }

func isRecent(t time.Time) bool { return time.Since(t) < trend.MaxHandover }

func (h handover) member(x placedCopy) trends.Member {
	return trends.Member{Namespace: h.namespace, Policy: h.policy, Pod: x.pod}
}

// pending returns the handovers that are not complete. A server gets only its latest, and a switchover has priority.
func (c *Comparer) pending(all []handover) []handover {
	maps.DeleteFunc(c.handedOver, func(h handover, _ bool) bool { return !h.isRecent() })

	latest := map[trends.Member]handover{}
	for _, h := range all {
		other, known := latest[h.member(h.to)]
		if !known || h.noticed > other.noticed || h.noticed == other.noticed && !h.moved {
			latest[h.member(h.to)] = h
		}
	}
	return slices.DeleteFunc(slices.Collect(maps.Values(latest)), func(h handover) bool { return c.handedOver[h] })
}

// addBaselines adds the baseline of each previous server for its successor, and returns the handovers for which it has
// done so. It tells any other moved server to wait.
func (c *Comparer) addBaselines(
	ctx context.Context, pending []handover, copies map[trends.Member]trends.Baseline, found comparisons,
) (added []handover) {
	ctx, cancel := context.WithTimeout(ctx, min(kube.RequestTimeout, compareInterval/2))
	defer cancel()

	successors := make([]string, len(pending))
	hasRoom := make([]bool, len(pending))
	perNode := map[string]int{}
	for i, h := range pending {
		successors[i] = c.successorOf(h)
		if successors[i] != "" {
			perNode[h.to.node]++
			hasRoom[i] = perNode[h.to.node] <= maxHandovers
		}
	}

	baselines := make([][]byte, len(pending))
	complete := make([]bool, len(pending))
	kube.ParallelizeUpTo(maxFetches, len(pending), func(i int) {
		if hasRoom[i] {
			baselines[i], complete[i] = c.baselineFor(ctx, pending[i], copies)
		}
	})

	for i, h := range pending {
		if complete[i] {
			added = append(added, h)
		} else if h.moved && successors[i] != "" {
			baselines[i] = c.encode(&trend.Baseline{Onset: time.Unix(h.noticed, 0), Awaited: true})
		}

		if len(baselines[i]) > 0 {
			comparison := cmp.Or(found[h.to.node][successors[i]], &agentpb.ShardComparison{})
			comparison.FormerPrimary = baselines[i]
			found.set(h.to.node, successors[i], comparison)
		}
	}
	return added
}

// baselineFor prefers the previous node to the copy. complete is false if the baseline may still be had later.
func (c *Comparer) baselineFor(
	ctx context.Context, h handover, copies map[trends.Member]trends.Baseline,
) (baseline []byte, complete bool) {
	until := time.Unix(h.until, 0)
	baseline, err := c.bequestOf(ctx, h.namespace, h.from, until)
	if err == nil {
		return baseline, true
	}
	c.Log.Debug("cannot read the baseline of a previous server", "component", "shards", "pod", h.from.pod, "err", fleet.Text(err))

	stored, copied := copies[h.member(h.from)]
	if !copied {
		neverRan := h.moved && errors.Is(err, errNoHistory) && (copies != nil || c.Trends == nil)
		return nil, neverRan
	}

	b, err := trend.BaselineFromSketch(stored.Sketch, until)
	if err != nil {
		c.Log.Debug("cannot use the copy of a baseline", "component", "shards", "pod", h.from.pod, "err", err)
		return nil, false
	}

	baseline = c.encode(b)
	return baseline, baseline != nil
}

// encode returns nil if it fails.
func (c *Comparer) encode(b *trend.Baseline) []byte {
	data, err := b.Encode()
	if err != nil {
		c.Log.Warn("cannot encode a baseline", "component", "shards", "err", err)
		return nil
	}
	return data
}

// bequestOf asks an agent what was usual for a server before a time.
func (c *Comparer) bequestOf(ctx context.Context, namespace string, x placedCopy, until time.Time) ([]byte, error) {
	s, err := inventory.Connected(c.Agents.Status(x.node))
	if err != nil {
		return nil, err
	}

	id := cmp.Or(serverIn(s.Reply, namespace, x.pod).GetId(), formerIn(s.Reply, namespace, x.pod).GetId())
	if id == "" {
		return nil, errNoHistory
	}

	reply, err := c.Agents.Baseline(ctx, x.node, &agentpb.BaselineRequest{Instance: id, Until: timestamppb.New(until)})
	return reply.GetBaseline(), err
}

// successorOf returns the ID of the new server, or "" if it is not measured yet.
func (c *Comparer) successorOf(h handover) string {
	s, err := inventory.Connected(c.Agents.Status(h.to.node))
	if err != nil {
		return ""
	}
	return serverIn(s.Reply, h.namespace, h.to.pod).GetId()
}

// serverIn returns the server of a pod, or nil. It prefers one with a policy, and any other to a gateway.
func serverIn(s *agentpb.StatusReply, namespace, pod string) (best *agentpb.Instance) {
	for _, in := range s.GetInstances() {
		if in.GetPod() != pod || in.GetNamespace() != namespace {
			continue
		}
		if isDeclaredServer(in) {
			return in
		}
		if best == nil || isGatewayInstance(best) {
			best = in
		}
	}
	return best
}

// formerIn returns the latest server of a pod that has exited, or nil.
func formerIn(s *agentpb.StatusReply, namespace, pod string) *agentpb.FormerInstance {
	for _, in := range s.GetFormerInstances() {
		if in.GetNamespace() == namespace && in.GetPod() == pod {
			return in
		}
	}
	return nil
}
