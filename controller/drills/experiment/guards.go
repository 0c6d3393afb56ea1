package experiment

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/guard"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/report"
)

const (
	// guardBefore is the period before the fault that provides the baseline.
	guardBefore = time.Minute
	// guardSpan is how long agents keep individual measurement steps.
	guardSpan = 8 * time.Minute
	// guardLate is how long it can take to detect a violation: one measurement step and one poll.
	guardLate = 15 * time.Second
)

// setGuards computes the guards' limits from the baseline measurements. It rejects a guard that has no
// measurements or is already violated.
func (pl *Planner) setGuards(ctx context.Context, e *v1alpha1.ChaosExperiment, p *resolution) *kube.Rejection {
	if len(e.Spec.Guards) == 0 {
		return nil
	}

	kind, _ := faultspec.Of(&e.Spec.Fault)
	if !hasDuration(kind) {
		return kube.Reject("InvalidGuard",
			"%s cannot be stopped, so guards have no effect: remove the guards and use the report to see the impact", kind)
	}

	for i := range e.Spec.Guards {
		if g := &e.Spec.Guards[i]; g.Of == v1alpha1.GuardTargets && g.MaxP99 != "" && (kind == "net-delay" || kind == "statement-delay") {
			return kube.Reject("InvalidGuard",
				"guard %d cannot detect this fault: %s adds latency before statements reach the server, but latency is measured inside the server; use maxRoundTrip or minRate, or guard the other instances", i+1, kind)
		}
		if e.Spec.Guards[i].MaxReplicationDelay != nil && kind == "clock-skew" {
			return kube.Reject("InvalidGuard",
				"guard %d would be skewed by the clock offset, because replication lag is computed from the servers' clocks: guard the error rate or the statement rate", i+1)
		}
		if least := guardWindow(&e.Spec.Guards[i]) + guardLate; e.Spec.Duration.Duration < least {
			return kube.Reject("InvalidGuard", "guard %d can never trigger: it needs %v to detect a violation, but the fault lasts only %v",
				i+1, least, e.Spec.Duration.Duration)
		}
	}

	now := pl.now()
	seen := map[string]report.Memory{}
	peers := pl.inventory.PolicyAddresses(ctx, e.Namespace, e.Spec.Target.Policy)
	for i := range e.Spec.Guards {
		g := &e.Spec.Guards[i]
		watched, no := pl.watchedBy(g, p)
		if no != nil {
			return no
		}

		n := len(p.guards)
		for _, w := range watched {
			m, asked := seen[w.Pod]
			if !asked {
				m = pl.inventory.History(ctx, w.Node, w.Instance, now.Add(-guardBefore), now, peers...)
				seen[w.Pod] = m
			}
			if no := p.setGuard(&g.GuardLimit, w, m, now); no != nil {
				return no
			}
		}

		if len(p.guards) == n {
			return kube.Reject("InvalidGuard",
				"guard %d applies to no instance: none has the statement or replication measurements that it needs", i+1)
		}
	}

	if n := len(p.guards); n > v1alpha1.MaxGuards {
		return kube.Reject("InvalidGuard", "the guards add up to %d limits across all instances, but the maximum is %d", n,
			v1alpha1.MaxGuards)
	}
	return nil
}

// guardWindow returns how long a guard tolerates a violation.
func guardWindow(g *v1alpha1.Guard) time.Duration {
	if g.For == nil {
		return guard.MinWindow
	}
	d, err := g.For.Parse()
	if err != nil {
		return guard.MinWindow // soak.NewGuard reports the invalid value
	}
	return d
}

// hasDuration reports whether a kind of fault has a duration and can be stopped early.
func hasDuration(kind string) bool {
	k, err := chaos.Find(kind)
	return err == nil && k.Lasts()
}

// watchedBy lists the instances that a guard can apply to.
func (pl *Planner) watchedBy(g *v1alpha1.Guard, p *resolution) ([]crdtypes.GuardStatus, *kube.Rejection) {
	var out []crdtypes.GuardStatus
	if g.Of == v1alpha1.GuardTargets {
		for _, t := range p.targets {
			out = append(out, crdtypes.GuardStatus{Pod: t.Pod, Node: t.Node, Instance: t.Instance})
		}
		return out, nil
	}

	for _, m := range p.Members {
		inCluster := slices.ContainsFunc(p.Selected, func(c inventory.Member) bool { return c.Cluster == m.Cluster })
		chosen := slices.ContainsFunc(p.Selected, func(c inventory.Member) bool { return c.Pod.UID == m.Pod.UID })
		if !inCluster || chosen || !kube.PodReady(m.Pod) {
			continue
		}
		in, no := pl.inventory.InstanceOf(p.Policy, m)
		if no != nil {
			return nil, no
		}
		out = append(out, crdtypes.GuardStatus{Pod: m.Pod.Name, Node: m.Pod.Spec.NodeName, Instance: kube.Clip(in.GetId())})
	}

	if len(out) == 0 {
		return nil, kube.Reject("InvalidGuard",
			"a guard applies to the other instances in the targets' database clusters, but none of them is ready: set `of: Targets`")
	}
	return out, nil
}

