package policy

import (
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// describeCaches sets the CacheFits condition while an agent reports a problem, and removes it otherwise.
func (r *Reconciler) describeCaches(p *v1alpha1.DatabasePolicy, own []inventory.Member) {
	var problems []string
	for _, m := range own {
		// The Applied condition reports a missing instance.
		if in, _ := r.inventory.InstanceOf(p, m); in.GetCacheProblem() != "" {
			problems = append(problems, fmt.Sprintf("pod %q: %s", m.Pod.Name, in.GetCacheProblem()))
		}
	}
	if len(problems) == 0 {
		meta.RemoveStatusCondition(&p.Status.Conditions, v1alpha1.PolicyCacheFits)
		return
	}

	message := kube.Clip(strings.Join(kube.ClipList(problems, 8), "; "))
	meta.SetStatusCondition(&p.Status.Conditions,
		kube.Condition(v1alpha1.PolicyCacheFits, metav1.ConditionFalse, p.Generation, "CacheMismatch", message))
}
