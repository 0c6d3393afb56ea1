package wiring

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// Source converts events to keys. It only reads the cache. An unnecessary key is harmless, because its
// reconciliation finds nothing to do.
type Source struct {
	r   *Reconcilers
	add interface{ Add(Key) }
	// Leading is true while workers process the queues. Events are dropped otherwise, because a new
	// leader enqueues all objects.
	Leading atomic.Bool
}

// NewSource returns a Source that adds keys to a queue once Leading is set.
func NewSource(r *Reconcilers, add interface{ Add(Key) }) *Source { return &Source{r: r, add: add} }

// watched returns an object of each type that is watched.
func watched() []client.Object {
	return []client.Object{
		&corev1.Pod{}, &corev1.Service{}, &v1alpha1.DatabasePolicy{}, &v1alpha1.ChaosExperiment{}, &v1alpha1.InstanceResize{},
		&v1alpha1.ChaosSchedule{}, &v1alpha1.ChaosWorkflow{}, &v1alpha1.MooringConfig{}, &v1alpha1.NodePool{}, kube.NodeMetadata(),
	}
}

// Register subscribes to the events of a cache.
func (s *Source) Register(ctx context.Context, c cache.Cache) error {
	var handlers []toolscache.ResourceEventHandlerRegistration
	for _, o := range watched() {
		informer, err := c.GetInformer(ctx, o)
		if err != nil {
			return err
		}
		handler, err := informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{
			AddFunc:    func(o any) { s.Event(nil, o) },
			UpdateFunc: func(old, new any) { s.Event(old, new) },
			DeleteFunc: func(o any) {
				if gone, ok := o.(toolscache.DeletedFinalStateUnknown); ok {
					o = gone.Obj
				}
				s.Event(o, nil)
			},
		})
		if err != nil {
			return err
		}

		handlers = append(handlers, handler)
	}

	behind := func(handler toolscache.ResourceEventHandlerRegistration) bool { return !handler.HasSynced() }
	s.r.Inventory.Selection.CompleteWhen(func() bool { return !slices.ContainsFunc(handlers, behind) })
	return nil
}

// Event handles an object that was created (old is nil), updated or deleted (new is nil).
func (s *Source) Event(old, new any) {
	s.r.Inventory.Selection.Observe(old, new) // first, so that the reconciliation of a key sees its cause

	leading := s.Leading.Load()
	if h := &s.r.Handover; leading || h.Started.Load() && !h.Replaced.Load() {
		s.r.Observe(old, new)
	}
	if pod, ok := old.(*corev1.Pod); ok && new == nil {
		s.r.Inventory.PodDeleted(pod, time.Now())
	}
	if !leading {
		return
	}

	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()

	o := new
	if o == nil {
		o = old
	}
	switch o := o.(type) {
	case *corev1.Pod:
		was, _ := old.(*corev1.Pod)
		s.pod(ctx, was, o, new == nil)
	case *corev1.Service:
		was, _ := old.(*corev1.Service)
		s.service(ctx, was, o, new == nil)
	case *v1alpha1.DatabasePolicy:
		was, _ := old.(*v1alpha1.DatabasePolicy)
		s.policy(ctx, was, o, new == nil)
	case *v1alpha1.ChaosExperiment:
		s.add.Add(keyOf(KindChaos, o))
		s.owner(o)
		if new == nil {
			s.r.Experiments.Forget(o)
		}
		if was, ok := old.(*v1alpha1.ChaosExperiment); ok &&
			(new == nil || len(o.Status.Targets) == 0 || lifecycle.Finished(o.Status.Phase) && !lifecycle.Finished(was.Status.Phase)) {
			for i := range was.Status.Targets { // a force-deleted experiment can leave orphaned faults
				s.add.Add(Key{Kind: KindNode, Name: was.Status.Targets[i].Node})
			}
		}
	case *v1alpha1.ChaosSchedule:
		s.add.Add(keyOf(KindSchedule, o))
	case *v1alpha1.ChaosWorkflow:
		s.add.Add(keyOf(KindWorkflow, o))
		s.owner(o)
	case *v1alpha1.InstanceResize:
		s.add.Add(keyOf(KindResize, o))
		if lifecycle.ResizeApplied(o) { // a manual resize also sets the desired size
			s.add.Add(Key{KindAutoscale, o.Namespace, o.Spec.Target.Policy})
		}
		s.owner(o)
	case *v1alpha1.MooringConfig:
		s.add.Add(keyOf(KindConfig, o))
		if was, ok := old.(*v1alpha1.MooringConfig); !ok || new == nil || was.Generation != o.Generation {
			s.schedules(ctx, metav1.NamespaceAll, func(*v1alpha1.ChaosSchedule) bool { return true })
		}
		if was, ok := old.(*v1alpha1.MooringConfig); !ok || new == nil || was.Spec.Chaos.Halt != o.Spec.Chaos.Halt {
			s.throttlingNodes()
		}
	case *v1alpha1.NodePool:
		if was, ok := old.(*v1alpha1.NodePool); !ok || new == nil || was.Generation != o.Generation {
			s.pools(o.Name)
			s.allNodes()
		}
	case *metav1.PartialObjectMetadata:
		if was, ok := old.(*metav1.PartialObjectMetadata); !ok || new == nil || !maps.Equal(was.Labels, o.Labels) {
			s.pools()
			s.add.Add(Key{Kind: KindNode, Name: o.Name})
		}
	}
}

