package policy

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/selection"
)

// routeInterval is the polling interval for what causes no event: endpoints without a selector, and gateways.
const routeInterval = 15 * time.Second

type routeKey struct {
	kind v1alpha1.RouteKind
	name string
}

// routeTarget is where a Service, or the gateways of a database, lead now.
type routeTarget struct {
	// members are the ready instances of the policy among the endpoints.
	members []*inventory.Member
	// elsewhere is true if there are ready endpoints outside the policy.
	elsewhere bool
	// unknown is true if the endpoints cannot be read.
	unknown bool
	// polled is true if a change causes no event.
	polled bool
	// service is nil for gateways.
	service *corev1.Service
	// gateways has the names of the gateways' pods, whether they are ready or not.
	gateways []string
}

// routeTargets returns the Services that lead or have led to a policy's members, and the gateways of its databases.
func (r *Reconciler) routeTargets(
	ctx context.Context, p *v1alpha1.DatabasePolicy, ns *selection.Namespace, members []inventory.Member,
) map[routeKey]*routeTarget {
	var endpoints endpointList
	if ns.ServicesWithoutSelector() > 0 {
		endpoints = r.endpoints.read(ctx, r.kube, p.Namespace, r.now())
	}

	targets := r.gatewayTargets(p, ns, members)
	for _, service := range servicesNear(p, ns, members, endpoints) {
		key := routeKey{v1alpha1.RouteService, service.Name}
		switch {
		case service.Spec.Type == corev1.ServiceTypeExternalName:
			targets[key] = &routeTarget{service: service, elsewhere: true}
		case len(service.Spec.Selector) == 0:
			targets[key] = listedTarget(service, members, endpoints)
		default:
			targets[key] = selectedTarget(p, service, members, ns)
		}
	}
	return targets
}

// servicesNear returns the Services that select or list a member, and those in the status.
func servicesNear(
	p *v1alpha1.DatabasePolicy, ns *selection.Namespace, members []inventory.Member, endpoints endpointList,
) []*corev1.Service {
	var names []string
	for _, route := range p.Status.Routes {
		names = append(names, route.Name)
	}

	pods := inventory.PodsOf(members)
	for _, pod := range pods {
		for _, address := range kube.AllPodIPs(pod) {
			names = append(names, endpoints.byAddress[address]...)
		}
	}

	services := ns.Services(pods...)
	for _, name := range names {
		service := ns.Service(name)
		if service != nil && !slices.Contains(services, service) {
			services = append(services, service)
		}
	}
	return services
}

// selectedTarget applies a selector as Kubernetes does, which saves a watch of all endpoints in the cluster.
func selectedTarget(p *v1alpha1.DatabasePolicy, service *corev1.Service, members []inventory.Member, ns *selection.Namespace) *routeTarget {
	selector := labels.ValidatedSetSelector(service.Spec.Selector)
	isEndpoint := func(pod *corev1.Pod) bool {
		published := kube.PodReady(pod) || service.Spec.PublishNotReadyAddresses && !kube.PodTerminated(pod)
		return published && selector.Matches(labels.Set(pod.Labels))
	}

	target := &routeTarget{service: service}
	for i := range members {
		if isEndpoint(members[i].Pod) {
			target.members = append(target.members, &members[i])
		}
	}

	stored := slices.ContainsFunc(p.Status.Routes, func(route v1alpha1.Route) bool { return route.Name == service.Name })
	if stored && target.members == nil {
		target.elsewhere = slices.ContainsFunc(ns.Pods(service.Spec.Selector), isEndpoint)
	}
	return target
}

// listedTarget resolves a Service whose endpoints another program writes, as Patroni does.
func listedTarget(service *corev1.Service, members []inventory.Member, endpoints endpointList) *routeTarget {
	target := &routeTarget{service: service, polled: true, unknown: !endpoints.known}

	addresses := endpoints.ready[service.Name]
	listed := func(address string) bool { return slices.Contains(addresses, address) }
	for i := range members {
		if slices.ContainsFunc(kube.AllPodIPs(members[i].Pod), listed) {
			target.members = append(target.members, &members[i])
		}
	}

	target.elsewhere = len(addresses) > 0 && target.members == nil
	return target
}

// gatewayTargets omits sidecars, which end with their instance.
func (r *Reconciler) gatewayTargets(
	p *v1alpha1.DatabasePolicy, ns *selection.Namespace, members []inventory.Member,
) map[routeKey]*routeTarget {
	targets := map[routeKey]*routeTarget{}
	if state.Engine(p.Spec.Engine).Gateway() {
		return targets
	}

	for _, pod := range gatewaysNear(ns, members) {
		link := inventory.GatewayLinkOf(inventory.PolicyOf(ns.Policies(pod), pod), pod)
		serves := kube.PodReady(pod) && !r.inventory.StateOf(pod).Down
		for i := range members {
			m := &members[i]
			if m.Pod.Name == pod.Name || !link.Leads(m.Pod, m.Database) {
				continue
			}

			key := routeKey{v1alpha1.RouteGateway, m.Database}
			if targets[key] == nil {
				targets[key] = &routeTarget{polled: true}
			}

			target := targets[key]
			if !slices.Contains(target.gateways, pod.Name) {
				target.gateways = append(target.gateways, pod.Name)
			}
			if serves {
				target.members = append(target.members, m)
			}
		}
	}
	return targets
}

// gatewaysNear returns the running pods that may be gateways of the members, by their labels or by their policy.
func gatewaysNear(ns *selection.Namespace, members []inventory.Member) []*corev1.Pod {
	pods := ns.Gateways(inventory.PodsOf(members)...)

	databases := map[string]bool{}
	for i := range members {
		databases[members[i].Database] = true
	}

	for database := range databases {
		for _, p := range ns.PoliciesOfDatabase(database) {
			if state.Engine(p.Spec.Engine).Gateway() {
				pods = append(pods, ns.Pods(p.Spec.Selector.MatchLabels)...)
			}
		}
	}

	slices.SortFunc(pods, func(a, b *corev1.Pod) int { return cmp.Compare(a.Name, b.Name) })
	return slices.DeleteFunc(slices.Compact(pods), kube.PodTerminated)
}

// endpointCache shares one request between the policies of a namespace. The zero value is ready for use.
type endpointCache struct {
	// lists has an endpointList for each namespace.
	lists sync.Map
}

type endpointList struct {
	// ready has the addresses by Service, and byAddress the Services by address.
	ready, byAddress map[string][]string
	// known is false if the endpoints were not read.
	known bool
	at    time.Time
}

func (c *endpointCache) read(ctx context.Context, from *kube.Client, namespace string, now time.Time) endpointList {
	cached, _ := c.lists.Load(namespace)
	list, _ := cached.(endpointList)
	if now.Sub(list.at) < routeInterval {
		return list
	}

	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()

	ready, err := from.ReadyEndpoints(ctx, namespace)
	list = endpointList{ready: ready, byAddress: map[string][]string{}, known: err == nil, at: now}
	for service, addresses := range ready {
		for _, address := range addresses {
			list.byAddress[address] = append(list.byAddress[address], service)
		}
	}

	c.lists.Store(namespace, list)
	return list
}
