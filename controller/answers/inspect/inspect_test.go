package inspect

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

// world starts as a cluster that passes every check.
type world struct {
	inventory.Agents
	now    time.Time
	policy *v1alpha1.DatabasePolicy
	drill  *v1alpha1.ChaosExperiment
	pods   []*corev1.Pod
	in     []*agentpb.Instance
	zones  []string
	down   string
	others []client.Object
}

func newWorld(members int) *world {
	w := &world{now: time.Unix(2e9, 0), policy: fixture.Policy(), zones: []string{"a", "b", "c", "a", "b"}}
	w.policy.Spec.Probe = &v1alpha1.ActiveProbe{}
	w.drill = w.experiment("last", day, v1alpha1.OutcomeRecovered)
	for i := range members {
		pod := fixture.Pod(i)
		w.pods = append(w.pods, pod)
		w.in = append(w.in, &agentpb.Instance{
			PodUid: string(pod.UID), Policy: "db/pg", Engine: "postgresql", LocalShare: new(1.0), Diagnosis: &agentpb.Diagnosis{},
			Resources: &agentpb.Resources{CpuMillicores: 1000, MemoryLimitBytes: 1 << 30},
			Active: &agentpb.Active{
				Up: new(true), Role: pod.Labels["role"], Lag: durationpb.New(0), Probes: []*agentpb.ActiveProbe{{Kind: "read"}},
			},
			Recent: &agentpb.Recent{
				ThrottledShare: new(0.0), Requests: 100, Unread: &agentpb.Unread{}, OldestTransaction: durationpb.New(0),
			},
			Volumes: []*agentpb.Volume{
				{Directory: "data", SizeBytes: 100, UsedBytes: 50, AvailableBytes: 50, Observed: durationpb.New(time.Hour)},
			},
		})
	}
	return w
}

func (w *world) experiment(name string, age time.Duration, outcome v1alpha1.ExperimentOutcome) *v1alpha1.ChaosExperiment {
	e := fixture.Experiment(w.now)
	at := new(metav1.NewMicroTime(w.now.Add(-age)))
	e.Name = name
	e.Status.StartedAt = at
	e.Status.Verdict = &v1alpha1.ExperimentVerdict{Outcome: outcome, Failover: v1alpha1.FailoverHappened}
	e.Status.Targets = []v1alpha1.ChaosTargetStatus{{Pod: "gone", Cluster: "orders", Role: "primary", StartedAt: at}}
	e.Spec.Fault, _ = faultspec.New("freeze")
	return e
}

func (w *world) Status(node string) (fleet.Status, error) {
	if node == w.down {
		return fleet.Status{}, &fleet.Error{Node: node, Reason: fleet.Unreachable}
	}
	return fleet.Status{Reply: &agentpb.StatusReply{Instances: w.in}}, nil
}

func (w *world) inspector() *Inspector {
	objects := append(w.others, w.policy, w.drill)
	for i, pod := range w.pods {
		objects = append(objects, pod, &corev1.Node{ObjectMeta: metav1.ObjectMeta{
			Name: fmt.Sprint("n", i), Labels: map[string]string{v1alpha1.ZoneLabel: w.zones[i]},
		}})
	}

	c := fixture.Client(objects...)
	return &Inspector{
		Cache:     c,
		Agents:    w,
		Inventory: inventory.New(c, w, inventory.AgentLocation{}),
		Now:       func() time.Time { return w.now },
	}
}

func (w *world) inspect(t *testing.T, namespace string) *query.Inspection {
	out, err := w.inspector().Inspect(t.Context(), namespace, query.PolicyRequest{})
	require.NoError(t, err)
	return out
}

