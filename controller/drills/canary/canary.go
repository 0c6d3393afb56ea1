package canary

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/system/sleep"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// maxExperiments is how many experiments one canary measures concurrently.
const maxExperiments = 8

// timing has the durations that tests shorten.
type timing struct {
	// baseline and steady are how long writes must succeed before and after the fault.
	baseline, steady time.Duration
	// setup is the timeout of each step before the fault. finish is the timeout of each step after
	// recovery.
	setup, finish time.Duration
}

type canary struct {
	client      client.WithWatch
	pod         string
	log         *slog.Logger
	timing      timing
	lookup      func(ctx context.Context, host string) ([]string, error)
	experiments cache.Store
	slots       chan struct{}
}

// Run measures the experiments of all namespaces until ctx ends. pod is the name of the canary's own
// pod, which Run writes to each experiment's status.
func Run(ctx context.Context, config *rest.Config, pod string, log *slog.Logger) error {
	scheme := runtime.NewScheme()
	builder := runtime.NewSchemeBuilder(corev1.AddToScheme, discoveryv1.AddToScheme, v1alpha1.AddToScheme)
	if err := builder.AddToScheme(scheme); err != nil {
		return err
	}

	// With a fixed mapping, the canary can start before the CRDs exist.
	mapper := meta.NewDefaultRESTMapper(nil)
	for _, kind := range []string{"Pod", "Secret", "Service"} {
		mapper.Add(corev1.SchemeGroupVersion.WithKind(kind), meta.RESTScopeNamespace)
	}

	endpoints := corev1.SchemeGroupVersion.WithResource("endpoints")
	mapper.AddSpecific(corev1.SchemeGroupVersion.WithKind("Endpoints"), endpoints, endpoints, meta.RESTScopeNamespace)
	mapper.Add(discoveryv1.SchemeGroupVersion.WithKind("EndpointSlice"), meta.RESTScopeNamespace)
	for _, kind := range []string{"ChaosExperiment", "DatabasePolicy"} {
		mapper.Add(v1alpha1.GroupVersion().WithKind(kind), meta.RESTScopeNamespace)
	}

	c, err := client.NewWithWatch(config, client.Options{Scheme: scheme, Mapper: mapper})
	if err != nil {
		return err
	}

	newCanary(c, pod, log).run(ctx)
	return nil
}

func newCanary(c client.WithWatch, pod string, log *slog.Logger) *canary {
	return &canary{
		client: c, pod: pod, log: log, lookup: net.DefaultResolver.LookupHost, slots: make(chan struct{}, maxExperiments),
		timing: timing{baseline: 5 * time.Second, steady: 10 * time.Second, setup: 30 * time.Second, finish: time.Minute},
	}
}

func (c *canary) run(ctx context.Context) {
	changed := make(chan struct{}, 1)
	wake := func(any) {
		select {
		case changed <- struct{}{}:
		default:
		}
	}
	// The list is unstructured, so that one experiment that cannot be decoded does not hide the others.
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(v1alpha1.GroupVersion().WithKind("ChaosExperimentList"))
	store, informer := cache.NewInformerWithOptions(cache.InformerOptions{
		ListerWatcher: listWatch(c.client, list, client.ListOptions{}), Transform: decodeExperiment,
		Handler: cache.ResourceEventHandlerFuncs{AddFunc: wake, UpdateFunc: func(_, o any) { wake(o) }},
	})
	c.experiments = store
	var workers sync.WaitGroup
	defer workers.Wait()
	workers.Go(func() { informer.RunWithContext(ctx) })
	var active sync.Map
	for {
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}

		for _, o := range store.List() {
			e := o.(*v1alpha1.ChaosExperiment)
			if !wantsCanary(e) && !isWriting(e) {
				continue
			}
			if _, running := active.LoadOrStore(e.UID, true); !running {
				workers.Go(func() {
					c.handle(ctx, e)
					sleep.For(ctx, time.Second) // the cache can be behind the status that was just written
					active.Delete(e.UID)
					wake(nil)
				})
			}
		}
	}
}

// decodeExperiment converts an unstructured experiment for the cache. If the canary has no work to do
// for the experiment, only the identifying metadata is kept.
func decodeExperiment(o any) (any, error) {
	u, ok := o.(*unstructured.Unstructured)
	if !ok {
		return o, nil
	}

	identity := metav1.ObjectMeta{
		Namespace: u.GetNamespace(), Name: u.GetName(), UID: u.GetUID(), ResourceVersion: u.GetResourceVersion(),
	}
	e := &v1alpha1.ChaosExperiment{}
	err := runtime.DefaultUnstructuredConverter.FromUnstructured(u.Object, e)
	if err != nil || e.Spec.Canary == nil || e.Status.Canary != nil && !isWriting(e) {
		return &v1alpha1.ChaosExperiment{ObjectMeta: identity}, nil
	}

	e.ManagedFields = nil
	return e, nil
}

// latest returns the cached state of an experiment, or nil if it was deleted or has a final canary status.
func (c *canary) latest(name types.NamespacedName, uid types.UID) *v1alpha1.ChaosExperiment {
	o, _, _ := c.experiments.GetByKey(name.String())
	if e, ok := o.(*v1alpha1.ChaosExperiment); ok && e.UID == uid && e.Spec.Canary != nil {
		return e
	}
	return nil
}

// wantsCanary reports whether an experiment is waiting for the canary to start. It checks for the
// CanaryReady condition, because queued experiments also have the phase Pending.
func wantsCanary(e *v1alpha1.ChaosExperiment) bool {
	return e.Spec.Canary != nil && e.Status.Canary == nil && e.Status.Phase == v1alpha1.ExperimentPending &&
		meta.FindStatusCondition(e.Status.Conditions, v1alpha1.CanaryReady) != nil &&
		!e.Spec.Suspend && !e.Spec.DryRun && !e.Spec.Abort && e.DeletionTimestamp == nil
}

func isWriting(e *v1alpha1.ChaosExperiment) bool {
	return e.Spec.Canary != nil && e.Status.Canary != nil && e.Status.Canary.Phase == v1alpha1.CanaryWriting
}
