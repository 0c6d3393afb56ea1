package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	extenderv1 "k8s.io/kube-scheduler/extender/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// graded sets the grade and limits of the policy, and returns its next status.
func (w *world) graded(grade v1alpha1.Grade, limits *v1alpha1.IOLimits) v1alpha1.DatabasePolicyStatus {
	k := key{kindPolicy, "db", "pg"}
	p := &v1alpha1.DatabasePolicy{}
	require.NoError(w, w.kube.Get(w.Context(), k.object(), p))
	p.Spec.Grade = grade
	p.Spec.Limits = limits
	w.update(p)
	_, err := w.r.reconcile(w.Context(), k)
	require.NoError(w, err)
	require.NoError(w, w.kube.Get(w.Context(), k.object(), p))
	return p.Status
}

func isolating(namespaces ...string) func(*v1alpha1.NodePool) {
	return func(p *v1alpha1.NodePool) {
		p.Spec.Isolation = &v1alpha1.PoolIsolation{GradeNamespaces: namespaces, NoisyNeighbors: v1alpha1.NeighborsThrottle}
	}
}

func TestAPoolGrantsGradesAndTheKillSwitchEndsThrottling(t *testing.T) {
	for namespace, granted := range map[string]string{"db": "Core", "other": ""} {
		w := newWorld(t)
		pooled(w, isolating(namespace))
		w.graded(v1alpha1.GradeCore, nil)
		rules := func(node string) *agentpb.IsolationRules {
			p, err := w.r.Syncer.Declarations(t.Context(), node)
			require.NoError(t, err)
			return p.GetIsolation()
		}
		require.Equal(t, granted, rules("n0").GetGrades()[string(fixture.Pod(0).UID)])
		require.Nil(t, rules("n2"))
		require.True(t, rules("n0").GetThrottle())
		w.configured(v1alpha1.ChaosConfig{Halt: true})
		require.False(t, rules("n0").GetThrottle())
	}
}

func TestIsolationInTheStatus(t *testing.T) {
	const (
		isolated = v1alpha1.ConditionIsolated
		yes      = metav1.ConditionTrue
		no       = metav1.ConditionFalse
	)
	w := newWorld(t)
	limits := &v1alpha1.IOLimits{Egress: "1Mi"}
	pooled(w, isolating())
	requireCondition(t, w.graded("", limits).Conditions, isolated, no, "NotToldYet", "pg-0")
	w.tellNodes()
	requireCondition(t, w.pool("core").Status.Conditions, isolated, no, "NotInForce", "0 of 2")

	is := &agentpb.Isolation{Grade: "Normal", Limits: []*agentpb.LimitStatus{
		{Name: "egress", PerSecond: 1 << 20, Applied: true, AtLimit: durationpb.New(time.Minute)},
	}}
	for _, n := range w.agents.nodes {
		n.reply.IsolationPool = "core"
		n.reply.Instances[0].Isolation = is
		require.Equal(t, agentpb.CapsUID, n.reply.Stoppable()[0].GetUid())
	}
	st := w.graded("", limits)
	requireCondition(t, st.Conditions, isolated, yes, "Enforced")
	require.Equal(t, []v1alpha1.AppliedLimit{{Name: "egress", PerSecond: 1 << 20, SecondsAtLimit: 60}}, st.Instances[0].Isolation.Limits)
	requireCondition(t, w.pool("core").Status.Conditions, isolated, yes, "Enforced")
	requireCondition(t, w.graded(v1alpha1.GradeCore, limits).Conditions, isolated, no, "NotEnforced", "gradeNamespaces")

	is.Unenforced = []string{"memory protection: it requires cgroup v2"}
	requireCondition(t, w.graded("", limits).Conditions, isolated, no, "NotEnforced", "cgroup v2")
	requireCondition(t, w.pool("core").Status.Conditions, isolated, no, "NotEnforced", "cgroup v2")
}