func TestChecks(t *testing.T) {
	seconds := func(n int64) *durationpb.Duration { return &durationpb.Duration{Seconds: n} }
	for _, c := range []struct {
		evidence        string
		score           int
		failed, unknown string
		change          func(*world)
	}{
		{"pg-0 is the primary", 100, "", "", func(*world) {}},
		{"pg-1: not ready", 85, "availability", "", func(w *world) { w.pods[1].Status.Conditions = nil }},
		{"the primary is unavailable", 70, "availability, primary", "", func(w *world) { w.in[0].Active.Up = new(false) }},
		{"no recognizable primary", 85, "primary", "", func(w *world) {
			w.pods[0].Labels["role"] = "replica"
			w.in[0].Active.Role = "replica"
		}},
		{"pg-0, pg-1 are primaries", 85, "primary", "", func(w *world) {
			w.pods[1].Labels["role"] = "primary"
			w.in[1].Active.Role = "primary"
		}},
		{"its server reports", 85, "primary", "", func(w *world) { w.in[0].Active.Role = "replica" }},
		{"pg-0, pg-1, pg-2 are primaries", 100, "", "", func(w *world) {
			w.policy.Spec.Role = nil
			for _, in := range w.in {
				in.Active.Role = "primary"
				in.Active.MultiPrimary = true
			}
		}},
		{"pg-0, pg-2 share node n0", 85, "shared-node, shared-zone", "", func(w *world) { w.pods[2].Spec.NodeName = "n0" }},
		{"a, has 2 of 3", 95, "shared-zone", "", func(w *world) { w.zones[1] = "a" }},
		{"a, has 2 of 5", 100, "", "", func(w *world) { *w = *newWorld(5) }},
		{"no zone is known for pg-1", 95, "", "shared-zone", func(w *world) { w.zones[1] = "" }},
		{"may hold copies", 85, "", "shared-node, shared-zone", func(w *world) {
			w.policy.Spec.Engine = "oceanbase"
			w.pods[2].Spec.NodeName = "n0"
		}},
		{"not reported every role", 75, "", "primary, replication-lag", func(w *world) {
			w.policy.Spec.Role = nil
			w.in[0].Active.Probes = nil
		}},
		{"last, 24h ago: Recovered", 100, "", "", func(w *world) {
			w.others = append(w.others, w.experiment("aborted", time.Hour, v1alpha1.OutcomeUnknown))
		}},
		{"only one member", 83, "shared-node, shared-zone", "", func(w *world) { *w = *newWorld(1) }},
		{"gateways store no data", 100, "", "", func(w *world) {
			w.policy.Spec.Engine = "pgbouncer"
			w.pods[0].Labels["role"] = ""
			w.pods[2].Spec.NodeName = "n0"
		}},
		{"pg-2: 45s behind", 90, "replication-lag", "", func(w *world) { w.in[2].Active.Lag = seconds(45) }},
		{"has stopped", 90, "replication-lag", "", func(w *world) { w.in[2].Active.Replicating = new(false) }},
		{"pg-2: 32", 90, "replication-lag", "", func(w *world) {
			w.in[2].Engine = "redis"
			w.in[2].Active.Lag = nil
			w.in[2].Active.LagBytes = new(int64(32 << 20))
		}},
		{"no heartbeat", 85, "replication-lag, findings", "", func(w *world) {
			w.in[2].Diagnosis.Findings = []*agentpb.Finding{{Kind: explain.KindReplication, Title: "no heartbeat"}}
		}},
		{"no probe reports", 90, "", "replication-lag", func(w *world) { w.policy.Spec.Probe = nil }},
		{"full in 3.0 days", 90, "disk-space", "", func(w *world) { w.in[0].Volumes[0].FullIn = seconds(3 * 86400) }},
		{"full in 30.0 days", 100, "", "", func(w *world) { w.in[0].Volumes[0].FullIn = seconds(30 * 86400) }},
		{"log is 5.0% free", 90, "disk-space", "", func(w *world) {
			w.in[0].Volumes = append(w.in[0].Volumes, &agentpb.Volume{Directory: "log", SizeBytes: 100, UsedBytes: 95, AvailableBytes: 5})
		}},
		{"not known yet", 90, "", "disk-space", func(w *world) { w.in[0].Volumes[0].Observed = seconds(600) }},
		{"no CPU or memory limit", 95, "limits", "", func(w *world) { w.in[0].Resources.Reset() }},
		{"are limited", 100, "", "", func(w *world) {
			w.in[0].Resources.CpuMillicores = 0
			w.pods[0].Status.QOSClass = corev1.PodQOSGuaranteed
		}},
		{"30% of CPU demand", 95, "throttling", "", func(w *world) { w.in[0].Recent.ThrottledShare = new(0.3) }},
		{"40% of memory", 97, "remote-memory", "", func(w *world) { w.in[0].LocalShare = new(0.6) }},
		{"cgroup v1", 97, "", "remote-memory", func(w *world) {
			w.in[0].LocalShare = new(0.6)
			w.in[0].CgroupVersion = 1
		}},
		{"not pinned", 97, "", "remote-memory", func(w *world) { w.in[0].LocalShare = nil }},
		{"50 of 100 requests", 93, "unread-traffic", "long-transactions", func(w *world) { w.in[0].Recent.Unread.Encrypted = 50 }},
		{"open for 10m", 95, "long-transactions", "", func(w *world) { w.in[0].Recent.OldestTransaction = seconds(600) }},
		{"not visible", 95, "", "long-transactions", func(w *world) { w.in[0].Recent.OldestTransaction = nil }},
		{"limits the score to 40: all wait", 38, "findings", "", func(w *world) {
			w.in[1].Diagnosis.Findings = []*agentpb.Finding{{Kind: explain.KindLock, Severity: "critical", Title: "all wait"}}
		}},
		{"errors (silenced by policy)", 100, "", "", func(w *world) { w.in[1].Diagnosis.Silenced = []string{"errors"} }},
		{"fewer calls arrive", 95, "", "findings", func(w *world) {
			w.in[1].Diagnosis.Verdict = &agentpb.Verdict{Value: agentpb.VerdictUnknown, Reason: "fewer calls arrive", Next: "check"}
		}},
		{"oom-kill (ended", 95, "findings", "", func(w *world) {
			w.in[1].Diagnosis.Findings = []*agentpb.Finding{{Kind: explain.KindOOM, Until: timestamppb.New(w.now)}}
		}},
		{"no finished experiment", 90, "drill", "", func(w *world) { w.drill.Status.Targets[0].Cluster = "other" }},
		{"has removed the primary", 90, "drill", "", func(w *world) { w.drill.Status.Targets[0].Role = "replica" }},
		{"has removed the primary", 90, "drill", "", func(w *world) { w.drill.Spec.Fault, _ = faultspec.New("cpu-throttle") }},
		{"has removed the primary", 90, "drill", "", func(w *world) { w.drill.Status.Verdict.Outcome = v1alpha1.OutcomeUndisturbed }},
		{"no other member replaced", 90, "drill", "", func(w *world) { w.drill.Status.Verdict.Failover = v1alpha1.FailoverNone }},
		{"whether another member took", 90, "", "drill", func(w *world) { w.drill.Status.Verdict.Failover = "" }},
		{"ago: Recovered", 100, "", "", func(w *world) {
			w.drill.Status.Verdict.Failover = ""
			w.drill.Status.Verdict.Message = "Database cluster orders failed over from pg-1 to pg-0."
		}},
		{"91d ago: Recovered", 90, "drill", "", func(w *world) { w.now = w.now.Add(90 * day) }},
		{"ago: Unknown", 90, "", "drill", func(w *world) { w.drill.Status.Verdict.Outcome = v1alpha1.OutcomeUnknown }},
		{"a, 60m ago: NotRecovered", 90, "drill", "", func(w *world) {
			w.others = append(w.others, w.experiment("a", time.Hour, v1alpha1.OutcomeNotRecovered))
		}},
		{"pg-1: not measured", 73, "", "disk-space, throttling, unread-traffic, long-transactions, findings", func(w *world) {
			w.in[1].Recent = nil
			w.in[1].Volumes = nil
			w.in[1].Diagnosis = nil // an older agent
		}},
		{"pg-1: no measurements (AgentUnreachable)", 25, "", "availability, primary, replication-lag, disk-space, limits, throttling, " +
			"remote-memory, unread-traffic, long-transactions, findings", func(w *world) { w.down = "n1" }},
	} {
		t.Run(c.evidence, func(t *testing.T) {
			w := newWorld(3)
			c.change(w)
			got := w.inspect(t, "db").Clusters[0]
			require.Contains(t, fmt.Sprint(got.Checks), c.evidence)
			require.Equal(t, c.failed, got.ChecksWith(query.CheckFailed))
			require.Equal(t, c.unknown, got.ChecksWith(query.CheckUnknown))
			require.Equal(t, c.score, got.Score)
			for _, check := range got.Checks {
				require.Equal(t, check.Result == query.CheckFailed || check.Result == query.CheckUnknown, check.Remedy != "", check)
			}
		})
	}
}

