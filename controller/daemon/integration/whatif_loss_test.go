package integration

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
)

func (w *world) askLoss(namespace, without string) (*query.Losses, error) {
	return query.KindLoss.Ask(w.Context(), w.r.answers, namespace, query.LossRequest{Without: without})
}

func (w *world) lose(without string) query.Loss {
	w.Helper()
	reply, err := w.askLoss("db", without)
	require.NoError(w, err)
	return reply.Losses[0]
}

// requireWrites matches "WRITES SUCCESSORS: REASON" of all affected shards with a pattern, for each loss.
func (w *world) requireWrites(want map[string]string) {
	w.Helper()
	for without, pattern := range want {
		var got string
		for _, shard := range w.lose(without).Shards {
			got += fmt.Sprintf("%s %v: %s\n", shard.Writes, shard.Successors, shard.Reason)
		}
		require.Regexp(w, "^"+pattern, got, without)
	}
}

func replicatingWorld(t *testing.T, primary *agentpb.Durability) *world {
	w := asked(t)
	w.addNodes("n0 a/1", "n1 a/2", "n2 b/1", "spare b/2")
	w.primaryReports(primary)
	w.labelMembers(repmgrLabels)
	return w
}

func TestALossNeedsACopyAndTheReplicasThatCommitsWaitFor(t *testing.T) {
	w := replicatingWorld(t, listing(0, standby(1, false), standby(2, false)))
	w.requireWrites(map[string]string{
		"n0":       `failover \[pg-1 pg-2\]`,
		"n1,n2":    "continue",
		"zone=a":   `failover \[pg-2\]`,
		"n0,n1,n2": "stop",
		"spare":    "$",
	})

	w.probeOf(2).Copy = string(v1alpha1.CopyBehind)
	w.requireWrites(map[string]string{"zone=a": "stop .* pg-2 lags"})

	w.primaryReports(listing(1, standby(1, true), standby(2, false)))
	w.requireWrites(map[string]string{
		"n1":     "stop .* commits need 1 replica",
		"n2":     "continue",
		"n0":     "failover",
		"zone=a": "unknown .* a new primary would have 0",
	})
}

func TestALossIsUnknownWithoutEvidenceOfACopy(t *testing.T) {
	w := newWorld(t)
	w.addNodes("n0", "n1", "n2")
	w.requireWrites(map[string]string{
		"n0": "unknown .* nothing confirms the data on pg-1, pg-2: set spec.probe",
		"n1": "continue",
	})

	w.instance(0).Configured = nil
	w.requireWrites(map[string]string{"n1": "unknown .* whether commits need"})
}

func TestALossCountsOnlyVoters(t *testing.T) {
	w := asked(t, withoutLabels, func(p *v1alpha1.DatabasePolicy) { p.Spec.Engine = "mongodb" })
	w.addMember(3)
	w.addMember(4)
	w.addNodes("n0", "n1", "n2", "n3", "n4")
	for i := range 5 {
		w.replicates(i, 0)
		w.probeOf(i).Copy = string(v1alpha1.CopyCurrent)
		w.probeOf(i).Votes = new(i < 3)
		w.probeOf(i).Voters = 3
	}
	w.requireWrites(map[string]string{
		"n1,n2":    "stop .* 1 of 3 voters remain",
		"n0,n3,n4": `failover \[pg-1 pg-2\]`,
	})

	for i := range 5 {
		w.probeOf(i).Voters = 5
	}
	w.requireWrites(map[string]string{"n0": "unknown .* 2 more are outside the policy"})
}

func TestTheShardsOfARedisClusterDependOnEachOther(t *testing.T) {
	w := redisClusterWorld(t)
	w.addNodes("n0", "n1", "n2", "n3", "n4", "n5")
	w.requireWrites(map[string]string{
		"n0":    `failover \[pg-3\]: \n$`,
		"n0,n1": `(stop \[\]: no quorum: 1 of 3 voters remain\n){3}$`,
		"n0,n3": `stop \[\]: no member remains\n(unknown .* cluster-require-full-coverage is no\n){2}$`,
	})
}

func TestALossOfServersThatReplicateRanges(t *testing.T) {
	for engine, want := range map[v1alpha1.Engine]map[string]string{
		"pd":        {"n0,n1": "continue", "n0,n1,n2": "stop"},
		"tikv":      {"n0": "continue", "n0,n1": "unknown .* any two", "n0,n1,n2,n3": "stop"},
		"pgbouncer": {"n0,n1,n2,n3": "continue", "n0,n1,n2,n3,n4": "stop"},
	} {
		w := newWorld(t)
		policyWith(func(p *v1alpha1.DatabasePolicy) { p.Spec.Engine = engine })(w)
		w.addMember(3)
		w.addMember(4)
		w.addNodes("n0", "n1", "n2", "n3", "n4")
		w.requireWrites(want)
	}
}

