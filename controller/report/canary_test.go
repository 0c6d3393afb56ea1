package report

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func afterNoon(ms int) metav1.MicroTime {
	return *micro(noon.Add(time.Duration(ms) * time.Millisecond))
}

func during(from, to int) v1alpha1.Period {
	return v1alpha1.Period{Start: afterNoon(from), End: afterNoon(to)}
}

// failover is an experiment on a primary whose canary saw 18.4 s of downtime and lost 12 commits, within its objectives.
func failover() *v1alpha1.ChaosExperiment {
	ms := func(n time.Duration) metav1.Duration { return metav1.Duration{Duration: n * time.Millisecond} }
	e := experiment()
	e.Name = "lost-primary"
	e.Status.Targets = e.Status.Targets[:1]
	e.Status.Targets[0].Role = "primary"
	e.Spec.Canary = &v1alpha1.Canary{Service: "orders-rw", Objectives: &v1alpha1.Objectives{
		MaxDowntime: new(crdtypes.Duration("30s")), MaxLostCommits: new(int64(12)),
	}}
	e.Status.Canary = &v1alpha1.CanaryStatus{
		Phase: v1alpha1.CanaryCompleted, Acknowledged: 800, SplitBrain: &v1alpha1.SplitBrain{},
		Downtime:    &v1alpha1.WriteDowntime{Total: ms(18400), Periods: []v1alpha1.Period{during(1200, 19600)}},
		LostCommits: &v1alpha1.LostCommits{Count: 12, Window: new(during(100, 1200))},
		Latency:     &v1alpha1.WriteLatency{Before: &v1alpha1.LatencySummary{Commits: 50, P50: ms(2), P99: ms(7), Max: ms(9)}},
		UnknownWrites: &v1alpha1.UnknownWrites{Count: 3, Writes: []v1alpha1.UnknownWrite{
			{Number: 63, SentAt: afterNoon(1300), Committed: new(false)}, {Number: 64, SentAt: afterNoon(1400)},
		}},
		Timeline: []v1alpha1.FailoverEvent{
			{Step: v1alpha1.StepFault, Time: afterNoon(0), Pod: "orders-1"},
			{Step: v1alpha1.StepDetection, Time: afterNoon(11000), Pod: "orders-1", Evidence: "the pod became unready"},
			{Step: v1alpha1.StepPromotion, Time: afterNoon(17900), Pod: "orders-2", Evidence: "it accepted a write"},
			{Step: v1alpha1.StepFirstWrite, Time: afterNoon(19600)},
			{Step: v1alpha1.StepRejoined, Time: afterNoon(71000), Pod: "orders-1", Evidence: "it had current data"},
		},
	}
	return e
}

func reportWith(e *v1alpha1.ChaosExperiment, m Memory) *Report {
	return New(e, noon.Add(3*time.Minute), nil, func(*v1alpha1.ChaosTargetStatus) Memory { return m })
}

func splitBrain(e *v1alpha1.ChaosExperiment) {
	e.Status.Canary.SplitBrain.Periods = []v1alpha1.SplitBrainPeriod{{Period: during(17900, 21000), Pods: []string{"orders-1", "orders-2"}}}
}

func cutShort(reason string) func(*v1alpha1.ChaosExperiment) {
	return func(e *v1alpha1.ChaosExperiment) {
		e.Status.Conditions = append(e.Status.Conditions, metav1.Condition{Type: v1alpha1.CutShort, Reason: reason, Message: "after 56s"})
	}
}

func lostNone(mode v1alpha1.ReplicationMode) func(*v1alpha1.ChaosExperiment) {
	return func(e *v1alpha1.ChaosExperiment) {
		*e.Spec.Canary.Objectives.MaxLostCommits = 0
		e.Status.Canary.LostCommits = &v1alpha1.LostCommits{Replication: mode, BlindSpot: &metav1.Duration{Duration: 4 * time.Millisecond}}
	}
}

func TestOnlySynchronousReplicationGivesAnRPOOfZero(t *testing.T) {
	for mode, want := range map[v1alpha1.ReplicationMode]*crdtypes.Duration{
		v1alpha1.ReplicationSynchronous:  new(crdtypes.Duration("0s")),
		v1alpha1.ReplicationAsynchronous: nil,
		v1alpha1.ReplicationUnknown:      nil,
	} {
		e := failover()
		lostNone(mode)(e)
		e.Spec.Canary.Objectives = nil
		r := reportWith(e, slowed(0))
		require.Equal(t, want, r.Status().DataLossWindow, mode)
		require.Equal(t, v1alpha1.CanaryResultPassed, r.Status().Canary, mode)
		require.Equal(t, want == nil, strings.Contains(pageOf(t, r), "can go unseen"), mode)
	}
}

