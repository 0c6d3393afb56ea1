package policy

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/timestamppb"
	"k8s.io/client-go/tools/events"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestAFindingHasOneEventAtEachEnd(t *testing.T) {
	recorder := events.NewFakeRecorder(10)
	sy := &Syncer{kube: fixture.Client(fixture.Pod(0))}
	sy.kube.Events = recorder
	report := func(findings ...*agentpb.Finding) (emitted []string) {
		in := &agentpb.Instance{Id: "db/pg-0/server", Namespace: "db", Pod: "pg-0"}
		if findings != nil {
			in.Diagnosis = &agentpb.Diagnosis{Findings: findings}
		}
		sy.announceFindings(t.Context(), "n0", &agentpb.StatusReply{Instances: []*agentpb.Instance{in}})
		for len(recorder.Events) > 0 {
			emitted = append(emitted, <-recorder.Events)
		}
		return emitted
	}
	active := &agentpb.Finding{Kind: "errors", Severity: "warning", Title: "5% fail"}
	ended := &agentpb.Finding{Kind: "errors", Until: timestamppb.Now()}

	require.Empty(t, report(ended), "it ended before this leader started")
	require.Equal(t, []string{"Warning FindingStarted errors (warning): 5% fail; run: kubectl mooring diagnose -n db pg-0"},
		report(active))
	require.Empty(t, report(active))
	critical := &agentpb.Finding{Kind: "errors", Severity: "critical", Title: "all fail"}
	for range 2 {
		require.Contains(t, report(critical)[0], "Warning FindingEscalated errors (critical): all fail")
		require.Empty(t, report(critical))
		require.Empty(t, report(active))
	}
	require.Empty(t, report(), "the agent has restarted")
	require.Empty(t, report(&agentpb.Finding{Kind: "errors", Since: timestamppb.Now()}))
	require.Equal(t, []string{"Normal FindingEnded errors is no longer found"}, report(ended))
	require.Empty(t, report(ended))
}

func TestAnObjectiveIsDeclared(t *testing.T) {
	p := fixture.Policy()
	require.Nil(t, alertingOf(p))
	p.Spec.Objective = &v1alpha1.LatencyObjective{Latency: "250us", Target: "99.95%"}
	d := declared(p, fixture.Pod(0))
	require.Equal(t, 250*time.Microsecond, d.Alerting.Latency.AsDuration())
	require.Equal(t, 0.9995, d.Alerting.Target)
}

func TestALargePolicyListsItsWorstInstances(t *testing.T) {
	d := &agentpb.Diagnosis{Leading: "cause", Silenced: []string{"quiet"}, Findings: []*agentpb.Finding{
		{Kind: "a", Severity: "warning"}, {Kind: "b", Severity: "critical"},
		{Kind: "cause", Severity: "critical", Title: "a lock"}, {Kind: "d", Severity: "critical"},
	}}
	require.Equal(t, "a lock (cause); silenced by policy: quiet", d.Summary())
	last := v1alpha1.InstanceStatus{Pod: "z", Health: d.Health()}
	health, _ := healthOf(&agentpb.Instance{Diagnosis: &agentpb.Diagnosis{}, Active: &agentpb.Active{Up: new(false)}})
	require.Equal(t, "critical", health)
	st := v1alpha1.DatabasePolicyStatus{Instances: append(slices.Repeat([]v1alpha1.InstanceStatus{{Health: "ok"}}, 200), last)}
	summarizeHealth(&st)
	require.Equal(t, "critical", st.Health)
	require.Equal(t, []v1alpha1.InstanceStatus{last}, st.Instances[v1alpha1.MaxTargets-1:])
}
