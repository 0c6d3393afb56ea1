package policy

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// limitsInterval is how often the time at each limit is refreshed in the status.
const limitsInterval = time.Minute

// isolationOf returns the isolation settings of a node, or nil. policies is indexed by pod UID.
func (sy *Syncer) isolationOf(
	ctx context.Context, node string, policies map[string]*v1alpha1.DatabasePolicy,
) (*agentpb.IsolationRules, error) {
	pool, err := sy.inventory.PoolOf(ctx, node)
	rules := inventory.PoolIsolation(pool)
	if rules == nil {
		return nil, err
	}

	for uid, p := range policies {
		if _, granted := inventory.Grades(pool, p); granted != v1alpha1.GradeNormal {
			rules.Grades[uid] = string(granted)
		}
	}

	chaos, err := kube.ChaosConfig(ctx, sy.kube)
	rules.Throttle = rules.Throttle && !chaos.Halt
	return rules, err
}

func hasLimits(in *agentpb.Instance, l *agentpb.IOLimits) bool {
	want := state.IOLimits{
		ReadIOPS: l.GetReadIops(), WriteIOPS: l.GetWriteIops(),
		ReadBandwidth: l.GetReadBandwidth(), WriteBandwidth: l.GetWriteBandwidth(), Egress: l.GetEgress(),
	}
	return slices.EqualFunc(want.List(), in.GetIsolation().GetLimits(), func(a state.LimitStatus, b *agentpb.LimitStatus) bool {
		return string(a.Name) == b.GetName() && a.PerSecond == b.GetPerSecond()
	})
}

// describeIsolation sets the Isolated condition, and completes the rows of the status, which are in the order of own.
func (r *Reconciler) describeIsolation(p *v1alpha1.DatabasePolicy, own []inventory.Member) {
	var problems, pending []string
	claimed, _ := inventory.Grades(nil, p)
	limits := inventory.Limits(p)
	for i, m := range own {
		in, _ := r.inventory.InstanceOf(p, m) // the Applied condition reports a missing instance
		is := in.GetIsolation()
		if i < len(p.Status.Instances) {
			p.Status.Instances[i].Isolation = isolationRow(is)
		}
		if !hasLimits(in.Instance, limits) {
			pending = append(pending, m.Pod.Name)
		}
		if state.Grade(claimed).Rank() > state.GradeNormal.Rank() && is.GetGrade() == string(state.GradeNormal) {
			problems = append(problems, fmt.Sprintf("pod %q: grade %s counts as Normal unless NodePool %q lists the "+
				"namespace in gradeNamespaces", m.Pod.Name, claimed, in.Status.Reply.GetIsolationPool()))
		}

		for _, problem := range is.GetUnenforced() {
			problems = append(problems, fmt.Sprintf("pod %q: %s", m.Pod.Name, problem))
		}
	}

	set := func(status metav1.ConditionStatus, reason, message string) {
		c := kube.Condition(v1alpha1.ConditionIsolated, status, p.Generation, reason, kube.Clip(message))
		meta.SetStatusCondition(&p.Status.Conditions, c)
	}
	switch {
	case len(problems) > 0:
		set(metav1.ConditionFalse, "NotEnforced", strings.Join(kube.ClipList(problems, 8), "; "))
	case len(pending) > 0:
		set(metav1.ConditionFalse, reasonNotToldYet, "the limits are not applied yet; a change needs a running server, "+
			"and waits for faults and resizes: "+strings.Join(kube.ClipList(pending, 8), ", "))
	case limits != nil:
		set(metav1.ConditionTrue, "Enforced", fmt.Sprintf("the limits are enforced on all %d instances", len(own)))
	default:
		meta.RemoveStatusCondition(&p.Status.Conditions, v1alpha1.ConditionIsolated)
	}
}

func isolationRow(is *agentpb.Isolation) *v1alpha1.InstanceIsolation {
	row := &v1alpha1.InstanceIsolation{Grade: is.GetGrade()}
	for _, l := range is.GetLimits() {
		if l.GetApplied() {
			row.Limits = append(row.Limits, v1alpha1.AppliedLimit{
				Name: l.GetName(), PerSecond: l.GetPerSecond(), SecondsAtLimit: l.GetAtLimit().GetSeconds(),
			})
		}
	}
	if row.Grade == "" && row.Limits == nil {
		return nil
	}
	return row
}