func TestConnectDowntimeIsItsOwnMeasure(t *testing.T) {
	for limit, want := range map[crdtypes.Duration]v1alpha1.ObjectiveResult{"15s": v1alpha1.ObjectiveMet, "14s": v1alpha1.ObjectiveMissed} {
		e := failover()
		lostNone(v1alpha1.ReplicationSynchronous)(e)
		e.Spec.Canary.Objectives = &v1alpha1.Objectives{MaxConnectDowntime: &limit}
		e.Status.Canary.Downtime = &v1alpha1.WriteDowntime{}
		require.Equal(t, v1alpha1.ObjectiveUnknown, CanaryOf(e).Objectives[0].Result, "it was not measured")

		e.Status.Canary.ConnectDowntime = &v1alpha1.WriteDowntime{
			Total: metav1.Duration{Duration: 15 * time.Second}, Periods: []v1alpha1.Period{during(0, 15000)},
		}
		r := reportWith(e, slowed(0))
		v := r.Status()
		require.Equal(t, want, v.Objectives[0].Result)
		require.Equal(t, v1alpha1.ImpactAffected, v.Clients)
		require.Contains(t, v.Message, "no write downtime. New clients could not connect for 15 s.")
		_, texts := outline(t, pageOf(t, r))
		require.Contains(t, texts, "Could not connect\n15 s\n")
	}
}

func TestVerdictWithACanary(t *testing.T) {
	type x = *v1alpha1.ChaosExperiment
	for name, c := range map[string]struct {
		change func(x)
		// want is the outcome, the canary's result, and the results of maxDowntime and maxLostCommits.
		want [4]string
		text string
	}{
		"objectives met": {func(x) {}, [4]string{"Recovered", "Passed", "Met", "Met"}, "18.4 s of write downtime"},
		"downtime at the limit": {func(e x) { *e.Spec.Canary.Objectives.MaxDowntime = "18.4s" },
			[4]string{"Recovered", "Passed", "Met", "Met"}, "All objectives were met"},
		"downtime above the limit": {func(e x) { *e.Spec.Canary.Objectives.MaxDowntime = "18.399s" },
			[4]string{"Failed", "Failed", "Missed", "Met"}, "Objective maxDowntime was missed"},
		"too many lost": {func(e x) { *e.Spec.Canary.Objectives.MaxLostCommits = 0 },
			[4]string{"Failed", "Failed", "Met", "Missed"}, "lost 12 acknowledged commits"},
		"no synchronous commit lost": {lostNone(v1alpha1.ReplicationSynchronous),
			[4]string{"Recovered", "Passed", "Met", "Met"}, "No acknowledged commit was lost"},
		"no asynchronous commit lost": {lostNone(v1alpha1.ReplicationAsynchronous),
			[4]string{"Unknown", "Unknown", "Met", "Unknown"}, "replication is asynchronous, so a loss of up to 0.004 s"},
		"no commit lost, mode unknown": {lostNone(v1alpha1.ReplicationUnknown),
			[4]string{"Unknown", "Unknown", "Met", "Unknown"}, "the replication mode is unknown"},
		"no commit lost, older canary": {func(e x) {
			e.Status.Canary.LostCommits = &v1alpha1.LostCommits{}
			*e.Spec.Canary.Objectives.MaxLostCommits = 0
		},
			[4]string{"Unknown", "Unknown", "Met", "Unknown"}, "a loss of up to 0.1 s"},
		"an instance was not checked": {func(e x) { e.Status.Canary.SplitBrain.Unobserved = []string{"orders-1"} },
			[4]string{"Unknown", "Unknown", "Met", "Met"}, "A split brain is not ruled out: the canary could not check orders-1"},
		"agent restarted": {cutShort("AgentRestarted"), [4]string{"Unknown", "Unknown", "Unknown", "Unknown"}, "Cut short: after 56s"},
		"target exited":   {cutShort(ContainerExited), [4]string{"Recovered", "Passed", "Met", "Met"}, "Cut short: after 56s"},
		"not read back": {func(e x) {
			e.Status.Canary.LostCommits = nil
			e.Status.Canary.Message = "read timed out"
		},
			[4]string{"Unknown", "Unknown", "Met", "Unknown"}, "read timed out"},
		"still down within the limit": {func(e x) {
			e.Status.Canary.Downtime.Ongoing = true
			e.Status.Canary.LostCommits = nil
		},
			[4]string{"NotRecovered", "Failed", "Unknown", "Unknown"}, "Writes still failed"},
		"split brain": {splitBrain, [4]string{"Failed", "Failed", "Met", "Met"}, "Split brain: orders-1 and orders-2"},
		"canary failed": {func(e x) {
			e.Status.Canary.Phase = v1alpha1.CanaryFailed
			e.Status.Canary.Message = "restarted"
		},
			[4]string{"Unknown", "Unknown", "Unknown", "Unknown"}, "restarted"},
		"canary vanished": {func(e x) { e.Status.Canary.Phase = v1alpha1.CanaryWriting },
			[4]string{"Unknown", "Unknown", "Unknown", "Unknown"}, "no result arrived in time"},
		"no hits": {func(e x) { e.Status.Targets[0].Hits = 0 }, [4]string{"Unknown", "Unknown", "Unknown", "Unknown"}, "no hits"},
		"aborted": {func(e x) { e.Status.Phase = v1alpha1.ExperimentAborted },
			[4]string{"Unknown", "Unknown", "Unknown", "Unknown"}, "Stopped early"},
		"fault failed": {func(e x) { e.Status.Phase = v1alpha1.ExperimentFailed },
			[4]string{"Failed", "Unknown", "Unknown", "Unknown"}, "did not run as specified"},
	} {
		t.Run(name, func(t *testing.T) {
			e := failover()
			c.change(e)
			r := reportWith(e, slowed(0))
			v := r.Status()
			require.Equal(t, c.want,
				[4]string{string(v.Outcome), string(v.Canary), string(v.Objectives[0].Result), string(v.Objectives[1].Result)})
			require.Contains(t, v.Message, c.text)
			require.Equal(t, name == "split brain", v.SplitBrain)
			require.NotContains(t, pageOf(t, r), "NaN")
		})
	}
}

