package reporting

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/report"
)

// maxBystanders limits the instances that a report covers in addition to the targets.
const maxBystanders = 64

// bystanders returns the other members of the targets' database clusters, including replacements on other nodes.
func (r *Reporter) bystanders(
	ctx context.Context, e *v1alpha1.ChaosExperiment, from, to time.Time, peers []string,
) ([]report.Bystander, error) {
	if from.IsZero() {
		return nil, nil
	}

	ctx, cancel := context.WithTimeout(ctx, reportTimeout/3) // leave the remaining time for the targets
	defer cancel()
	var out []report.Bystander
	var p v1alpha1.DatabasePolicy
	err := r.kube.Get(ctx, types.NamespacedName{Namespace: e.Namespace, Name: e.Spec.Target.Policy}, &p)
	if apierrors.IsNotFound(err) {
		for _, x := range e.Status.Targets {
			out = append(out, report.Bystander{Pod: "others", Cluster: x.Cluster, Memory: report.Memory{Missing: "the policy was deleted"}})
		}
		return out, nil
	}

	if err != nil {
		return nil, fmt.Errorf("read policy of the targets: %w", err)
	}

	own, err := inventory.Members(ctx, r.kube, &p)
	if err != nil {
		return nil, err
	}

	r.inventory.AddProbeResults(&p, own)
	type request struct {
		index    int
		instance string
	}
	byNode := map[string][]request{}
	for _, m := range targetedShardsFirst(e, own) {
		of := func(x v1alpha1.ChaosTargetStatus) bool { return x.Cluster == m.Cluster }
		itself := func(x v1alpha1.ChaosTargetStatus) bool {
			return x.Pod == m.Pod.Name && x.Node == m.Pod.Spec.NodeName && x.StartedAt != nil
		}
		if !slices.ContainsFunc(e.Status.Targets, of) || slices.ContainsFunc(e.Status.Targets, itself) {
			continue
		}

		b := report.Bystander{Pod: m.Pod.Name, Node: m.Pod.Spec.NodeName, Cluster: m.Cluster, Shard: m.Shard, UID: string(m.Pod.UID)}
		if in, no := r.inventory.InstanceOf(&p, m); no != nil {
			b.Missing = no.Message
		} else if len(out) >= maxBystanders {
			b.Missing = fmt.Sprintf("a report covers at most %d instances in addition to the targets", maxBystanders)
		} else {
			byNode[b.Node] = append(byNode[b.Node], request{len(out), in.GetId()})
		}
		out = append(out, b)
	}

	// Ask the nodes concurrently, so that an agent that hangs does not use up the time of the others.
	var nodes sync.WaitGroup
	for node, requests := range byNode {
		nodes.Go(func() {
			for _, q := range requests {
				out[q.index].Memory = r.inventory.History(ctx, node, q.instance, from, to, peers...)
			}
		})
	}

	nodes.Wait()
	return out, nil
}

// targetedShardsFirst orders members so that a report's limits do not omit a target's copies. It gives them the
// shards that they had when the fault started, because a replica can move to another shard afterward.
func targetedShardsFirst(e *v1alpha1.ChaosExperiment, all []inventory.Member) []inventory.Member {
	recorded := map[string]string{}
	for _, x := range e.Status.Members {
		if x.Namespace == e.Namespace {
			recorded[x.Pod] = x.Shard
		}
	}

	var copies, others []inventory.Member
	for _, m := range all {
		m.Shard = cmp.Or(recorded[m.Pod.Name], m.Shard)
		if slices.ContainsFunc(e.Status.Targets, func(x v1alpha1.ChaosTargetStatus) bool { return x.Shard == m.Shard }) {
			copies = append(copies, m)
		} else {
			others = append(others, m)
		}
	}
	return append(copies, others...)
}
