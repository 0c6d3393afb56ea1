package canary

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

func TestInvalidSettingsFailBeforeAnyConnection(t *testing.T) {
	for message, change := range map[string]func(*drill){
		`does not support the engine "tikv"`: func(d *drill) { d.policy.Spec.Engine = "tikv" },
		"does not allow experiments":         func(d *drill) { d.policy.Spec.Chaos.Allow = false },
		"sentinelMaster does not apply":      func(d *drill) { d.experiment.Spec.Canary.SentinelMaster = "m" },
		`Secret "login" does not exist`:      func(d *drill) { d.secret.Name = "other" },
		`has no key "password"`:              func(d *drill) { delete(d.secret.Data, "password") },
		"no certificate in the key ca.crt":   func(d *drill) { d.experiment.Spec.Canary.TLS = v1alpha1.ProbeTLSVerifyCA },
		"add the server's CA": func(d *drill) {
			d.policy.Spec.Probe = &v1alpha1.ActiveProbe{TLS: v1alpha1.ProbeTLSVerifyCA}
		},
		"check that the database has a primary": func(d *drill) { d.service.Spec.Selector = nil },
		"endpoint 127.0.0.99 is not a pod":      func(d *drill) { d.setEndpoints(d.service, "127.0.0.99", 1) },
		"endpoint 127.0.0.12 is not a pod": func(d *drill) {
			d.pods[1].Labels["app"] = "web"
			d.setEndpoints(d.service, podIP(1), 1)
		},
		"not of type ExternalName":      func(d *drill) { d.service.Spec.Type = corev1.ServiceTypeExternalName },
		"selects no pod":                func(d *drill) { d.service.Spec.Selector["app"] = "other" },
		"set spec.canary.port":          func(d *drill) { d.experiment.Spec.Canary.Port = 2 },
		"several database clusters":     func(d *drill) { d.pods[1].Labels["cluster"] = "other" },
		"does not lead to the targeted": func(d *drill) { d.experiment.Spec.Target.Cluster = "other" },
		"faults of at most 6h":          func(d *drill) { d.experiment.Spec.Duration.Duration = 7 * time.Hour },
		`does not list the Service "rw"`: func(d *drill) {
			d.secret.Annotations = map[string]string{servicesAnnotation: "rw2, pooler"}
		},
		`selects pods that policy "pg" does not match`: func(d *drill) {
			d.pods[1].Labels["app"] = "web"
			d.service.Spec.Selector["app"] = "web"
		},
	} {
		t.Run(message, func(t *testing.T) {
			t.Parallel()
			d := newDrill(t, "postgresql", 2, 1, 1)
			change(d)
			require.Contains(t, d.failure(), message)
		})
	}
}

func TestAnExperimentBeyondTheLimitFails(t *testing.T) {
	d := newDrill(t, "postgresql", 1, 1, 1)
	d.create()
	for range maxExperiments {
		d.canary.slots <- struct{}{}
	}
	d.run()
	require.Contains(t, d.await(v1alpha1.CanaryFailed).Message, "already measuring 8 experiments")
}

func TestOnlyInstancesGetTheLoginUnlessTheSecretListsTheService(t *testing.T) {
	d := newDrill(t, "redis", 1, 1, 1)
	r := &route{
		members: func() []inventory.Member { return []inventory.Member{{Pod: d.pods[0]}} },
		lookup:  func(context.Context, string) ([]string, error) { return []string{podIP(1), podIP(0)}, nil },
	}
	address, err := r.resolve(t.Context(), "name:1", true)
	require.NoError(t, err)
	require.Equal(t, podIP(0)+":1", address)
	_, err = r.resolve(t.Context(), podIP(1)+":1", true)
	require.ErrorContains(t, err, "is not a pod of the database cluster")
	r.listed = true
	_, err = r.resolve(t.Context(), podIP(1)+":1", true)
	require.NoError(t, err)
}

func TestServicesWithoutASelector(t *testing.T) {
	for name, change := range map[string]func(*drill){
		"Zalando": func(d *drill) { d.setEndpoints(d.service, podIP(0), 6432) },
		"Crunchy": func(d *drill) {
			leader := d.service.DeepCopy()
			leader.Name = "ha"
			d.service.Spec.ClusterIP = corev1.ClusterIPNone
			d.service.Spec.Ports[0].Port = 1
			d.others = append(d.others, leader)
			d.setEndpoints(d.service, leader.Spec.ClusterIP, 5432)
			d.setEndpoints(leader, podIP(0), 6432)
		},
		"EndpointSlice": func(d *drill) {
			d.service.Spec.Selector = nil
			d.others = append(d.others, &discoveryv1.EndpointSlice{
				ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "rw-1", Labels: map[string]string{discoveryv1.LabelServiceName: "rw"}},
				Endpoints:  []discoveryv1.Endpoint{{Addresses: []string{podIP(0)}}},
				Ports:      []discoveryv1.EndpointPort{{Name: new("patroni"), Port: new(int32(8008))}, {Port: new(int32(6432))}},
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDrill(t, "postgresql", 2, 1, 5432)
			change(d)
			d.create()
			r, err := d.canary.resolve(t.Context(), d.experiment)
			require.NoError(t, err)
			require.Equal(t, "127.0.0.1:5432", r.service)
			require.Len(t, r.members(), 2)
			require.Equal(t, podIP(1)+":6432", r.directAddress(d.pods[1]))
		})
	}
}
