package policy

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// Reasons of the Alive condition while it is unknown.
const (
	reasonMayBeDead = "Suspected"
	// reasonUnconfirmed means that an instance appears dead, but other nodes cannot confirm it.
	reasonUnconfirmed = "Unconfirmed"
)

// aliveCondition summarizes the verdicts. It is nil if no instance has ever appeared dead.
func aliveCondition(p *v1alpha1.DatabasePolicy, own []inventory.Member, lives map[types.UID]verdict) *metav1.Condition {
	var dead, suspected []string
	reason := reasonMayBeDead
	for _, m := range own {
		switch l := lives[m.Pod.UID]; {
		case l.dead():
			dead = append(dead, l.Reason)
		case l.suspected:
			suspected = append(suspected, l.Reason)
			if l.unconfirmed {
				reason = reasonUnconfirmed
			}
		}
	}

	c := kube.Condition(v1alpha1.PolicyAlive, metav1.ConditionTrue, p.Generation, "Alive", "no instance appears to be dead")
	switch {
	case len(dead) > 0:
		c.Status = metav1.ConditionFalse
		c.Reason = "InstanceDead"
		c.Message = strings.Join(kube.ClipList(dead, 8), "; ")
	case len(suspected) > 0:
		c.Status = metav1.ConditionUnknown
		c.Reason = reason
		c.Message = strings.Join(kube.ClipList(suspected, 8), "; ")
	case !slices.ContainsFunc(p.Status.Conditions, func(c metav1.Condition) bool { return c.Type == v1alpha1.PolicyAlive }):
		return nil
	}
	return &c
}

// ReportedDead returns how many instances a policy's status reports as dead. The status lists a limited
// number of instances, so it returns 1 if the Alive condition is False but no listed instance is dead.
func ReportedDead(p *v1alpha1.DatabasePolicy) int {
	n := 0
	for _, i := range p.Status.Instances {
		if i.Dead {
			n++
		}
	}
	if n == 0 && meta.IsStatusConditionFalse(p.Status.Conditions, v1alpha1.PolicyAlive) {
		return 1
	}
	return n
}

// ReportedUnconfirmed returns 1 if a policy's status shows an instance that appears dead, with too few
// other nodes to confirm it. Otherwise it returns 0.
func ReportedUnconfirmed(p *v1alpha1.DatabasePolicy) int {
	if c := meta.FindStatusCondition(p.Status.Conditions, v1alpha1.PolicyAlive); c != nil && c.Reason == reasonUnconfirmed {
		return 1
	}
	return 0
}