// owner enqueues the schedule, workflow or policy that owns an object.
func (s *Source) owner(o client.Object) {
	by := metav1.GetControllerOf(o)
	if by == nil {
		return
	}

	switch by.Kind {
	case "ChaosSchedule":
		s.add.Add(Key{KindSchedule, o.GetNamespace(), by.Name})
	case "ChaosWorkflow":
		s.add.Add(Key{KindWorkflow, o.GetNamespace(), by.Name})
	case "DatabasePolicy":
		s.add.Add(Key{KindAutoscale, o.GetNamespace(), by.Name})
	}
}

// pools enqueues all node pools. It also enqueues the named ones, which may have been deleted.
func (s *Source) pools(names ...string) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	var all v1alpha1.NodePoolList
	if s.r.Kube.List(ctx, &all) != nil {
		return // the cache has not started; its initial events will follow
	}

	for i := range all.Items {
		names = append(names, all.Items[i].Name)
	}

	for _, n := range names {
		s.add.Add(Key{Kind: KindPool, Name: n})
	}
}

// throttlingNodes enqueues the nodes if any pool throttles neighbors, because the kill switch changes their policy.
func (s *Source) throttlingNodes() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	var all v1alpha1.NodePoolList
	throttles := func(p v1alpha1.NodePool) bool { return inventory.PoolIsolation(&p).GetThrottle() }
	if s.r.Kube.List(ctx, &all, kube.NoCopy) == nil && slices.ContainsFunc(all.Items, throttles) {
		s.allNodes()
	}
}

// allNodes enqueues every node that has an agent.
func (s *Source) allNodes() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	nodes, _ := s.r.Inventory.AgentNodes(ctx, nil) // it fails only before the cache has started
	for _, node := range nodes {
		s.add.Add(Key{Kind: KindNode, Name: node})
	}
}

// schedules enqueues the wanted schedules of a namespace, so that their runs are checked again.
func (s *Source) schedules(ctx context.Context, namespace string, wanted func(*v1alpha1.ChaosSchedule) bool) {
	var all v1alpha1.ChaosScheduleList
	_ = s.r.Kube.List(ctx, &all, client.InNamespace(namespace), kube.NoCopy) // it fails only before the cache has started

	for i := range all.Items {
		if wanted(&all.Items[i]) {
			s.add.Add(keyOf(KindSchedule, &all.Items[i]))
		}
	}
}

// Agent handles a change in the status or the connection of a node's agent.
func (s *Source) Agent(node string) {
	if !s.Leading.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	s.add.Add(Key{Kind: KindNode, Name: node})
	s.experiments(ctx, node)
	s.policiesOn(ctx, node)
}

// Verdict handles a change in the state of a policy's member. Experiments and resizes poll that state.
func (s *Source) Verdict(policy types.NamespacedName) {
	if s.Leading.Load() {
		s.add.Add(Key{KindPolicy, policy.Namespace, policy.Name})
	}
}

// Faults handles a status in which only faults have changed. It enqueues no policies: the kill switch
// can cause thousands of such changes, and each would rebuild a policy's whole status.
func (s *Source) Faults(node string) {
	if !s.Leading.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	s.add.Add(Key{Kind: KindNode, Name: node})
	s.experiments(ctx, node)
}