func TestMeasurementsReplaceEstimates(t *testing.T) {
	e := failover()
	v := reportWith(e, Memory{Missing: "the node is down"}).Status()
	require.Equal(t, v1alpha1.OutcomeRecovered, v.Outcome, "the canary needs no agent")
	require.Equal(t, v1alpha1.ImpactAffected, v.Clients)
	require.EqualValues(t, "18.4s", *v.RecoveryTime)
	require.EqualValues(t, "1.2s", *v.DataLossWindow)
	require.True(t, v.RecoveryTimeMeasured && v.DataLossWindowMeasured)

	e.Status.Canary.LostCommits = &v1alpha1.LostCommits{Count: 1, Window: new(during(100, 100))}
	e.Status.Canary.Downtime.Ongoing = true
	v = reportWith(e, slowed(0)).Status()
	require.EqualValues(t, "100ms", *v.DataLossWindow, "a lost commit is never an RPO of zero")
	require.Nil(t, v.RecoveryTime, "a lower bound is not an RTO")

	e.Status.Canary.Phase = v1alpha1.CanaryFailed
	v = reportWith(e, slowed(0)).Status()
	require.False(t, v.RecoveryTimeMeasured || v.DataLossWindowMeasured)
}

func TestOnlyALaterRejoinOverridesATargetThatHadNotRecovered(t *testing.T) {
	e := failover()
	require.Equal(t, v1alpha1.OutcomeNotRecovered, reportWith(e, slowed(99)).Status().Outcome)
	e.Status.Canary.Timeline[4].Time = afterNoon(200_000)
	r := reportWith(e, slowed(99))
	require.Equal(t, v1alpha1.OutcomeRecovered, r.Status().Outcome)
	require.Equal(t, Recovery{Recovered, 200 - r.Lasted}, r.Targets[0].Recovery)
	require.NotContains(t, pageOf(t, r), "had not recovered")
	e.Status.Canary.Unrecovered = true
	require.Equal(t, v1alpha1.OutcomeNotRecovered, reportWith(e, slowed(99)).Status().Outcome, "it failed again")
	e.Status.Canary.Unrecovered = false
	e.Status.Canary.Timeline[4].Pod = "orders-3"
	require.Equal(t, v1alpha1.OutcomeNotRecovered, reportWith(e, slowed(99)).Status().Outcome)
}

func TestStoredReportShowsTheCanary(t *testing.T) {
	e := failover()
	splitBrain(e)
	e.Status.Canary.Timeline[1].Evidence = "<script>x</script>"
	_, data, err := reportWith(e, slowed(0)).Pack(Pages.Experiment)
	require.NoError(t, err)
	r, err := Read(data)
	require.NoError(t, err)
	elements, texts := outline(t, pageOf(t, r))
	require.NotContains(t, elements, "script")
	for _, want := range []string{
		"Write downtime (RTO)\n18.4 s\n", "Lost commits (RPO)\n12\n", "window of 1.2 s, 12:00:00.100 to 12:00:01.200 UTC",
		"Split brain\ndetected\n", "orders-1: <script>x</script>\n+11.0 s", "Instance rejoined", "(first 2 of 3)",
		"63\n12:00:01.300\nnot committed", "Before the fault\n50\n2 ms\n7 ms\n9 ms", "18.4 s (measured)",
	} {
		require.Contains(t, texts, want)
	}
}

func TestPartialMeasurementsDoNotPass(t *testing.T) {
	require.Equal(t, v1alpha1.CanaryResultPassed, CanaryOf(failover()).Result)

	e := failover()
	e.Status.Canary.Unrecovered = true
	require.Equal(t, v1alpha1.CanaryResultUnknown, CanaryOf(e).Result)

	e = failover()
	other := e.Status.Targets[0]
	other.Cluster = "other"
	e.Status.Targets = append(e.Status.Targets, other)
	require.Equal(t, v1alpha1.CanaryResultUnknown, CanaryOf(e).Result)
}
