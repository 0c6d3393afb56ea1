package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func ofReplication(e *v1alpha1.ChaosExperiment) { e.Spec.Fault.NetworkDelay.Replication = true }

func (w *world) addresses() {
	for i := range 3 {
		pod := w.pod(i)
		pod.Status.PodIPs = []corev1.PodIP{{IP: fmt.Sprintf("10.1.0.%d", i)}}
		w.update(pod)
	}
}

func TestReplicationPeersAreClusterMembers(t *testing.T) {
	w := newWorld(t)
	w.addresses()
	w.experiment(ofReplication, named("pg-1"))
	var asked []string
	w.agents.hook = func(_ string, r *agentpb.ApplyRequest) error {
		asked = append(asked, r.GetFault().GetParams()["peers"])
		return nil
	}
	w.chaos("lag")
	e := w.lag()
	require.Equal(t, v1alpha1.ExperimentActive, e.Status.Phase, "%v", e.Status.Conditions)
	require.Equal(t, "net-delay delay=300ms replication", e.Status.Fault)
	require.Equal(t, []string{"10.1.0.0", "10.1.0.2"}, e.Status.Targets[0].Peers)

	// A member that moves meanwhile changes nothing of a fault in force.
	pod := w.pod(2)
	pod.Status.PodIPs = []corev1.PodIP{{IP: "10.1.0.9"}}
	w.update(pod)
	w.after(renewEvery + time.Second)
	w.chaos("lag")
	require.Greater(t, len(asked), 2)
	for _, peers := range asked {
		require.Equal(t, "10.1.0.0,10.1.0.2", peers)
	}
}

func TestWithoutPeersThereIsNoReplicationToDisturb(t *testing.T) {
	w := newWorld(t)
	w.experiment(ofReplication)
	w.chaos("lag")
	requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, "False", "NoPeers", `cluster "orders"`)
	require.Empty(t, w.agents.calls)
}

func TestTheStreamOfReplicationIsNarrowedWhereItArrives(t *testing.T) {
	for role, refused := range map[v1alpha1.Role]bool{v1alpha1.Primary: true, v1alpha1.Replica: false} {
		w := newWorld(t)
		w.addresses()
		w.experiment(func(e *v1alpha1.ChaosExperiment) {
			e.Spec.Target.Role = role
			e.Spec.Fault = v1alpha1.Fault{NetworkBandwidth: &v1alpha1.NetworkBandwidth{BytesPerSecond: 1 << 20}}
			e.Spec.Fault.NetworkBandwidth.Replication = true
		})
		w.chaos("lag")
		if refused {
			requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, "False", "WrongEnd", "target a replica")
		}
		require.Equal(t, refused, w.lag().Status.Phase != v1alpha1.ExperimentActive, role)
	}
}

func TestNetworkFaultPeerSelection(t *testing.T) {
	for name, tt := range map[string]struct {
		narrow func(*v1alpha1.NetworkTraffic)
		fault  string
		peers  []string
	}{
		"pods by label": {func(n *v1alpha1.NetworkTraffic) {
			n.PeerPods = &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}}
		}, "with pods app=web", []string{"10.2.0.1", "fd00::1"}},
		"a service": {
			func(n *v1alpha1.NetworkTraffic) { n.PeerService = "web" }, "with service web", []string{"10.2.0.1", "10.96.0.7", "fd00::1"},
		},
		"pods of another namespace": {func(n *v1alpha1.NetworkTraffic) {
			n.PeerNamespace = "shop"
			n.PeerPods = &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}}
		}, "with pods app=web of namespace shop", []string{"10.3.0.1"}},
		"a service of another namespace": {func(n *v1alpha1.NetworkTraffic) {
			n.PeerNamespace = "shop"
			n.PeerService = "web"
		}, "with service web of namespace shop", []string{"10.3.0.1", "10.96.0.8"}},
		"no namespace": {func(n *v1alpha1.NetworkTraffic) {
			n.PeerNamespace = "absent"
			n.PeerService = "web"
		}, "", nil},
		"a role": {
			func(n *v1alpha1.NetworkTraffic) { n.PeerRole = v1alpha1.Primary }, "with each primary", []string{"10.1.0.0"},
		},
		"another": {
			func(n *v1alpha1.NetworkTraffic) { n.PeerRole = v1alpha1.Replica }, "with each replica", []string{"10.1.0.2"},
		},
		"an address that is none": {func(n *v1alpha1.NetworkTraffic) { n.Peers = []string{"10.0.0.300"} }, "", nil},
		"no service":              {func(n *v1alpha1.NetworkTraffic) { n.PeerService = "absent" }, "", nil},
		"no pods": {func(n *v1alpha1.NetworkTraffic) {
			n.PeerPods = &metav1.LabelSelector{MatchLabels: map[string]string{"app": "absent"}}
		}, "", nil},
		"any pod": {func(n *v1alpha1.NetworkTraffic) { n.PeerPods = &metav1.LabelSelector{} }, "", nil},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.addresses()
			for namespace, ips := range map[string][]string{"db": {"10.96.0.7", "10.2.0.1", "fd00::1"}, "shop": {"10.96.0.8", "10.3.0.1"}} {
				web := fixture.Pod(0)
				web.Namespace = namespace
				web.Name = "web"
				web.UID = "web"
				web.Labels = map[string]string{"app": "web"}
				for _, ip := range ips[1:] {
					web.Status.PodIPs = append(web.Status.PodIPs, corev1.PodIP{IP: ip})
				}

				require.NoError(t, w.kube.Create(t.Context(), web))
				require.NoError(t, w.kube.Create(t.Context(), &corev1.Service{
					ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "web"},
					Spec:       corev1.ServiceSpec{ClusterIPs: ips[:1], Selector: web.Labels},
				}))
			}

			w.experiment(named("pg-1"), func(e *v1alpha1.ChaosExperiment) { tt.narrow(&e.Spec.Fault.NetworkDelay.NetworkTraffic) })
			w.chaos("lag")
			if tt.peers == nil {
				require.Empty(t, w.agents.inForce(), "never all, where nobody is meant")
				require.NotEqual(t, v1alpha1.ExperimentActive, w.lag().Status.Phase)
				return
			}

			require.Equal(t, "net-delay delay=300ms "+tt.fault, w.lag().Status.Fault)
			require.Equal(t, tt.peers, w.lag().Status.Targets[0].Peers)
		})
	}
}
