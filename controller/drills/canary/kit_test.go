package canary

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/watch"
	conflicts "k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const patience = 3 * time.Minute

// A drill is an experiment on a fake API server. The test plays the controller.
type drill struct {
	t          *testing.T
	policy     *v1alpha1.DatabasePolicy
	experiment *v1alpha1.ChaosExperiment
	secret     *corev1.Secret
	service    *corev1.Service
	pods       []*corev1.Pod
	others     []client.Object

	api    client.WithWatch
	canary *canary
	// away makes the canary's status updates fail, and rejected counts them.
	away     atomic.Bool
	rejected atomic.Int32
}

func podIP(i int) string { return fmt.Sprintf("127.0.0.%d", 11+i) }

// newDrill describes instances that listen on podIP(i) and port, behind a Service on 127.0.0.1 and servicePort.
func newDrill(t *testing.T, engine v1alpha1.Engine, instances, port, servicePort int) *drill {
	d := &drill{t: t, policy: fixture.Policy(), experiment: fixture.Experiment(time.Now())}
	d.policy.Spec.Engine = engine
	d.experiment.Spec.Fault = v1alpha1.Fault{ProcessKill: &v1alpha1.ProcessKill{}}
	d.experiment.Spec.Target.Role = v1alpha1.Primary
	// Most tests count writes to let time pass, so they have no burst.
	d.experiment.Spec.Canary = &v1alpha1.Canary{Service: "rw", SecretRef: v1alpha1.SecretReference{Name: "login"}, MaxWriteRate: 10}
	d.experiment.Status.Phase = v1alpha1.ExperimentPending
	d.experiment.Status.Conditions = []metav1.Condition{{Type: v1alpha1.CanaryReady, Status: metav1.ConditionFalse}}
	d.secret = &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "login"},
		Data:       map[string][]byte{"username": []byte("mooring_canary"), "password": []byte("own secret")},
	}
	d.service = &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "rw"}, Spec: corev1.ServiceSpec{
		ClusterIP: "127.0.0.1", Selector: map[string]string{"app": "pg"},
		Ports: []corev1.ServicePort{{Port: int32(servicePort), TargetPort: intstr.FromInt(port)}},
	}}
	for i := range instances {
		pod := fixture.Pod(i)
		pod.Status.PodIP = podIP(i)
		pod.Status.PodIPs = []corev1.PodIP{{IP: podIP(i)}}
		d.pods = append(d.pods, pod)
	}
	return d
}

// create stores the objects and makes a canary that is not running yet.
func (d *drill) create() {
	objects := append([]client.Object{d.policy, d.experiment, d.secret, d.service}, d.others...)
	for _, pod := range d.pods {
		objects = append(objects, pod)
	}

	d.api = fixture.Client(objects...).Client.(client.WithWatch)
	// The fake cannot watch from a resource version, so an informer's watch has to start before its list.
	watches := map[string]chan watch.Interface{
		"*v1.PodList": make(chan watch.Interface, 1), "*unstructured.UnstructuredList": make(chan watch.Interface, 1),
	}
	c := interceptor.NewClient(d.api, interceptor.Funcs{
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, o ...client.ListOption) error {
			if _, informer := o[0].(*client.ListOptions); informer {
				w, err := c.Watch(ctx, list, o...)
				if err != nil {
					return err
				}
				select {
				case watches[fmt.Sprintf("%T", list)] <- w:
				case stale := <-watches[fmt.Sprintf("%T", list)]:
					stale.Stop()
					watches[fmt.Sprintf("%T", list)] <- w
				}
			}
			return c.List(ctx, list, o...)
		},
		Watch: func(ctx context.Context, _ client.WithWatch, list client.ObjectList, _ ...client.ListOption) (watch.Interface, error) {
			select {
			case w := <-watches[fmt.Sprintf("%T", list)]:
				return likeList(w, list), nil
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		},
		SubResourcePatch: func(ctx context.Context, c client.Client, _ string, o client.Object, p client.Patch,
			_ ...client.SubResourcePatchOption) error {
			if d.away.Load() {
				d.rejected.Add(1)
				return fmt.Errorf("connection refused")
			}
			return c.Status().Patch(ctx, o, p)
		},
	})
	d.canary = newCanary(c, "canary-0", slog.New(slog.DiscardHandler))
	d.canary.timing = timing{baseline: time.Second, steady: time.Second, setup: patience, finish: patience}
}