func TestANamespaceShowsNothingOfOthers(t *testing.T) {
	w := newWorld(3)
	empty := fixture.Policy()
	empty.Namespace = "secret"
	w.others = append(w.others, empty)
	w.in = append(w.in, &agentpb.Instance{Namespace: "secret", Pod: "x"}, &agentpb.Instance{Namespace: "db", Pod: "y"},
		&agentpb.Instance{Namespace: "db", Pod: "pooler", Engine: "pgbouncer"})
	require.NotContains(t, fmt.Sprint(w.inspect(t, "db")), "secret")

	all := w.inspect(t, "")
	require.Equal(t, []string{"db/y", "secret/x"}, all.Undeclared)
	require.Equal(t, "secret/pg", all.Clusters[0].Title())
	require.Zero(t, all.Clusters[0].Score, "a policy without pods")

	_, err := w.inspector().Inspect(t.Context(), "db", query.PolicyRequest{Policy: "typo"})
	require.ErrorContains(t, err, `"typo" not found`)
}

func TestEachClusterOfAPolicyIsScored(t *testing.T) {
	w := newWorld(4)
	for i, pod := range w.pods {
		pod.Labels["application"] = "spilo"
		pod.Labels["cluster-name"] = fmt.Sprint(i / 2)
	}
	delete(w.pods[3].Labels, "cluster")
	var names []string
	for _, c := range w.inspect(t, "db").Clusters {
		names = append(names, c.Name)
	}
	require.Equal(t, []string{"(none)", "orders/1", "orders/0"}, names)
}

func TestOnlyTheLeaderExportsScores(t *testing.T) {
	x := newWorld(3).inspector()
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(x)
	scores := func() (all []float64) {
		families, err := registry.Gather()
		require.NoError(t, err)
		for _, f := range families {
			all = append(all, f.GetMetric()[0].GetGauge().GetValue())
		}
		return all
	}
	term, end := context.WithCancel(t.Context())
	x.refresh(term)
	require.Equal(t, []float64{100}, scores())
	end()
	x.Export(term)
	require.Empty(t, scores())
}

func TestTheManualListsEveryCheck(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/checks.md")
	require.NoError(t, err)
	for _, check := range checks {
		require.Contains(t, string(page), fmt.Sprintf("| `%s` | %d |", check.name, check.weight))
	}
}
