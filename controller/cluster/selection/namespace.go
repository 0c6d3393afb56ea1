package selection

import (
	"cmp"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// These terms are no valid labels.
var (
	lostRouteTerm  = label{key: " lost route"}
	gatewayTerm    = label{key: " gateway"}
	noSelectorTerm = label{key: " no selector"}
)

func databaseTerm(name string) label { return label{" database", name} }

func routeTerm(name string) label { return label{" route", name} }

// Namespace is safe for concurrent use. Its results are sorted by name, and shared with the cache.
type Namespace struct {
	mu sync.Mutex
	// pods has terms only for podKeys, which are the keys of the labels that a lookup has asked for.
	pods    set[*corev1.Pod]
	podKeys []string
	// gateways has the pods that an operator's labels show to be one.
	gateways set[*corev1.Pod]
	policies set[*v1alpha1.DatabasePolicy]
	services set[*corev1.Service]
}

func (ns *Namespace) update(o client.Object, exists bool) {
	ns.mu.Lock()
	defer ns.mu.Unlock()

	switch o := o.(type) {
	case *corev1.Pod:
		ns.pods.remove(o.Name)
		ns.gateways.remove(o.Name)
		if exists {
			ns.addPod(o)
		}
	case *v1alpha1.DatabasePolicy:
		ns.policies.remove(o.Name)
		if exists {
			ns.addPolicy(o)
		}
	case *corev1.Service:
		ns.services.remove(o.Name)
		if exists {
			ns.addService(o)
		}
	}
}

func (ns *Namespace) empty() bool {
	ns.mu.Lock()
	defer ns.mu.Unlock()

	return len(ns.pods.byName)+len(ns.policies.byName)+len(ns.services.byName) == 0
}

func (ns *Namespace) addPod(pod *corev1.Pod) {
	ns.pods.add(pod.Name, pod, ns.termsOf(pod)...)

	if operators.GatewayByLabels(pod.Labels).Engine != "" {
		ns.gateways.add(pod.Name, pod, ns.gateways.rarest(SharedLabels(pod)))
	}
}

func (ns *Namespace) termsOf(pod *corev1.Pod) (terms []label) {
	for _, key := range ns.podKeys {
		value, found := pod.Labels[key]
		if found {
			terms = append(terms, label{key, value})
		}
	}
	return terms
}

func (ns *Namespace) addPolicy(p *v1alpha1.DatabasePolicy) {
	terms := []label{ns.policies.rarest(p.Spec.Selector.MatchLabels)}
	if state.Engine(p.Spec.Engine).Gateway() {
		terms = append(terms, gatewayTerm)
	}

	for _, database := range Databases(p) {
		terms = append(terms, databaseTerm(database))
	}

	for _, route := range p.Status.Routes {
		terms = append(terms, routeTerm(route.Name))
		if route.LostAt != nil {
			terms = append(terms, lostRouteTerm)
		}
	}

	ns.policies.add(p.Name, p, terms...)
}

func (ns *Namespace) addService(s *corev1.Service) {
	switch {
	case s.Spec.Type == corev1.ServiceTypeExternalName:
		ns.services.add(s.Name, s)
	case len(s.Spec.Selector) == 0:
		ns.services.add(s.Name, s, noSelectorTerm)
	default:
		ns.services.add(s.Name, s, ns.services.rarest(s.Spec.Selector))
	}
}

// SharedLabels returns the labels that the servers behind an operator's gateway have. It is empty for another pod.
func SharedLabels(gateway *corev1.Pod) map[string]string {
	return operators.GatewayByLabels(gateway.Labels).Shared(gateway.Labels)
}

// Databases returns those that a policy's spec or status names.
func Databases(p *v1alpha1.DatabasePolicy) []string {
	names := []string{cmp.Or(p.Spec.Database, p.Name)}
	for i := range p.Status.Instances {
		name := p.Status.Instances[i].Database
		if name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// Pods returns the pods that have all the given labels.
func (ns *Namespace) Pods(labels map[string]string) []*corev1.Pod {
	ns.mu.Lock()
	defer ns.mu.Unlock()

	if len(labels) == 0 {
		return ns.pods.all()
	}

	for key := range labels {
		ns.indexPodsBy(key)
	}

	candidates := ns.pods.named(ns.pods.byTerm[ns.pods.rarest(labels)])
	return slices.DeleteFunc(candidates, func(pod *corev1.Pod) bool { return !hasAll(pod.Labels, labels) })
}

func (ns *Namespace) indexPodsBy(key string) {
	if slices.Contains(ns.podKeys, key) {
		return
	}

	ns.podKeys = append(ns.podKeys, key)
	for name, pod := range ns.pods.byName {
		ns.pods.add(name, pod.object, ns.termsOf(pod.object)...)
	}
}

// Gateways returns the operators' gateways that may lead to one of the pods.
func (ns *Namespace) Gateways(pods ...*corev1.Pod) []*corev1.Pod {
	ns.mu.Lock()
	defer ns.mu.Unlock()

	return ns.gateways.selecting(pods, SharedLabels)
}

// AllGateways returns the operators' gateways, and the pods that a policy for gateways may match.
func (ns *Namespace) AllGateways() []*corev1.Pod {
	ns.mu.Lock()
	all := ns.gateways.all()
	ns.mu.Unlock()

	for _, p := range ns.policiesWith(gatewayTerm) {
		all = append(all, ns.Pods(p.Spec.Selector.MatchLabels)...)
	}

	slices.SortFunc(all, func(a, b *corev1.Pod) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

// HasPolicies reports whether the namespace has any policy.
func (ns *Namespace) HasPolicies() bool {
	ns.mu.Lock()
	defer ns.mu.Unlock()

	return len(ns.policies.byName) > 0
}

// AllPolicies returns all policies.
func (ns *Namespace) AllPolicies() []v1alpha1.DatabasePolicy {
	ns.mu.Lock()
	defer ns.mu.Unlock()

	return values(ns.policies.all())
}

// Policies returns the policies that may match one of the pods.
func (ns *Namespace) Policies(pods ...*corev1.Pod) []v1alpha1.DatabasePolicy {
	ns.mu.Lock()
	defer ns.mu.Unlock()

	required := func(p *v1alpha1.DatabasePolicy) map[string]string { return p.Spec.Selector.MatchLabels }
	return values(ns.policies.selecting(pods, required))
}

// PoliciesOfDatabase returns the policies that have a database among their Databases.
func (ns *Namespace) PoliciesOfDatabase(name string) []v1alpha1.DatabasePolicy {
	return ns.policiesWith(databaseTerm(name))
}

// PoliciesWithRoute returns the policies whose status has a route of that name.
func (ns *Namespace) PoliciesWithRoute(name string) []v1alpha1.DatabasePolicy {
	return ns.policiesWith(routeTerm(name))
}

// PoliciesWithLostRoute returns the policies whose status has a lost route.
func (ns *Namespace) PoliciesWithLostRoute() []v1alpha1.DatabasePolicy {
	return ns.policiesWith(lostRouteTerm)
}

func (ns *Namespace) policiesWith(term label) []v1alpha1.DatabasePolicy {
	ns.mu.Lock()
	defer ns.mu.Unlock()

	return values(ns.policies.named(ns.policies.byTerm[term]))
}

func values(policies []*v1alpha1.DatabasePolicy) []v1alpha1.DatabasePolicy {
	all := make([]v1alpha1.DatabasePolicy, len(policies))
	for i, p := range policies {
		all[i] = *p
	}
	return all
}

// Services returns the Services that select one of the pods.
func (ns *Namespace) Services(pods ...*corev1.Pod) []*corev1.Service {
	ns.mu.Lock()
	defer ns.mu.Unlock()

	return ns.services.selecting(pods, func(s *corev1.Service) map[string]string { return s.Spec.Selector })
}

// Service returns the Service with a name, or nil.
func (ns *Namespace) Service(name string) *corev1.Service {
	ns.mu.Lock()
	defer ns.mu.Unlock()

	return ns.services.byName[name].object
}

// ServicesWithoutSelector counts the Services whose endpoints another program writes.
func (ns *Namespace) ServicesWithoutSelector() int {
	ns.mu.Lock()
	defer ns.mu.Unlock()

	return len(ns.services.byTerm[noSelectorTerm])
}