func TestEverySuccessorMustCarryThePeak(t *testing.T) {
	for name, c := range map[string]struct {
		hours int32
		peak  int64
		// limit is that of the replicas, which request 1 CPU. neighbor is what another pod requests on the node of one.
		limit    int64
		neighbor string
		want     string
	}{
		"a week within the requests":     {168, 900, 1000, "15", "fits"},
		"a week above a limit":           {168, 3000, 2000, "0", "does-not-fit pg-1 is limited to 2 CPUs, and the peak is 3 CPUs"},
		"an hour above a limit":          {1, 3000, 2000, "0", "does-not-fit"},
		"an hour within a smaller limit": {1, 900, 2000, "0", "unknown"},
		"no data, but the same limits":   {0, 0, 4000, "0", "fits"},
		"a node without the CPUs":        {168, 3000, 4000, "14", "does-not-fit the node of pg-2 has too few CPUs"},
		"a node with the CPUs":           {168, 3000, 4000, "13", "fits"},
	} {
		t.Run(name, func(t *testing.T) {
			w := replicatingWorld(t, listing(0, standby(1, false), standby(2, false)))
			w.instance(0).Resources.CpuMillicores = 4000
			w.instance(0).Profile = &agentpb.UsageProfile{
				KnownHours:     c.hours,
				PeakMillicores: c.peak,
			}
			for _, replica := range []*agentpb.Instance{w.instance(1), w.instance(2)} {
				replica.Resources.CpuMillicores = c.limit
				replica.Profile = &agentpb.UsageProfile{KnownHours: c.hours}
			}
			w.createAll(`{apiVersion: v1, kind: Pod, metadata: {namespace: web, name: shop},
  spec: {nodeName: n2, containers: [{name: a, resources: {requests: {cpu: ` + c.neighbor + `}}}]}}`)

			loss := w.lose("n0")
			peak := loss.Shards[0].Peak
			require.Regexp(t, "^"+c.want, fmt.Sprint(peak.Verdict, " ", peak.Reason))
			require.Equal(t, peak.Verdict.OfLoss(), loss.Verdict)
		})
	}
}

func TestOtherTenantsTakeCapacityButStayHidden(t *testing.T) {
	w := replicatingWorld(t, listing(0, standby(1, false), standby(2, false)))
	for i := range 2 {
		pod := w.pod(i + 1)
		pod.Spec.NodeSelector = map[string]string{corev1.LabelTopologyZone: "b"}
		w.update(pod)
	}
	require.Equal(t, query.Survives, w.lose("n2").Verdict)

	for i := range 2 {
		w.createAll(fmt.Sprintf(`{apiVersion: v1, kind: Pod, spec: {nodeName: n2, nodeSelector: {kubernetes.io/hostname: spare},
  containers: [{name: a, resources: {requests: {memory: 64Gi}}}]}, metadata: {namespace: tenant, name: hidden-%d,
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: hidden, uid: a, controller: true}]}}`, i))
	}
	reply := w.agents.nodes["n2"].reply
	reply.Instances = append(reply.Instances, &agentpb.Instance{
		Namespace: "tenant",
		Pod:       "hidden-0",
		Engine:    "redis",
	})

	loss := w.lose("n2")
	require.Equal(t, query.Degraded, loss.Verdict)
	require.Contains(t, loss.FirstProblem(), "pod pg-2: it competes with other lost pods")
	require.NotContains(t, fmt.Sprint(loss), "hidden")

	all, err := w.askLoss("", "n2")
	require.NoError(t, err)
	require.Regexp(t, "hidden-0.* no DatabasePolicy declares it.* hidden-1", fmt.Sprint(all.Losses))
}