// failure runs the canary, and returns why it lets no fault start.
func (d *drill) failure() string {
	d.t.Helper()
	d.create()
	d.run()
	var status *v1alpha1.CanaryStatus
	until(d.t, func() bool {
		status = d.live().Status.Canary
		return status != nil
	})
	require.Equal(d.t, v1alpha1.CanaryFailed, status.Phase)
	return status.Message
}

// setEndpoints gives a Service an Endpoints object with one address instead of its selector, as Patroni does.
func (d *drill) setEndpoints(service *corev1.Service, ip string, port int) {
	service.Spec.Selector = nil
	d.others = append(d.others, &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": "Endpoints", "metadata": map[string]any{"namespace": "db", "name": service.Name},
		"subsets": []any{map[string]any{
			"addresses": []any{map[string]any{"ip": ip}}, "ports": []any{map[string]any{"port": int64(port)}},
		}},
	}})
}

func (d *drill) run() { d.t.Cleanup(background(context.Background(), d.canary.run)) }

// begin runs the canary until it writes, and then reports the start of the fault.
func (d *drill) begin() {
	d.t.Helper()
	if d.canary == nil {
		d.create()
	}
	d.run()
	d.await(v1alpha1.CanaryWriting)
	d.startFault()
}

func (d *drill) startFault() {
	d.setStatus(func(s *v1alpha1.ChaosExperimentStatus) {
		s.Phase = v1alpha1.ExperimentActive
		s.StartedAt = new(metav1.NowMicro())
		s.Targets = []v1alpha1.ChaosTargetStatus{{Pod: "pg-0", Cluster: "orders", FaultUID: "fault", StartedAt: s.StartedAt}}
	})
}

func (d *drill) endFault() {
	d.setStatus(func(s *v1alpha1.ChaosExperimentStatus) {
		s.Phase = v1alpha1.ExperimentRecovered
		s.EndedAt = new(metav1.NowMicro())
	})
}

func (d *drill) live() *v1alpha1.ChaosExperiment {
	e := &v1alpha1.ChaosExperiment{}
	require.NoError(d.t, d.api.Get(d.t.Context(), client.ObjectKeyFromObject(d.experiment), e))
	return e
}

func (d *drill) setStatus(change func(*v1alpha1.ChaosExperimentStatus)) {
	require.NoError(d.t, conflicts.RetryOnConflict(conflicts.DefaultRetry, func() error {
		e := d.live()
		change(&e.Status)
		return d.api.Status().Update(d.t.Context(), e)
	}))
}

// await returns the canary's status in a phase. It fails the test for any other final phase.
func (d *drill) await(phase v1alpha1.CanaryPhase) (status *v1alpha1.CanaryStatus) {
	d.t.Helper()
	until(d.t, func() bool {
		status = d.live().Status.Canary
		return status != nil && (status.Phase == phase || status.Phase != v1alpha1.CanaryWriting)
	})
	require.Equal(d.t, phase, status.Phase, status.Message)
	return status
}

func until(t *testing.T, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(patience); !condition(); time.Sleep(50 * time.Millisecond) {
		require.True(t, time.Now().Before(deadline), "timed out")
	}
}

// likeList converts the typed events of the fake for an unstructured list, as a real client does.
func likeList(w watch.Interface, list client.ObjectList) watch.Interface {
	if _, ok := list.(*unstructured.UnstructuredList); !ok {
		return w
	}
	return watch.Filter(w, func(e watch.Event) (watch.Event, bool) {
		content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(e.Object)
		u := &unstructured.Unstructured{Object: content}
		u.SetGroupVersionKind(v1alpha1.GroupVersion().WithKind("ChaosExperiment"))
		e.Object = u
		return e, err == nil
	})
}

// steps returns the pod of each step in a timeline.
func steps(timeline []v1alpha1.FailoverEvent) (all []string) {
	for _, e := range timeline {
		all = append(all, strings.TrimSpace(string(e.Step)+" "+e.Pod))
	}
	return all
}

func TestCanaryWaitsUntilTheExperimentLeavesTheQueue(t *testing.T) {
	e := newDrill(t, "postgresql", 1, 1, 1).experiment
	require.True(t, wantsCanary(e))
	e.Status.Conditions = nil
	require.False(t, wantsCanary(e))
}