// setGuard adds a guard's limit for one instance.
func (p *resolution) setGuard(g *crdtypes.GuardLimit, w crdtypes.GuardStatus, m report.Memory, now time.Time) *kube.Rejection {
	if m.Missing != "" || len(m.Steps) == 0 {
		why := m.Missing
		if why == "" {
			why = "the agent has no measurements from the last minute, or its clock is incorrect"
		}
		return kube.RejectTransient("NotMeasured", "a guard has no measurements for pod %q: %s", w.Pod, why)
	}

	s, about, err := guard.NewGuard(g, m.Steps)
	if err != nil {
		return kube.Reject("NotMeasured", "a guard cannot monitor pod %q: %s", w.Pod, err)
	}
	if !about {
		return nil
	}

	s.Pod = w.Pod
	s.Node = w.Node
	s.Instance = w.Instance
	v, err := guard.Evaluate(&s, m.Steps, now.Add(-guardBefore), now.Add(-guardBefore), now)
	if err != nil {
		return kube.Reject("InvalidGuard", "%s", err)
	}
	if v.Broken != "" {
		return kube.Reject(lifecycle.ReasonNotSteady, "pod %q already violates a guard before the fault: %s", w.Pod, v.Broken)
	}

	p.guards = append(p.guards, s)
	return nil
}

// guardMonitor evaluates the guards of active experiments.
type guardMonitor struct {
	inventory  *inventory.Inventory
	prometheus Querier

	mu      sync.Mutex
	watched map[types.UID]*guardState
}

// guardState is what the monitor remembers about one experiment.
type guardState struct {
	// checked is when the guards were last evaluated.
	checked time.Time
	// measured is the time of the last measurement, by pod. A new leader initializes it to the time at
	// which it took over.
	measured map[string]time.Time
}

// watch evaluates the guards and reports whether one has stopped the experiment.
func (gm *guardMonitor) watch(ctx context.Context, t *run) bool {
	st := &t.e.Status
	if len(t.e.Spec.Guards)+len(t.e.Spec.Metrics) == 0 || st.StartedAt == nil || t.ending() || t.expired() {
		return false
	}
	if len(t.e.Spec.Guards) > 0 && len(st.Guards) == 0 || len(t.e.Spec.Metrics) != len(st.Metrics) {
		t.set(v1alpha1.SteadyState, metav1.ConditionFalse, lifecycle.ReasonNotSteady,
			"stopping the fault: the status lacks the baselines of its guards")
		return true
	}
	heard := gm.watchDue(t)
	if heard == nil {
		return false
	}
	began := st.StartedAt.Time
	from := began
	if earliest := t.now.Add(-guardSpan); from.Before(earliest) {
		from = earliest
	}
	// A hung agent must not delay lease renewals for longer than one request timeout.
	memories := make([]report.Memory, len(st.Guards))
	peers := gm.inventory.PolicyAddresses(ctx, t.e.Namespace, t.e.Spec.Target.Policy)
	kube.Parallelize(len(st.Guards), func(i int) {
		if g := &st.Guards[i]; i == firstOf(st.Guards, g.Pod) {
			memories[i] = gm.inventory.History(ctx, g.Node, g.Instance, from, t.now, peers...)
		}
	})
	broken, measured := gm.watchMetrics(ctx, t, heard)
	for i := range st.Guards {
		g := &st.Guards[i]
		v, err := guard.Evaluate(g, memories[firstOf(st.Guards, g.Pod)].Steps, began, heard[g.Pod], t.now)
		if err != nil {
			v.Broken = err.Error() // only a manually edited status causes this
		}
		heard[g.Pod] = v.Heard

		g.Worst = guard.Worst(g, v.Worst)
		if g.Worst != "" {
			measured++
		}

		g.Broken = v.Broken != ""
		if g.Broken {
			broken = append(broken, fmt.Sprintf("pod %q: %s", g.Pod, v.Broken))
		}
	}
	if len(broken) > 0 {
		t.set(v1alpha1.SteadyState, metav1.ConditionFalse, lifecycle.ReasonNotSteady,
			kube.Clip("stopping the fault: "+strings.Join(kube.ClipList(broken, 8), "; ")))
		return true
	}
	if measured == 0 {
		t.set(v1alpha1.SteadyState, metav1.ConditionUnknown, "NotMeasured", "no measurements yet since the fault started")
		return false
	}
	t.set(v1alpha1.SteadyState, metav1.ConditionTrue, "Held", fmt.Sprintf("all %d guard limits are met", len(st.Guards)+len(st.Metrics)))
	return false
}

// firstOf returns the index of a pod's first guard, so that its measurements are requested once.
func firstOf(all []crdtypes.GuardStatus, pod string) int {
	return slices.IndexFunc(all, func(g crdtypes.GuardStatus) bool { return g.Pod == pod })
}

// watchDue returns the times of the last measurements if an evaluation is due, and otherwise nil.
func (gm *guardMonitor) watchDue(t *run) map[string]time.Time {
	gm.mu.Lock()
	defer gm.mu.Unlock()
	v := gm.watched[t.e.UID]
	if v == nil {
		v = &guardState{measured: map[string]time.Time{}}
		for _, g := range t.e.Status.Guards {
			v.measured[g.Pod] = t.now
		}
		gm.watched[t.e.UID] = v
	}

	if t.now.Sub(v.checked) < renewEvery-renewEvery/10 {
		return nil
	}

	v.checked = t.now
	return v.measured
}

// watchAgain makes the next reconciliation evaluate the guards.
func (gm *guardMonitor) watchAgain(e *v1alpha1.ChaosExperiment) {
	gm.mu.Lock()
	defer gm.mu.Unlock()
	if v := gm.watched[e.UID]; v != nil {
		v.checked = time.Time{}
	}
}

func (gm *guardMonitor) forget(experiment types.UID) {
	gm.mu.Lock()
	defer gm.mu.Unlock()
	delete(gm.watched, experiment)
}
