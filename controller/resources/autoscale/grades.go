package autoscale

import (
	"cmp"
	"context"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// rank is higher for a more critical grade.
func rank(g v1alpha1.Grade) int {
	grades := []v1alpha1.Grade{v1alpha1.GradeLongTail, v1alpha1.GradeNormal, v1alpha1.GradeImportant, v1alpha1.GradeCore}
	return slices.Index(grades, cmp.Or(g, v1alpha1.GradeNormal))
}

// gradeOf returns the grade that a member's NodePool grants, or the policy's if the pool restricts none.
func (c *cluster) gradeOf(m *member) v1alpha1.Grade {
	return cmp.Or(v1alpha1.Grade(m.instance.GetIsolation().GetGrade()), c.policy.Spec.Grade)
}

// checkGrades delays growth while an instance of a higher grade needs the same node's capacity or the same
// namespace's quota. The message names no pod, because that may belong to another tenant.
func (r *Reconciler) checkGrades(ctx context.Context, c *cluster, g *goal) *kube.Rejection {
	own := rank(c.gradeOf(g.member))
	others, err := r.clustersAbove(ctx, own, g.member)
	if err != nil {
		return notChecked(err)
	}

	for _, other := range others {
		for _, o := range other.goals(g.dimension) {
			if (o.urgent() || o.grows() && !g.starved()) && rank(other.gradeOf(o.member)) > own &&
				r.competes(other, o, g, func() bool { return r.raisesRequest(ctx, c, g) }) {
				return kube.RejectTransient("HigherGradeFirst", "an instance of a higher grade is waiting for the same capacity or quota")
			}
		}
	}
	return nil
}

// clustersAbove returns the clusters of the policies above a rank that share a member's namespace or node.
func (r *Reconciler) clustersAbove(ctx context.Context, own int, m *member) ([]*cluster, error) {
	policies, err := r.inventory.Policies(ctx, metav1.NamespaceAll, kube.NoCopy)
	if err != nil {
		return nil, err
	}

	onNode := map[string]bool{}
	for _, in := range m.instance.Status.Reply.GetInstances() {
		onNode[in.GetPolicy()] = true
	}

	var all []*cluster
	for i := range policies {
		p := &policies[i]
		if !p.Spec.Autoscale.Acts() || rank(p.Spec.Grade) <= own || p.Namespace != m.Pod.Namespace && !onNode[p.Namespace+"/"+p.Name] {
			continue
		}

		resizes, err := resizesOf(ctx, r.kube, p)
		if err != nil {
			return nil, err
		}

		clusters, err := r.clustersOf(ctx, p, resizes)
		if err != nil {
			return nil, err
		}
		all = append(all, clusters...)
	}
	return all, nil
}

// competes reports whether the growth of first, a goal of c, has yet to get something that g also needs.
func (r *Reconciler) competes(c *cluster, first, g *goal, raisesRequest func() bool) bool {
	node := first.Pod.Spec.NodeName == g.Pod.Spec.NodeName
	namespace := first.Pod.Namespace == g.Pod.Namespace
	switch no := r.memoOf(client.ObjectKeyFromObject(c.policy)).growth[first.key()]; {
	case no == nil: // not attempted yet
		return node || namespace
	case no.Reason == obstacleResizing: // a resize reserves capacity when it starts
		return (node || namespace) && !slices.ContainsFunc(c.resizes, lifecycle.ResizeInProgress)
	case no.Reason == "AboveRedLine":
		return node
	case no.Reason == "NodeFull":
		return node && raisesRequest()
	default:
		return namespace && (no.Reason == "ExceedsQuota" || strings.Contains(no.Message, "exceeded quota"))
	}
}

// raisesRequest reports whether growth may take unrequested capacity. A request below its limit normally stays.
func (r *Reconciler) raisesRequest(ctx context.Context, c *cluster, g *goal) bool {
	var pod corev1.Pod // the cache omits requests
	if d := c.policy.Spec.Resize; d != nil && d.ScaleRequests || g.Pod.Status.QOSClass != corev1.PodQOSBurstable ||
		r.kube.Live.Get(ctx, client.ObjectKeyFromObject(g.Pod), &pod) != nil {
		return true
	}
	server := kube.Container(&pod, g.container())
	name := corev1.ResourceName(g.dimension)
	return server == nil || server.Resources.Requests[name].Equal(server.Resources.Limits[name])
}
