package wiring

import (
	"context"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/selection"
	"github.com/mooring-dev/mooring/controller/resources/autoscale"
)

// These handlers find the policies that an event concerns.

// namespace returns an empty one before the cache has started, whose initial events will follow.
func (s *Source) namespace(ctx context.Context, name string) *selection.Namespace {
	ns, err := s.r.Inventory.Selection.Namespace(ctx, name)
	if err != nil {
		return &selection.Namespace{}
	}
	return ns
}

// matching returns the policies that match one of the pods.
func matching(ns *selection.Namespace, pods ...*corev1.Pod) []v1alpha1.DatabasePolicy {
	return slices.DeleteFunc(ns.Policies(pods...), func(p v1alpha1.DatabasePolicy) bool {
		return !slices.ContainsFunc(pods, func(pod *corev1.Pod) bool { return inventory.Matches(&p, pod) })
	})
}

func (s *Source) policies(all []v1alpha1.DatabasePolicy) {
	for i := range all {
		s.add.Add(keyOf(KindPolicy, &all[i]))
	}
}

func (s *Source) nodesOf(pods ...*corev1.Pod) {
	for _, pod := range pods {
		if pod.Spec.NodeName != "" {
			s.add.Add(Key{Kind: KindNode, Name: pod.Spec.NodeName})
		}
	}
}

// pod handles an event of any pod, including the agents' pods.
func (s *Source) pod(ctx context.Context, was, is *corev1.Pod, gone bool) {
	if s.r.Place.Matches(is) {
		s.add.Add(Key{Kind: KindAgents})
	}

	if gone && kube.PodTerminated(is) { // no policy matches it any more, but it counted as a lost member
		is = is.DeepCopy()
		is.Status.Phase = corev1.PodUnknown
	}

	versions := []*corev1.Pod{is}
	if was != nil {
		versions = append(versions, was)
	}

	ns := s.namespace(ctx, is.Namespace)
	matched := matching(ns, versions...)
	for i := range matched {
		p := &matched[i]
		if autoscale.Configured(p) && !gone {
			s.add.Add(keyOf(KindAutoscale, p))
		}

		s.add.Add(keyOf(KindPolicy, p))
		s.behindPolicy(ns, p)
	}

	s.behindPods(ns, versions...)
	if gone { // the pod may be where a route led instead
		s.policies(ns.PoliciesWithLostRoute())
	}

	// The agent hides the texts of any pod until it has heard of it.
	arrived := was == nil || was.Spec.NodeName == "" || was.UID != is.UID || !maps.Equal(was.Labels, is.Labels)
	if len(matched) > 0 || arrived {
		s.nodesOf(is)
	}

	if len(matched) > 0 {
		s.resizes(ctx, is, matched)
		s.recreated(ctx, is)
	}
}

// behindPolicy enqueues the policies of the database that a policy for gateways names.
func (s *Source) behindPolicy(ns *selection.Namespace, p *v1alpha1.DatabasePolicy) {
	if state.Engine(p.Spec.Engine).Gateway() && p.Spec.Database != "" {
		s.policies(ns.PoliciesOfDatabase(p.Spec.Database))
	}
}

// behindPods enqueues the policies to which an operator's labels link a gateway among the pods.
func (s *Source) behindPods(ns *selection.Namespace, pods ...*corev1.Pod) {
	for _, pod := range pods {
		shared := selection.SharedLabels(pod)
		if len(shared) > 0 {
			s.policies(matching(ns, ns.Pods(shared)...))
		}
	}
}

// service enqueues the policies to whose pods a Service leads or has led.
func (s *Source) service(ctx context.Context, was, is *corev1.Service, gone bool) {
	if was != nil && !gone && equality.Semantic.DeepEqual(was.Spec, is.Spec) {
		return
	}

	ns := s.namespace(ctx, is.Namespace)
	if !ns.HasPolicies() {
		return
	}

	concerned := ns.PoliciesWithRoute(is.Name)
	switch {
	case len(is.Spec.Selector) > 0:
		concerned = append(concerned, matching(ns, ns.Pods(is.Spec.Selector)...)...)
	case !gone && ns.ServicesWithoutSelector() == 1:
		// Only its endpoints show where it leads. From the first such Service on, all policies poll them.
		concerned = ns.AllPolicies()
	}
	s.policies(concerned)
}

// policy handles an event of a policy. It concerns the policies that share a pod or a database with it, the nodes of its
// pods, and those of gateways, which hide what it hides.
func (s *Source) policy(ctx context.Context, was, is *v1alpha1.DatabasePolicy, gone bool) {
	if was != nil && !gone && was.Generation == is.Generation && was.UID == is.UID {
		return
	}

	ns := s.namespace(ctx, is.Namespace)
	sharing := []v1alpha1.DatabasePolicy{*is}
	for _, p := range []*v1alpha1.DatabasePolicy{was, is} {
		if p == nil {
			continue
		}

		if autoscale.Configured(p) {
			s.add.Add(keyOf(KindAutoscale, p))
		}

		pods := ns.Pods(p.Spec.Selector.MatchLabels)
		sharing = append(sharing, matching(ns, pods...)...)
		s.nodesOf(pods...)
		s.behindPods(ns, pods...)

		for _, database := range selection.Databases(p) {
			s.policies(ns.PoliciesOfDatabase(database))
		}
	}

	s.policies(sharing)
	s.nodesOf(ns.AllGateways()...)
	s.schedules(ctx, is.Namespace, func(schedule *v1alpha1.ChaosSchedule) bool {
		e := schedule.Spec.Experiment
		return e == nil || hasPolicy(sharing, e.Target.Policy)
	})
}

func hasPolicy(all []v1alpha1.DatabasePolicy, name string) bool {
	return slices.ContainsFunc(all, func(p v1alpha1.DatabasePolicy) bool { return p.Name == name })
}

// policiesOn enqueues the policies and the resizes of a node's pods.
func (s *Source) policiesOn(ctx context.Context, node string) {
	var pods corev1.PodList
	err := s.r.Kube.List(ctx, &pods, client.MatchingFields{kube.PodsByNode: node}, kube.NoCopy)
	if err != nil {
		return
	}

	for i := range pods.Items {
		pod := &pods.Items[i]
		matched := matching(s.namespace(ctx, pod.Namespace), pod)
		if len(matched) == 0 {
			continue
		}

		for j := range matched {
			if autoscale.Scales(&matched[j]) {
				s.add.Add(keyOf(KindAutoscale, &matched[j]))
			}
		}

		s.policies(matched)
		s.resizes(ctx, pod, matched)
	}
}