func TestNoPodFitsThatAnotherOrderWouldLeavePending(t *testing.T) {
	w := newWorld(t)
	w.addMember(3)
	w.addNodes("n0", "n1", "n2", "n3", "spare")
	for i, memory := range []string{"30Gi", "30Gi", "30Gi", "1Gi"} {
		pod := w.pod(i)
		pod.Spec.Containers[0].Resources.Requests = cpuAndMemory("1", memory)
		w.update(pod)
	}

	var verdicts []query.FitVerdict
	for _, pod := range w.lose("n0,n1,n2,n3").Pods {
		verdicts = append(verdicts, pod.Verdict)
		require.Equal(t, pod.Pod != "pg-3", pod.Contested, pod.Pod)
	}
	require.Equal(t, []query.FitVerdict{query.DoesNotFit, query.FitUnknown, query.FitUnknown, query.Fits}, verdicts)
}

func TestEachNodeRackOrZoneInTurn(t *testing.T) {
	w := replicatingWorld(t, listing(1, standby(1, true), standby(2, false)))
	for without, want := range map[string]string{
		"each":                             "4: n1 outage, n0 survives, n2 survives, ",
		" zone = each ":                    "2: zone=a unknown, zone=b survives, ",
		"rack=each":                        "4: rack=a/2 outage, rack=a/1 survives, rack=b/1 survives, ",
		"rack=a/2":                         "1: rack=a/2 outage, ",
		"rack=1":                           "1: rack=1 unknown, ",
		"node/n2, n2":                      "1: n2 survives, ",
		"topology.kubernetes.io/zone=b":    "1: topology.kubernetes.io/zone=b survives, ",
		"topology.kubernetes.io/rack=each": "2: topology.kubernetes.io/rack=2 outage, topology.kubernetes.io/rack=1 unknown, ",
	} {
		reply, err := w.askLoss("db", without)
		require.NoError(t, err)
		got := fmt.Sprint(reply.Checked, ": ")
		for _, loss := range reply.Losses {
			got += fmt.Sprint(loss.Without, " ", loss.Verdict, ", ")
		}
		require.Equal(t, want, got, without)
	}

	for without, want := range map[string]string{
		"n9":        `node "n9" not found`,
		"":          `node "" not found`,
		"zone=c":    "choose one of a, b",
		"hall=each": `no node has a label for "hall"`,
	} {
		_, err := w.askLoss("db", without)
		require.ErrorContains(t, err, want)
	}

	w.addMember(3)
	w.addNodes("n3")
	reply, err := w.askLoss("db", "zone=each")
	require.NoError(t, err)
	require.Equal(t, []string{"1 node with databases and without a label for zone, such as n3"}, reply.Unchecked)
}

func TestALossNamesItsScope(t *testing.T) {
	w := replicatingWorld(t, asynchronous())
	w.addForeignDatabase("n2")
	u := w.user()

	out, status := u.run("capacity", "--without=n2")
	require.Equal(t, 1, status)
	require.Contains(t, out,
		"Without n2: unknown. Scope: namespace db. Not checked: the answer leaves out the databases of other namespaces")
	require.NotContains(t, out, "hidden")

	out, _ = u.run("capacity", "--without=n2", "-o", "json")
	require.Regexp(t, `"scope": \[\s*"namespace db"`, out)
	require.NotRegexp(t, "hidden|survives", out)

	out, status = u.run("capacity", "--without=n2", "-n", "db")
	require.Zero(t, status, out)
	require.Contains(t, out, "Without n2: survives. Scope: namespace db. Databases of other namespaces on the lost nodes are left out.")
}

func TestANodeWithoutItsAgentMayHaveDatabases(t *testing.T) {
	w := replicatingWorld(t, asynchronous())
	w.addHelper("db", "cache", "spare", "app.kubernetes.io/name: redis", "")
	w.requireWrites(map[string]string{"spare": "unknown .* no DatabasePolicy declares it"})

	w.addHelper("db", "unlabeled", "n2", "", "")
	require.Equal(t, query.Survives, w.lose("n2").Verdict)

	w.agents.nodes["n2"].err = &fleet.Error{Node: "n2", Reason: fleet.Unreachable}
	require.Contains(t, w.lose("n2").NotChecked, "databases without a policy on n2, whose agent does not respond")
}

func TestALargeLostPodDoesNotFitOnlyBecauseItWentFirst(t *testing.T) {
	w := newWorld(t)
	w.addNodes("n0", "n1", "n2", "x", "z")
	for i, memory := range []string{"60Gi", "10Gi", "10Gi"} {
		pod := w.pod(i)
		pod.Spec.Containers[0].Resources.Requests = cpuAndMemory("1", memory)
		w.update(pod)
	}

	first := w.lose("n0,n1,n2").Pods[0]
	require.Equal(t, "pg-0 unknown", fmt.Sprint(first.Pod, " ", first.Verdict))
}
