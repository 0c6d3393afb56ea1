package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

func notReady(i int) func(w *world) {
	return func(w *world) {
		p := w.pod(i)
		p.Status.Conditions[0].Status = corev1.ConditionFalse
		w.update(p)
	}
}

func agentErr(r fleet.Reason) func(w *world) {
	return func(w *world) {
		for name, n := range w.agents.nodes {
			n.err = &fleet.Error{Node: name, Reason: r}
		}
	}
}

func policyWith(f func(p *v1alpha1.DatabasePolicy)) func(w *world) {
	return func(w *world) { p := w.policyObject(); f(p); w.update(p) }
}

func TestExperimentsAreRefusedAsAWhole(t *testing.T) {
	all := []change{}
	for name, c := range map[string]struct {
		change []change
		world  func(w *world)
		reason string
		says   string
	}{
		"no such policy": {
			[]change{func(e *v1alpha1.ChaosExperiment) { e.Spec.Target.Policy = "my" }}, nil, "PolicyMissing",
			`DatabasePolicy "my" not found`,
		},
		"of another namespace": {nil, func(w *world) {
			require.NoError(w, w.kube.Delete(w.Context(), w.policyObject()))
			p := fixture.Policy()
			p.Namespace = "elsewhere"
			require.NoError(w, w.kube.Create(w.Context(), p))
		}, "PolicyMissing", `namespace "db"`},
		"not allowed": {nil, policyWith(func(p *v1alpha1.DatabasePolicy) { p.Spec.Chaos.Allow = false }), "NotAllowed", "spec.chaos.allow"},
		"too long":    {[]change{lasts(11 * time.Minute)}, nil, "TooLong", "10m0s"},
		"bad parameters": {[]change{func(e *v1alpha1.ChaosExperiment) {
			e.Spec.Fault.NetworkDelay.Jitter = jitter("1s")
		}}, nil, "InvalidFault", "jitter"},
		"a jitter in words": {[]change{func(e *v1alpha1.ChaosExperiment) {
			e.Spec.Fault.NetworkDelay.Jitter = jitter("10 milliseconds")
		}}, nil, "InvalidFault", "jitter"},
		"a limit in words": {
			nil, policyWith(func(p *v1alpha1.DatabasePolicy) { p.Spec.Chaos.MaxDuration = "10 minutes" }), "NotAllowed",
			`"10 minutes": it must be between 1s and 24h`,
		},
		"a limit below zero": {
			nil, policyWith(func(p *v1alpha1.DatabasePolicy) { p.Spec.Chaos.MaxDuration = "-1m" }), "NotAllowed", `"-1m"`,
		},
		"bad percentage": {[]change{func(e *v1alpha1.ChaosExperiment) {
			e.Spec.Fault = v1alpha1.Fault{NetworkLoss: &v1alpha1.NetworkLoss{Percent: resource.MustParse("120")}}
		}}, nil, "InvalidFault", "percent"},
		"role unknown": {nil, policyWith(func(p *v1alpha1.DatabasePolicy) { p.Spec.Role = nil }), "RoleUnknown", "spec.role"},
		"no match by label": {[]change{func(e *v1alpha1.ChaosExperiment) {
			e.Spec.Target.Selector = &metav1.LabelSelector{MatchLabels: map[string]string{"zone": "b"}}
		}}, nil, "NoMatch", "the policy has 3"},
		"no match by cluster": {
			[]change{func(e *v1alpha1.ChaosExperiment) { e.Spec.Target.Cluster = "ledger" }}, nil, "NoMatch", "the policy has 3",
		},
		"a role that nobody has": {[]change{func(e *v1alpha1.ChaosExperiment) { e.Spec.Target.Role = v1alpha1.Primary }}, func(w *world) {
			p := w.pod(0)
			p.Labels["role"] = "replica"
			w.update(p)
		}, "NoMatch", "the policy has 3"},
		"too few":                 {[]change{count(3)}, nil, "NoMatch", "2 match"},
		"a pod that is not there": {[]change{anyRole, named("pg-1", "pg-9")}, nil, "PodMissing", `"pg-9"`},
		"a pod in another role":   {[]change{named("pg-0")}, nil, "PodMissing", `"pg-0"`},
		"two of three":            {[]change{two}, nil, "TooManyAffected", "3 instances and at most 1 may be affected"},
		"one failed": {
			[]change{named("pg-1")}, func(w *world) { p := w.pod(2); p.Status.Phase = corev1.PodFailed; w.update(p) }, "TooManyAffected",
			"1 not ready (pg-2)",
		},
		"one not ready": {[]change{named("pg-1")}, notReady(2), "TooManyAffected", "1 not ready (pg-2)"},
		"the primary when a replica is not ready": {[]change{anyRole, named("pg-0")}, notReady(1), "TooManyAffected", "1 not ready (pg-1)"},
		"everybody": {[]change{anyRole, func(e *v1alpha1.ChaosExperiment) {
			all := intstr.FromString("100%")
			e.Spec.Target.Selector = &metav1.LabelSelector{}
			e.Spec.Target.Count = &all
		}}, nil, "TooManyAffected", "3 instances and at most 1 may be affected"},
		"half by percentage": {
			[]change{two}, policyWith(func(p *v1alpha1.DatabasePolicy) { m := intstr.FromString("50%"); p.Spec.Chaos.MaxAffected = &m }),
			"TooManyAffected", "maxAffected 50%",
		},
		"a single instance": {[]change{anyRole, named("pg-0")}, func(w *world) {
			require.NoError(w, w.kube.Delete(w.Context(), w.pod(1)))
			require.NoError(w, w.kube.Delete(w.Context(), w.pod(2)))
		}, "TooManyAffected", "1 instances and at most 0 may be affected"},
		"a fault begun on the node": {[]change{named("pg-1")}, func(w *world) {
			w.agents.nodes["n2"].reply.Faults = []*agentpb.Fault{{Uid: "by-hand", Phase: "active", Instance: "db/pg-2/server"}}
		}, "TooManyAffected", "1 affected by another fault or recently killed by one (pg-2)"},
		"target not ready": {[]change{named("pg-1")}, notReady(1), "PodNotReady", `"pg-1"`},
		"target not running": {
			[]change{named("pg-1")}, func(w *world) { p := w.pod(1); p.Status.Phase = corev1.PodPending; w.update(p) }, "PodNotRunning",
			"Pending",
		},
		"no cluster label": {
			[]change{named("pg-1")}, func(w *world) { p := w.pod(1); delete(p.Labels, "cluster"); w.update(p) }, "TooManyAffected",
			"at most 0 may be affected",
		},
		"no cluster label, allowed": {
			[]change{named("pg-1")}, func(w *world) { mayHitTwo(w); p := w.pod(1); delete(p.Labels, "cluster"); w.update(p) }, "NoCluster",
			`"cluster"`,
		},
		"agent missing":     {nil, agentErr(fleet.Missing), "AgentMissing", "no agent runs on node"},
		"agent not ready":   {nil, agentErr(fleet.NotReady), "AgentNotReady", "is not ready"},
		"agent unreachable": {nil, agentErr(fleet.Unreachable), "AgentUnreachable", "cannot be reached"},
		"agent too old":     {nil, agentErr(fleet.TooOld), "AgentTooOld", "too old"},
		"agent certificate": {nil, agentErr(fleet.Certificate), "AgentCertificate", "certificates"},
		"agent stale":       {nil, agentErr(fleet.Stale), "AgentStale", "does not respond"},
		"instance unknown": {nil, func(w *world) {
			for _, n := range w.agents.nodes {
				n.reply.Instances = nil
				n.reply.Unresolved = []string{"pod db/pg-1: no server listens", "pod db/pg-2: no server listens"}
			}
		}, "Unresolved", "no server listens"},
		"two instances in a pod": {[]change{named("pg-1")}, func(w *world) {
			n := w.agents.nodes["n1"].reply
			n.Instances = append(n.Instances, &agentpb.Instance{Id: "db/pg-1/other", PodUid: n.Instances[0].PodUid, Policy: "db/pg"})
		}, "Unresolved", "2 instances"},
		"a pod made again": {
			[]change{named("pg-1")}, func(w *world) { w.agents.nodes["n1"].reply.Instances[0].PodUid = "another" }, "Unresolved",
			"has not found an instance",
		},
		"shared": {
			[]change{named("pg-1")}, func(w *world) { w.agents.nodes["n1"].reply.Instances[0].Shared = "sshd lives there" },
			"Shared", "sshd",
		},
		"not capable": {[]change{named("pg-1")}, func(w *world) {
			w.agents.nodes["n1"].reply.Capabilities[0] = &agentpb.Capability{Name: "net-delay", Detail: "no sch_netem"}
		}, "NotCapable", "no sch_netem"},
		"a policy in conflict": {nil, func(w *world) {
			p := fixture.Policy()
			p.Name = "pg2"
			p.UID = "qqqqqqqq"
			require.NoError(w, w.kube.Create(w.Context(), p))
		}, "PolicyNotAccepted", "pg2"},
		"refused by one agent": {[]change{two}, func(w *world) {
			mayHitTwo(w)
			w.agents.hook = func(node string, _ *agentpb.ApplyRequest) error {
				if node == "n2" {
					return status.Error(codes.FailedPrecondition, "instance has fault already")
				}
				return nil
			}
		}, "AgentRefused", "has fault already"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			if c.world != nil {
				c.world(w)
			}

			w.experiment(append(all, c.change...)...)
			w.after(lifecycle.StartGrace + time.Second)
			require.Zero(t, w.chaos("lag"))
			e := w.lag()
			require.Equal(t, v1alpha1.ExperimentRefused, e.Status.Phase)
			requireCondition(t, e.Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, c.reason, c.says)
			require.Empty(t, e.Status.Targets)
			require.Empty(t, e.Finalizers)
			require.Zero(t, w.agents.called("fault"), "nothing was begun")
			require.Zero(t, w.agents.called("withdraw"))
			w.chaos("lag")
			require.Len(t, w.events.Events, 1, "one event, once")
		})
	}
}

