package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// newZonedWorld puts node ni, with pod pg-i at 10.1.i.5, into the i-th zone. The Services are those of CloudNativePG.
func newZonedWorld(t *testing.T, zones ...string) *world {
	w := newWorld(t)
	for i, zone := range zones {
		node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprintf("n%d", i)}}
		if zone != "" {
			node.Labels = map[string]string{v1alpha1.ZoneLabel: zone, "rack": fmt.Sprintf("r%d", i)}
		}

		node.Spec.PodCIDRs = []string{fmt.Sprintf("10.1.%d.0/24", i)}
		node.Status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: fmt.Sprintf("192.168.0.%d", i)}}
		require.NoError(t, w.kube.Create(t.Context(), node))
		if i < 3 {
			pod := w.pod(i)
			pod.Status.PodIPs = []corev1.PodIP{{IP: fmt.Sprintf("10.1.%d.5", i)}}
			w.update(pod)
		}
	}

	for name, spec := range map[string]corev1.ServiceSpec{
		"rw":       {ClusterIP: "10.96.0.1", Selector: map[string]string{"role": "primary"}},
		"ro":       {ClusterIP: "10.96.0.2", Selector: map[string]string{"role": "replica"}},
		"web":      {ClusterIP: "10.96.0.3", Selector: map[string]string{"app": "web"}},
		"headless": {ClusterIP: corev1.ClusterIPNone, Selector: map[string]string{"app": "pg"}},
		"manual":   {ClusterIP: "10.96.0.4"},
	} {
		require.NoError(t,
			w.kube.Create(t.Context(), &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: name}, Spec: spec}))
	}
	return w
}

// webPod adds a client pod to a node.
func (w *world) webPod(node, ip string) {
	pod := fixture.Pod(0)
	pod.Name = "web-" + ip
	pod.UID = "web"
	pod.Labels = map[string]string{"app": "web"}
	pod.Spec.NodeName = node
	pod.Status.PodIPs = []corev1.PodIP{{IP: ip}}
	require.NoError(w, w.kube.Create(w.Context(), pod))
}

// changePolicy updates the spec of the policy.
func (w *world) changePolicy(change func(*v1alpha1.DatabasePolicySpec)) {
	var p v1alpha1.DatabasePolicy
	require.NoError(w, w.kube.Get(w.Context(), client.ObjectKey{Namespace: "db", Name: "pg"}, &p))
	change(&p.Spec)
	w.update(&p)
}

func allowTwoAffected(p *v1alpha1.DatabasePolicySpec) { p.Chaos.MaxAffected = new(intstr.FromInt32(2)) }

func partitionZone(zone string, peers v1alpha1.SitePeers) func(*v1alpha1.ChaosExperiment) {
	return func(e *v1alpha1.ChaosExperiment) {
		e.Spec.Target = v1alpha1.ChaosTarget{Policy: "pg", Site: &v1alpha1.Site{Value: zone}, Count: new(intstr.FromString("100%"))}
		e.Spec.Fault = v1alpha1.Fault{
			NetworkPartition: &v1alpha1.NetworkPartition{NetworkTraffic: v1alpha1.NetworkTraffic{OtherSites: peers}},
		}
	}
}

// activePeers starts the experiment and returns the peers of each target.
func (w *world) activePeers() map[string][]string {
	w.Helper()
	w.chaos("lag")
	e := w.lag()
	require.Equal(w, v1alpha1.ExperimentActive, e.Status.Phase, "%v", e.Status.Conditions)
	require.Len(w, w.agents.inForce(), len(e.Status.Targets))
	peers := map[string][]string{}
	for _, x := range e.Status.Targets {
		peers[x.Pod] = x.Peers
	}
	return peers
}

func TestSiteDrillPartitionsTheMinorityZone(t *testing.T) {
	for peers, want := range map[v1alpha1.SitePeers][]string{
		v1alpha1.SitePeersInstances: {"10.1.0.5", "10.1.1.5", "10.96.0.1", "10.96.0.2"},
		v1alpha1.SitePeersAll: {
			"10.1.0.0/24", "10.1.1.0/24", "10.1.3.0/24", "10.96.0.1", "10.96.0.2", "10.96.0.3", "192.168.0.0", "192.168.0.1", "192.168.0.3",
		},
	} {
		t.Run(string(peers), func(t *testing.T) {
			w := newZonedWorld(t, "a", "a", "b", "")
			w.webPod("n3", "10.1.3.7")
			w.experiment(partitionZone("b", peers))
			require.Equal(t, map[string][]string{"pg-2": want}, w.activePeers())
		})
	}
}

func TestSiteDrillOnTheMajorityZoneNeedsThePolicy(t *testing.T) {
	w := newZonedWorld(t, "a", "a", "b")
	w.experiment(partitionZone("a", v1alpha1.SitePeersInstances))
	w.chaos("lag")
	require.Equal(t, v1alpha1.ExperimentRefused, w.lag().Status.Phase)
	requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, "False", "TooManyAffected", "pg-0, pg-1",
		"raise spec.chaos.maxAffected")
	require.Empty(t, w.agents.calls)

	w = newZonedWorld(t, "a", "a", "b")
	w.changePolicy(allowTwoAffected)
	w.experiment(partitionZone("a", v1alpha1.SitePeersInstances), accepting(v1alpha1.RiskUnconfirmedCopy))
	require.Equal(t, map[string][]string{
		"pg-0": {"10.1.2.5", "10.96.0.1", "10.96.0.2"}, // its own Service leads outside after a failover
		"pg-1": {"10.1.2.5", "10.96.0.2"},              // it still reaches the primary in its zone
	}, w.activePeers())
}

