package policy

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

// routedDatabase has a primary and a replica behind the Services rw and ro, a headless one, and one for metrics.
type routedDatabase struct {
	inventory.Agents
	policy   *v1alpha1.DatabasePolicy
	pods     []*corev1.Pod
	services map[string]*corev1.Service
	others   []client.Object
	now      time.Time
}

func newRoutedDatabase() *routedDatabase {
	d := &routedDatabase{
		policy: fixture.Policy(), pods: []*corev1.Pod{fixture.Pod(0), fixture.Pod(1)},
		services: map[string]*corev1.Service{}, now: time.Unix(2e9, 0),
	}
	d.pods[0].Status.PodIP = "10.0.0.1"
	d.pods[0].Status.PodIPs = []corev1.PodIP{{IP: "10.0.0.1"}}

	d.addService("rw", 5432, "role", "primary")
	d.addService("ro", 5432, "role", "replica")
	d.addService("metrics", 9187, "app", "pg")
	d.addService("headless", 5432, "app", "pg")
	d.services["headless"].Spec.ClusterIP = corev1.ClusterIPNone
	return d
}

func (d *routedDatabase) addService(name string, port int32, label, value string) {
	d.services[name] = &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: name},
		Spec:       corev1.ServiceSpec{Selector: map[string]string{label: value}, Ports: []corev1.ServicePort{{Port: port}}},
	}
}

func (d *routedDatabase) Status(string) (fleet.Status, error) {
	reply := &agentpb.StatusReply{}
	for _, pod := range d.pods {
		reply.Instances = append(reply.Instances, &agentpb.Instance{Namespace: "db", Pod: pod.Name, Ports: []uint32{5432}})
	}
	return fleet.Status{Reply: reply}, nil
}

// check returns the incidents as a new leader finds them after a while.
func (d *routedDatabase) check(t *testing.T, after time.Duration) (found string) {
	d.now = d.now.Add(after)

	objects := []client.Object{d.policy.DeepCopy()}
	for _, o := range d.others {
		objects = append(objects, o.DeepCopyObject().(client.Object))
	}
	for _, pod := range d.pods {
		objects = append(objects, pod.DeepCopy())
	}
	for _, service := range d.services {
		objects = append(objects, service.DeepCopy())
	}

	c := fixture.Client(objects...)
	inv := inventory.New(c, d, inventory.AgentLocation{})
	members, err := inventory.Members(t.Context(), c, d.policy)
	require.NoError(t, err)
	inv.AddProbeResults(d.policy, members)
	d.policy.Status.ShardStates = inv.ShardStates(t.Context(), d.policy, members, d.now)

	r := NewReconciler(c, inv, nil, nil, func() time.Time { return d.now })
	ns, err := inv.Selection.Namespace(t.Context(), "db")
	require.NoError(t, err)

	incidents, _ := r.routeIncidents(t.Context(), d.policy, ns, members)
	for _, in := range incidents {
		found += in.Severity + ": " + in.Title
	}
	return found
}

func TestLostRoutes(t *testing.T) {
	withGateway := func(d *routedDatabase) {
		policy := fixture.Policy()
		policy.Name = "pooler"
		policy.Spec = v1alpha1.DatabasePolicySpec{
			Engine: "pgbouncer", Database: "pg", Selector: metav1.LabelSelector{MatchLabels: map[string]string{"app": "pooler"}},
		}

		pod := fixture.Pod(7)
		pod.Labels = map[string]string{"app": "pooler"}
		d.others = []client.Object{policy, pod}
	}
	withoutSelector := func(d *routedDatabase) {
		d.services["rw"].Spec.Selector = nil
		d.others = []client.Object{&discoveryv1.EndpointSlice{
			ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "rw-1", Labels: map[string]string{discoveryv1.LabelServiceName: "rw"}},
			Endpoints:  []discoveryv1.Endpoint{{Addresses: []string{"10.0.0.1"}}},
		}}
	}

	for name, c := range map[string]struct {
		setup, change func(*routedDatabase)
		want          string
	}{
		"the selector matches nothing": {
			change: func(d *routedDatabase) { d.addService("rw", 5432, "role", "master") },
			want:   "^critical: Service rw has no ready endpoint",
		},
		"the Service is deleted": {
			change: func(d *routedDatabase) { delete(d.services, "rw") },
			want:   "^critical: Service rw was deleted",
		},
		"the failover manager lists no endpoint": {
			setup:  withoutSelector,
			change: func(d *routedDatabase) { d.others = nil },
			want:   "^critical: Service rw has no ready endpoint",
		},
		"the only pod does not terminate": {
			setup: func(d *routedDatabase) {
				d.pods = d.pods[:1]
				delete(d.services, "headless")
			},
			change: func(d *routedDatabase) {
				d.pods[0].Finalizers = []string{"example.com/wait"}
				d.pods[0].DeletionTimestamp = new(metav1.NewTime(d.now))
			},
			want: "^critical: pg-0 is terminating",
		},
		"the only gateway fails": {
			setup:  withGateway,
			change: func(d *routedDatabase) { d.others[1].(*corev1.Pod).Status.Conditions = nil },
			want:   "^critical: no gateway of database pg is running",
		},
		"the only gateway is deleted": {
			setup:  withGateway,
			change: func(d *routedDatabase) { d.others = d.others[:1] },
			want:   "^critical: database pg has no gateway left",
		},
		"a switchover": {change: func(d *routedDatabase) {
			d.pods[0].Labels["role"] = "replica"
			d.pods[1].Labels["role"] = "primary"
		}},
		"the replica is removed":  {change: func(d *routedDatabase) { d.pods = d.pods[:1] }},
		"the database is removed": {change: func(d *routedDatabase) { d.pods = nil }},
		"metrics are lost":        {change: func(d *routedDatabase) { d.addService("metrics", 9187, "app", "none") }},
		"the Service is renamed": {change: func(d *routedDatabase) {
			delete(d.services, "rw")
			d.addService("writes", 5432, "role", "primary")
		}},
		"the Service moves to another database": {change: func(d *routedDatabase) {
			green := fixture.Pod(7)
			green.Labels = map[string]string{"app": "green"}
			d.others = []client.Object{green}
			d.addService("rw", 5432, "app", "green")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			d := newRoutedDatabase()
			if c.setup != nil {
				c.setup(d)
			}
			require.Empty(t, d.check(t, 0))

			c.change(d)
			require.Empty(t, d.check(t, time.Second), "a brief loss is no incident")

			for _, after := range []time.Duration{routeGrace, 72 * time.Hour} {
				found := d.check(t, after)
				require.Regexp(t, c.want, found)
				require.Equal(t, c.want == "", found == "", found)
			}
		})
	}
}