func TestOnlyThePoolsEventsNameANeighbor(t *testing.T) {
	w := newWorld(t)
	pooled(w)
	for _, step := range []struct {
		reason            string
		capped, suspected bool
		until             *timestamppb.Timestamp
	}{
		{"NeighborSuspected", false, true, nil}, {"NeighborCapped", true, true, nil}, {"NoisyNeighbor", true, false, nil},
		{"NeighborReleased", false, false, nil}, {"NeighborResolved", false, false, timestamppb.Now()},
	} {
		reply := w.agents.nodes["n0"].reply
		reply.Instances[0].Isolation = &agentpb.Isolation{Neighbors: []*agentpb.NoisyNeighbor{
			{
				Resource:  "disk",
				Pod:       "batch/export",
				Evidence:  "usage",
				Action:    "grade",
				Capped:    step.capped,
				Suspected: step.suspected,
				Until:     step.until,
			},
		}}
		w.tellNodes()
		w.tellNodes()
		require.Len(t, w.events.Events, 2)
		victim := <-w.events.Events
		pool := <-w.events.Events
		require.Contains(t, victim, step.reason+" another pod")
		require.NotRegexp(t, "batch|export|usage|grade", victim)
		require.Contains(t, pool, step.reason+" pod batch/export")
	}
}

func TestEventsNameEachNeighborWithoutAPool(t *testing.T) {
	w := newWorld(t)
	w.agents.nodes["n0"].reply.Instances[0].Isolation = &agentpb.Isolation{Neighbors: []*agentpb.NoisyNeighbor{
		{Resource: "cpu", Pod: "batch/a"}, {Resource: "cpu", Pod: "batch/b"},
	}}
	w.tellNodes()
	require.Len(t, w.events.Events, 4)
	for _, want := range []string{"another pod", "pod batch/a", "another pod", "pod batch/b"} {
		require.Contains(t, <-w.events.Events, "NoisyNeighbor "+want)
	}
}

func TestAPoolAdmitsByGrade(t *testing.T) {
	for _, c := range []struct {
		admitted, claimed v1alpha1.Grade
		namespace         string
		open              bool
	}{
		{"Core", "Core", "db", true}, {"Core", "Core", "other", false}, {"Core", "", "db", false},
		{"Normal", "", "other", true}, {"Normal", "Core", "other", false},
	} {
		w := newWorld(t)
		pod := crowded(w, isolating(c.namespace), func(p *v1alpha1.NodePool) {
			p.Spec.Admits = &v1alpha1.PoolAdmission{Grades: []v1alpha1.Grade{c.admitted}}
		})
		w.graded(c.claimed, nil)
		w.requireOpen(pod, "n0", c.open, string(c.claimed))
		if !c.open {
			requireCondition(t, w.pool("core").Status.Conditions, v1alpha1.PoolSeparated, metav1.ConditionFalse, "Strangers", "grade")
		}
	}
}

func TestTheExtenderRanksByClusterAndWeeklyPeak(t *testing.T) {
	w := newWorld(t)
	pod := crowded(w)
	busyAt := func(hour int) []uint32 {
		week := make([]uint32, 168)
		week[hour] = 1000
		return week
	}
	for node, hour := range map[string]int{"day": 12, "night": 2} {
		w.agents.nodes[node] = &fakeNode{reply: &agentpb.StatusReply{Instances: []*agentpb.Instance{{WeeklyMillicores: busyAt(hour)}}}}
	}

	scores := func() (all []int64) {
		var list extenderv1.HostPriorityList
		w.extend("/prioritize", &list, &extenderv1.ExtenderArgs{Pod: pod, NodeNames: &[]string{"n0", "day", "night"}})
		for _, p := range list {
			all = append(all, p.Score)
		}
		return all
	}
	require.Equal(t, []int64{0, 6, 6}, scores(), "without a profile")
	w.agents.nodes["n0"].reply.Instances[0].WeeklyMillicores = busyAt(12)
	require.Equal(t, []int64{0, 6, 10}, scores())
	pod.Labels = nil
	require.Equal(t, []int64{0, 0, 0}, scores(), "not a database")
}