func TestTransientRejectionIsRetried(t *testing.T) {
	w := newWorld(t)
	p := w.policyObject()
	require.NoError(t, w.kube.Delete(t.Context(), p))
	w.experiment()
	require.NotZero(t, w.chaos("lag"))
	require.Equal(t, v1alpha1.ExperimentPending, w.lag().Status.Phase)
	requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, "PolicyMissing")
	require.NoError(t, w.kube.Create(t.Context(), fixture.Policy()))
	w.after(time.Second)
	w.chaos("lag")
	require.Equal(t, v1alpha1.ExperimentActive, w.lag().Status.Phase)
}

func TestASecondExperimentCountsTheFirst(t *testing.T) {
	second := func(e *v1alpha1.ChaosExperiment) {
		ofDrill(e)
		e.Name = "second"
		e.UID = "eeeeeeee-0000-4000-8000-000000000002"
		e.Spec.Target.Pods = []string{"pg-2"}
	}
	refused := func(t *testing.T, w *world) {
		var e v1alpha1.ChaosExperiment
		require.NoError(t, w.kube.Get(t.Context(), client.ObjectKey{Namespace: "db", Name: "second"}, &e))
		require.Equal(t, v1alpha1.ExperimentRefused, e.Status.Phase)
		requireCondition(t, e.Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, "TooManyAffected",
			"1 affected by another fault or recently killed by one (pg-1)")
	}
	t.Run("by its record, also when no agent says so", func(t *testing.T) {
		w := newWorld(t)
		w.experiment(named("pg-1"), ofDrill)
		w.chaos("lag")
		w.agents.nodes["n1"].reply.Faults = nil
		w.experiment(second)
		w.chaos("second")
		refused(t, w)
	})
	t.Run("by the API server's word where the cache lags behind", func(t *testing.T) {
		w := newWorld(t)
		w.experiment(named("pg-1"), ofDrill)
		w.chaos("lag")
		w.agents.nodes["n1"].reply.Faults = nil
		w.experiment(second)
		w.r.Kube.Client = blind{w.kube}
		w.chaos("second")
		refused(t, w)
	})
	t.Run("not when it is over", func(t *testing.T) {
		w := newWorld(t)
		w.experiment(named("pg-1"), ofDrill)
		w.chaos("lag")
		w.agents.endFault(w.agents.fault("n1"), "deadline")
		w.chaos("lag")
		w.experiment(second)
		w.chaos("second")
		require.Len(t, w.agents.inForce(), 1)
	})
}