// experiments enqueues the experiments that have a fault on a node or were just created. Those that have
// waited longer poll instead. It also enqueues the kill switch if that is on and the node has an active
// fault.
func (s *Source) experiments(ctx context.Context, node string) {
	if c, err := kube.ChaosConfig(ctx, s.r.Kube); err == nil && c.Halt {
		now, err := s.r.Inventory.StatusOf(node)
		if err == nil && slices.ContainsFunc(now.GetFaults(), func(f *agentpb.Fault) bool { return f.GetPhase() == "active" }) {
			s.add.Add(Key{Kind: KindConfig, Name: v1alpha1.ConfigName})
		}
	}

	all, _ := lifecycle.UnfinishedExperiments(ctx, s.r.Kube, metav1.NamespaceAll) // it fails only before the cache has started
	for i := range all {
		e := &all[i]
		here := slices.ContainsFunc(e.Status.Targets, func(t v1alpha1.ChaosTargetStatus) bool { return t.Node == node })
		if here || !lifecycle.Admitted(e) && s.r.Term.Waited(e.CreationTimestamp.Time) <= lifecycle.StartGrace {
			s.add.Add(keyOf(KindChaos, e))
		}
	}
}

// resizes enqueues the unfinished resizes that target a pod, or wait to start under one of its policies.
func (s *Source) resizes(ctx context.Context, pod *corev1.Pod, policies []v1alpha1.DatabasePolicy) {
	all, _ := lifecycle.UnfinishedResizes(ctx, s.r.Kube, pod.Namespace) // it fails only before the cache has started
	isPod := func(t v1alpha1.ResizeTargetStatus) bool { return t.Pod == pod.Name }

	for i := range all {
		z := &all[i]
		waits := len(z.Status.Targets) == 0 && hasPolicy(policies, z.Spec.Target.Policy)
		if waits || slices.ContainsFunc(z.Status.Targets, isPod) {
			s.add.Add(keyOf(KindResize, z))
		}
	}
}

// recreated enqueues the finished resizes whose target a pod has replaced.
func (s *Source) recreated(ctx context.Context, pod *corev1.Pod) {
	all, _ := lifecycle.ResizesOfPod(ctx, s.r.Kube, pod.Namespace, pod.Name) // it fails only before the cache has started
	replaced := func(t v1alpha1.ResizeTargetStatus) bool { return t.Pod == pod.Name && t.UID != string(pod.UID) }

	for i := range all {
		z := &all[i]
		if lifecycle.ResizeFinished(z.Status.Phase) && slices.ContainsFunc(z.Status.Targets, replaced) {
			s.add.Add(keyOf(KindResize, z))
		}
	}
}

// EnqueueUrgent enqueues the agents, the kill switch and the unfinished experiments at the start of a leadership term.
func (s *Source) EnqueueUrgent(ctx context.Context) error {
	s.add.Add(Key{Kind: KindAgents})
	s.add.Add(Key{Kind: KindConfig, Name: v1alpha1.ConfigName})

	all, err := lifecycle.UnfinishedExperiments(ctx, s.r.Kube, metav1.NamespaceAll)
	for i := range all {
		s.add.Add(keyOf(KindChaos, &all[i]))
	}
	return err
}

// EnqueueAll enqueues the rest after EnqueueUrgent.
func (s *Source) EnqueueAll(ctx context.Context) error {
	s.pools()
	for _, optional := range []Kind{KindUsers, KindTopology, KindWebhook, KindAdmission, KindExtender} {
		if s.r.byKind[optional] != nil {
			s.add.Add(Key{Kind: optional})
		}
	}

	add := func(k Kind, list client.ObjectList) error {
		return errors.Join(s.r.Kube.List(ctx, list, kube.NoCopy), meta.EachListItem(list, func(o runtime.Object) error {
			s.add.Add(keyOf(k, o.(client.Object)))
			return nil
		}))
	}
	return errors.Join(
		add(KindWorkflow, &v1alpha1.ChaosWorkflowList{}), add(KindSchedule, &v1alpha1.ChaosScheduleList{}),
		add(KindPolicy, &v1alpha1.DatabasePolicyList{}), add(KindChaos, &v1alpha1.ChaosExperimentList{}),
		add(KindResize, &v1alpha1.InstanceResizeList{}), add(KindAutoscale, &v1alpha1.DatabasePolicyList{}),
	)
}
