package resize

import (
	"context"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/resources/fit"
	"github.com/mooring-dev/mooring/controller/resources/fit/podspec"
)

const (
	// maxAlternatives limits the nodes that a rejection names.
	maxAlternatives = 3
	// alternativesWithin keeps a hint from delaying the admission webhook.
	alternativesWithin = 3 * time.Second
)

// alternatives names other nodes of the same pool that can take the pod with its new size, the emptiest first. The
// result is a suffix for a message. It is only a hint, so it is empty after an error.
func (cp *capacity) alternatives(
	ctx context.Context, namespace string, x *v1alpha1.ResizeTargetStatus, want *v1alpha1.ResizeResources,
) string {
	ctx, cancel := context.WithTimeout(ctx, alternativesWithin)
	defer cancel()

	snapshot, err := cp.clusters.Read(ctx)
	if err != nil {
		return ""
	}
	current := snapshot.Pod(namespace, x.Pod)
	own := snapshot.Node(x.Node)
	if current == nil || own == nil {
		return ""
	}

	var cached corev1.Pod
	err = cp.kube.Get(ctx, types.NamespacedName{Namespace: namespace, Name: x.Pod}, &cached)
	if err != nil {
		return ""
	}
	spec, err := podspec.Unpack(&cached)
	if err != nil {
		return ""
	}

	search := fit.NewPlan(snapshot.Cluster).Search(fit.Request{
		Pod:     current.WithSpec(withSize(spec, x, want), fit.AmountsOf(resourceList(want))),
		Purpose: fit.Move,
		Accept:  func(n *fit.Node) bool { return n.PoolName() == own.PoolName() },
	})
	names := map[query.FitVerdict][]string{}
	for _, n := range search.All() {
		if len(names[n.Verdict]) < maxAlternatives {
			names[n.Verdict] = append(names[n.Verdict], "node "+strconv.Quote(n.Node))
		}
	}

	switch {
	case names[query.Fits] != nil:
		return "; capacity is available on " + strings.Join(names[query.Fits], ", ")
	case names[query.FitsRebuilt] != nil:
		return "; its data cannot move, but it could be rebuilt from a copy on " + strings.Join(names[query.FitsRebuilt], ", ")
	}
	return ""
}