func TestSiteDrillSelectsByAnyNodeLabel(t *testing.T) {
	w := newZonedWorld(t, "a", "a", "a")
	w.experiment(partitionZone("r1", ""), func(e *v1alpha1.ChaosExperiment) { e.Spec.Target.Site.Label = "rack" })
	require.Equal(t, map[string][]string{"pg-1": nil}, w.activePeers())
}

func TestSiteDrillSparesSitePodsInAnotherNodesCIDR(t *testing.T) {
	w := newZonedWorld(t, "a", "a", "b")
	w.webPod("n2", "10.1.0.9")
	w.experiment(partitionZone("b", v1alpha1.SitePeersAll))
	require.Equal(t, []string{"10.1.0.5", "10.1.1.0/24", "10.96.0.1", "10.96.0.2", "192.168.0.0", "192.168.0.1"}, w.activePeers()["pg-2"])
}

func TestSiteDrillIsAllOrNothing(t *testing.T) {
	failOnSecondNode := func(dryRun bool) func(*world) {
		return func(w *world) {
			w.agents.hook = func(node string, r *agentpb.ApplyRequest) error {
				if node == "n1" && r.GetFault() != nil && r.GetDryRun() == dryRun {
					return status.Error(codes.FailedPrecondition, "conflicting filter")
				}
				return nil
			}
		}
	}
	for name, tt := range map[string]struct {
		zones        []string
		world        func(*world)
		change       func(*v1alpha1.ChaosExperiment)
		reason, says string
	}{
		"unlabeled node": {zones: []string{"a", "", "b"}, reason: "SiteUnknown", says: `node "n1"`},
		"unknown zone":   {zones: []string{"c", "b", "b"}, reason: "NoMatch", says: "choose one of b, c"},
		"unready pod": {reason: "PodNotReady", says: "pg-1", world: func(w *world) {
			pod := w.pod(1)
			pod.Status.Conditions[0].Status = corev1.ConditionFalse
			w.update(pod)
		}},
		"agent rejects": {world: failOnSecondNode(true), reason: "AgentRefused", says: "conflicting filter"},
		"too many peers": {reason: "TooManyPeers", says: "use otherSites Instances", world: func(w *world) {
			for i := range 64 {
				w.webPod("n2", fmt.Sprintf("10.7.0.%d", i))
			}
		}},
		"no site": {
			reason: "InvalidFault",
			says:   "requires a site",
			change: func(e *v1alpha1.ChaosExperiment) { e.Spec.Target.Site = nil },
		},
		"node fault": {reason: "OneNode", says: "has 2 instances", change: func(e *v1alpha1.ChaosExperiment) {
			e.Spec.Fault = v1alpha1.Fault{NodeIsolate: &v1alpha1.NodeFault{}}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			if tt.zones == nil {
				tt.zones = []string{"a", "a", "b"}
			}

			w := newZonedWorld(t, tt.zones...)
			w.changePolicy(allowTwoAffected)
			if tt.world != nil {
				tt.world(w)
			}

			changes := []func(*v1alpha1.ChaosExperiment){partitionZone("a", v1alpha1.SitePeersAll), accepting(v1alpha1.RiskUnconfirmedCopy)}
			if tt.change != nil {
				changes = append(changes, tt.change)
			}

			w.experiment(changes...)
			w.chaos("lag")
			requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, "False", tt.reason, tt.says)
			require.Zero(t, w.agents.called("fault"))
		})
	}

	t.Run("one fault fails to start", func(t *testing.T) {
		w := newZonedWorld(t, "a", "a", "b")
		w.changePolicy(allowTwoAffected)
		failOnSecondNode(false)(w)
		w.experiment(partitionZone("a", v1alpha1.SitePeersAll), accepting(v1alpha1.RiskUnconfirmedCopy))
		w.chaos("lag")
		w.after(time.Second)
		w.chaos("lag")
		require.Equal(t, v1alpha1.ExperimentFailed, w.lag().Status.Phase)
		require.Empty(t, w.agents.inForce())
	})
}

func TestReplicationPeersIncludeTheServicesOfTheCluster(t *testing.T) {
	w := newZonedWorld(t, "a", "a", "b", "")
	w.webPod("n3", "10.1.3.7")
	w.experiment(func(e *v1alpha1.ChaosExperiment) {
		e.Spec.Target = v1alpha1.ChaosTarget{Policy: "pg", Pods: []string{"pg-2"}}
		e.Spec.Fault = v1alpha1.Fault{
			NetworkPartition: &v1alpha1.NetworkPartition{NetworkTraffic: v1alpha1.NetworkTraffic{Replication: true}},
		}
	})
	require.Equal(t, map[string][]string{"pg-2": {"10.1.0.5", "10.1.1.5", "10.96.0.1", "10.96.0.2"}}, w.activePeers())
}