func TestInstanceLostDuringTheDryRunCounts(t *testing.T) {
	for name, c := range map[string]struct {
		meanwhile func(w *world)
		reason    string
	}{
		"a member is not ready any more": {notReady(2), "TooManyAffected"},
		"a member fails": {
			func(w *world) { p := w.pod(2); p.Status.Phase = corev1.PodFailed; w.update(p) }, "TooManyAffected",
		},
		"the target becomes the primary": {func(w *world) { p := w.pod(1); p.Labels["role"] = "primary"; w.update(p) }, "PodMissing"},
		"the target changes its role":    {func(w *world) { p := w.pod(1); delete(p.Labels, "role"); w.update(p) }, "TargetsChanged"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.experiment(named("pg-1"), func(e *v1alpha1.ChaosExperiment) {
				if c.reason == "TargetsChanged" {
					e.Spec.Target.Role = ""
				}
			})
			w.agents.hook = func(_ string, r *agentpb.ApplyRequest) error {
				if r.GetDryRun() {
					c.meanwhile(w)
				}
				return nil
			}
			w.chaos("lag")
			requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, c.reason)
			require.Zero(t, w.agents.called("fault"), "nothing was begun")
		})
	}
}

func TestCountAndChoice(t *testing.T) {
	half := intstr.FromString("50%")
	for name, c := range map[string]struct {
		v    *intstr.IntOrString
		n    int
		want int
	}{
		"half of three":    {&half, 3, 1},
		"half of one":      {&half, 1, 1},
		"half of five":     {&half, 5, 2},
		"one when not set": {nil, 4, 1},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := inventory.ScaledCount(c.v, c.n, 1)
			require.NoError(t, err)
			require.Equal(t, c.want, got)
		})
	}

	t.Run("the choice is the experiment's alone", func(t *testing.T) {
		w := newWorld(t)
		w.experiment(dryRun)
		w.chaos("lag")
		first := w.lag().Status.Targets[0].Pod
		for range 5 {
			w := newWorld(t)
			w.experiment(dryRun)
			w.chaos("lag")
			require.Equal(t, first, w.lag().Status.Targets[0].Pod)
		}

		seen := map[uint64]bool{}
		for i := range 32 {
			seen[inventory.Rank("experiment", fixture.Pod(i).UID)%2] = true
		}
		require.Len(t, seen, 2)
	})
}

func jitter(d crdtypes.Duration) *crdtypes.Duration { return &d }

func TestFaultConversionForAgents(t *testing.T) {
	half := resource.MustParse("0.5")
	all := resource.MustParse("100")
	traffic := v1alpha1.NetworkTraffic{Peers: []string{"10.1.0.0/16", "10.2.3.4"}, Ports: []int32{5432, 5433}}
	quarter := resource.MustParse("250m")
	room := resource.MustParse("256Mi")
	odd := resource.MustParse("999999999999")
	for name, c := range map[string]struct {
		fault v1alpha1.Fault
		want  string
	}{
		"delay": {
			v1alpha1.Fault{NetworkDelay: &v1alpha1.NetworkDelay{Delay: metav1.Duration{Duration: time.Second}, Jitter: jitter("0.001s")}},
			"net-delay delay=1s jitter=1ms",
		},
		"loss": {v1alpha1.Fault{NetworkLoss: &v1alpha1.NetworkLoss{Percent: half}}, "net-loss percent=0.5"},
		"loss, sent": {
			v1alpha1.Fault{NetworkLoss: &v1alpha1.NetworkLoss{Percent: half, Direction: v1alpha1.PartitionFrom}},
			"net-loss direction=from percent=0.5",
		},
		"I/O": {
			v1alpha1.Fault{IOError: &v1alpha1.IOError{Operations: v1alpha1.IOWrite, Percent: &all}},
			"io-error operations=write percent=100",
		},
		"I/O, defaults": {v1alpha1.Fault{IOError: &v1alpha1.IOError{}}, "io-error"},
		"freeze":        {v1alpha1.Fault{Freeze: &v1alpha1.Freeze{}}, "freeze"},
		"no processor": {
			v1alpha1.Fault{
				SchedulingDelay: &v1alpha1.SchedulingDelay{
					Delay: metav1.Duration{Duration: 50 * time.Millisecond},
					Every: metav1.Duration{Duration: time.Second},
				},
			}, "scheduling-delay delay=50ms every=1s",
		},
		"tenth":    {v1alpha1.Fault{NetworkLoss: &v1alpha1.NetworkLoss{Percent: resource.MustParse("100m")}}, "net-loss percent=0.1"},
		"CPU load": {v1alpha1.Fault{CPUBurn: &v1alpha1.CPUBurn{Percent: &half, CPU: &quarter}}, "cpu-burn cpu=0.25 percent=0.5"},
		"memory load": {
			v1alpha1.Fault{MemoryLoad: &v1alpha1.MemoryLoad{Percent: &all, Free: &room}}, "memory-load free=268435456 percent=100",
		},
		"full disk": {v1alpha1.Fault{DiskFill: &v1alpha1.DiskFill{Free: &room}}, "disk-fill free=268435456"},
		"odd size":  {v1alpha1.Fault{DiskFill: &v1alpha1.DiskFill{Free: &odd}}, "disk-fill free=999999999999"},
		"smallest": {
			v1alpha1.Fault{NetworkLoss: &v1alpha1.NetworkLoss{Percent: resource.MustParse("100u")}}, "net-loss percent=0.0001",
		},
		"CPU":     {v1alpha1.Fault{CPUThrottle: &v1alpha1.CPUThrottle{CPU: resource.MustParse("500m")}}, "cpu-throttle cpu=0.5"},
		"memory":  {v1alpha1.Fault{MemoryPressure: &v1alpha1.MemoryPressure{Percent: 70}}, "memory-pressure percent=70"},
		"threads": {v1alpha1.Fault{ThreadLimit: &v1alpha1.ThreadLimit{}}, "thread-limit spare=0"},
		"disk": {
			v1alpha1.Fault{DiskThrottle: &v1alpha1.DiskThrottle{WriteIOPS: 50, ReadBytesPerSecond: 1 << 20}},
			"disk-throttle rbps=1048576 riops=none wbps=none wiops=50",
		},
		"slow volume": {
			v1alpha1.Fault{
				DiskDelay: &v1alpha1.DiskDelay{Delay: metav1.Duration{Duration: 20 * time.Millisecond}, Operations: v1alpha1.IORead},
			}, "disk-delay delay=20ms operations=read",
		},
		"duplicates": {v1alpha1.Fault{NetworkDuplicate: &v1alpha1.NetworkDuplicate{Percent: half}}, "net-duplicate percent=0.5"},
		"order": {
			v1alpha1.Fault{NetworkReorder: &v1alpha1.NetworkReorder{Percent: half, Delay: jitter("0.02s")}},
			"net-reorder delay=20ms percent=0.5",
		},
		"corruption": {v1alpha1.Fault{NetworkCorrupt: &v1alpha1.NetworkCorrupt{Percent: half}}, "net-corrupt percent=0.5"},
		"bandwidth": {
			v1alpha1.Fault{NetworkBandwidth: &v1alpha1.NetworkBandwidth{BytesPerSecond: 1 << 20}}, "net-bandwidth rate=1048576",
		},
		"a bad line": {v1alpha1.Fault{NetworkImpair: &v1alpha1.NetworkImpair{
			NetworkTraffic: traffic,
			Delay:          jitter("0.05s"),
			Jitter:         jitter("5ms"),
			Loss:           &half,
			Duplicate:      &half,
			Corrupt:        &half,
			Reorder:        &all,
			BytesPerSecond: 1 << 20,
		}}, "net-impair corrupt=0.5 delay=50ms duplicate=0.5 jitter=5ms loss=0.5 peers=10.1.0.0/16,10.2.3.4 ports=5432,5433 rate=1048576 reorder=100"},
		"a lossy line": {v1alpha1.Fault{NetworkImpair: &v1alpha1.NetworkImpair{Loss: &half}}, "net-impair loss=0.5"},
		"partition": {
			v1alpha1.Fault{NetworkPartition: &v1alpha1.NetworkPartition{Direction: v1alpha1.PartitionFrom, NetworkTraffic: traffic}},
			"net-partition direction=from peers=10.1.0.0/16,10.2.3.4 ports=5432,5433",
		},
		"refusal": {v1alpha1.Fault{NetworkRefuse: &v1alpha1.NetworkRefuse{Percent: &half}}, "net-refuse percent=0.5"},
		"reset":   {v1alpha1.Fault{NetworkReset: &v1alpha1.NetworkReset{}}, "net-reset"},
		"names": {
			v1alpha1.Fault{DNSError: &v1alpha1.DNSError{Code: v1alpha1.DNSNXDomain, Servers: []string{"10.96.0.10"}}},
			"dns-error code=nxdomain peers=10.96.0.10",
		},
		"no names": {v1alpha1.Fault{DNSError: &v1alpha1.DNSError{Code: v1alpha1.DNSTimeout}}, "dns-error code=timeout"},
		"late names": {
			v1alpha1.Fault{
				DNSDelay: &v1alpha1.DNSDelay{Delay: metav1.Duration{Duration: 2 * time.Second}, Servers: []string{"10.96.0.10"}},
			}, "dns-delay delay=2s peers=10.96.0.10",
		},
		"statement": {
			v1alpha1.Fault{
				StatementDelay: &v1alpha1.StatementDelay{
					Statement:      "select ?",
					Delay:          metav1.Duration{Duration: time.Second},
					NetworkTraffic: traffic,
				},
			}, "statement-delay delay=1s peers=10.1.0.0/16,10.2.3.4 ports=5432,5433 statement=select ?",
		},
		"syntax": {
			v1alpha1.Fault{StatementError: &v1alpha1.StatementError{Statement: "commit", Percent: &half}},
			"statement-error percent=0.5 statement=commit",
		},
		"storage": {v1alpha1.Fault{IOHang: &v1alpha1.IOHang{}}, "io-hang"},
		"connections": {
			v1alpha1.Fault{ConnectionFlood: &v1alpha1.ConnectionFlood{Connections: 500}}, "connection-flood connections=500",
		},
		"lock": {
			v1alpha1.Fault{TableLock: &v1alpha1.TableLock{Table: "public.orders", Blocks: v1alpha1.LockBlocksAll}},
			"table-lock blocks=all table=public.orders",
		},
		"burst": {
			v1alpha1.Fault{QueryBurst: &v1alpha1.QueryBurst{Rate: 500, Weight: v1alpha1.BurstHeavy}}, "query-burst rate=500 weight=heavy",
		},
		"no space": {
			v1alpha1.Fault{DiskFull: &v1alpha1.DiskFull{FileFault: v1alpha1.FileFault{Path: "pg_wal"}}}, "disk-full path=pg_wal",
		},
		"no log": {
			v1alpha1.Fault{DiskFull: &v1alpha1.DiskFull{FileFault: v1alpha1.FileFault{Directory: "log"}}}, "disk-full directory=log",
		},
		"read-only": {v1alpha1.Fault{DiskReadOnly: &v1alpha1.UnreachableFiles{}}, "disk-read-only"},
		"wrong bytes": {
			v1alpha1.Fault{
				DiskCorruption: &v1alpha1.DiskCorruption{
					Accept:    v1alpha1.Damage,
					Percent:   &half,
					FileFault: v1alpha1.FileFault{Path: "base/5"},
				},
			}, "disk-corruption accept=damage path=base/5 percent=0.5",
		},
		"missing": {
			v1alpha1.Fault{FileMissing: &v1alpha1.UnreachableFiles{FileFault: v1alpha1.FileFault{Path: "base"}, Accept: v1alpha1.Damage}},
			"file-missing accept=damage path=base",
		},
		"denied": {v1alpha1.Fault{FileDenied: &v1alpha1.UnreachableFiles{}}, "file-denied"},
		"locked": {v1alpha1.Fault{FileLocked: &v1alpha1.UnreachableFiles{}}, "file-locked"},
		"descriptors": {
			v1alpha1.Fault{DescriptorExhaustion: &v1alpha1.DescriptorExhaustion{Percent: &half}}, "descriptor-exhaustion percent=0.5",
		},
		"wrong clock": {
			v1alpha1.Fault{ClockSkew: &v1alpha1.ClockSkew{Accept: v1alpha1.Damage, Offset: metav1.Duration{Duration: -30 * time.Second}}},
			"clock-skew accept=damage offset=-30s",
		},
		"no start": {v1alpha1.Fault{StartDenied: &v1alpha1.StartDenied{}}, "start-denied"},
		"wrong names": {
			v1alpha1.Fault{DNSWrong: &v1alpha1.DNSWrong{Address: "10.1.2.3", Servers: []string{"10.96.0.10"}}},
			"dns-wrong address=10.1.2.3 peers=10.96.0.10",
		},
		"port": {v1alpha1.Fault{PortOccupied: &v1alpha1.PortOccupied{}}, "port-occupied"},
		"pauses": {
			v1alpha1.Fault{CPUThrottle: &v1alpha1.CPUThrottle{CPU: half, Period: jitter("100ms")}}, "cpu-throttle cpu=0.5 period=100ms",
		},
		"a command": {
			v1alpha1.Fault{
				CustomCommand: &v1alpha1.CustomCommand{Command: "cut", Arguments: map[string]v1alpha1.CommandArgument{"b": "2", "a": "1"}},
			}, "custom-command arguments=a=1,b=2 command=cut",
		},
		"pod": {v1alpha1.Fault{PodKill: &v1alpha1.PodKill{}}, "pod-kill"},
		"pod soon": {
			v1alpha1.Fault{PodKill: &v1alpha1.PodKill{GracePeriodSeconds: new(int64(5)), Unowned: true}}, "pod-kill grace=5s unowned=yes",
		},
		"container": {v1alpha1.Fault{ContainerKill: &v1alpha1.ContainerKill{}}, "container-kill"},
		"a node":    {v1alpha1.Fault{NodeIsolate: &v1alpha1.NodeFault{}}, "node-isolate"},
		"a restart": {v1alpha1.Fault{NodeRestart: &v1alpha1.NodeFault{}}, "node-restart"},
		"power":     {v1alpha1.Fault{NodePowerOff: &v1alpha1.NodeFault{}}, "node-power-off"},
		"signal":    {v1alpha1.Fault{ProcessKill: &v1alpha1.ProcessKill{Signal: "TERM"}}, "process-kill signal=TERM"},
		"a full log": {
			v1alpha1.Fault{DiskFill: &v1alpha1.DiskFill{VolumeFault: v1alpha1.VolumeFault{Directory: "log"}}}, "disk-fill directory=log",
		},
		"read-only tables": {
			v1alpha1.Fault{DiskReadOnly: &v1alpha1.UnreachableFiles{FileFault: v1alpha1.FileFault{Path: "base"}, Accept: v1alpha1.Damage}},
			"disk-read-only accept=damage path=base",
		},
		"a process": {
			v1alpha1.Fault{ProcessHang: &v1alpha1.ProcessHang{Process: "checkpointer"}}, "process-hang process=checkpointer",
		},
	} {
		t.Run(name, func(t *testing.T) {
			kind, params := faultspec.Of(&c.fault)
			require.Equal(t, c.want, faultspec.Line(kind, params))
		})
	}
}
