package policy

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/selection"
)

const (
	// routeGrace is how long a switchover or the restart of a gateway may leave a route without an endpoint.
	routeGrace = 30 * time.Second
	// removalProof is how long after the removal of a route clients must be served, to show that they have another one.
	// Until then, they may use connections that were already open.
	removalProof = 30 * time.Minute
)

// OpenRouteIncident returns the ongoing incident by which a shard has lost its way in, or nil.
func OpenRouteIncident(all []v1alpha1.Incident, s *v1alpha1.ShardStatus) *v1alpha1.Incident {
	for i := range all {
		in := &all[i]
		down := in.Until == nil && in.Kind == v1alpha1.KindUnreachable && in.Severity == agentpb.HealthCritical
		if down && in.Cluster == s.Cluster && in.Shard == s.Name {
			return in
		}
	}
	return nil
}

// routeCase decides which routes of a policy are lost.
type routeCase struct {
	policy  *v1alpha1.DatabasePolicy
	members []inventory.Member
	targets map[routeKey]*routeTarget
	// ports returns those on which the servers in a pod listen.
	ports func(*corev1.Pod) []uint32
	// served is true if an agent sees that clients are served.
	served bool
	now    time.Time
}

// routeIncidents updates the routes in a status. It returns the incidents that they amount to by pod, and when to
// check again.
func (r *Reconciler) routeIncidents(
	ctx context.Context, p *v1alpha1.DatabasePolicy, ns *selection.Namespace, members []inventory.Member,
) (map[string]*v1alpha1.Incident, time.Duration) {
	targets := r.routeTargets(ctx, p, ns, members)
	c := routeCase{policy: p, members: members, targets: targets, ports: r.listeningPorts, now: r.now()}
	c.served = slices.ContainsFunc(members, func(m inventory.Member) bool {
		in, _ := r.inventory.InstanceOf(p, m)
		return in.GetDiagnosis().GetVerdict().GetBasis() == explain.BasisServed
	})

	c.updateRoutes()
	incidents, again := c.incidents()
	if ns.ServicesWithoutSelector() > 0 { // any of them can start to lead to a member
		again = sooner(again, routeInterval)
	}
	return incidents, again
}

func (r *Reconciler) listeningPorts(pod *corev1.Pod) (ports []uint32) {
	servers, _ := r.inventory.InstancesIn(pod) // a route is stored once the agent answers
	for _, in := range servers {
		ports = append(ports, in.GetPorts()...)
	}
	return ports
}

// updateRoutes stores the routes that lead to a member, and keeps those that have stopped doing so.
func (c routeCase) updateRoutes() {
	stored := map[routeKey]v1alpha1.Route{}
	for _, route := range c.policy.Status.Routes {
		stored[routeKey{route.Kind, route.Name}] = route
	}

	var routes []v1alpha1.Route
	for key, target := range c.targets {
		was, known := stored[key]
		if target.members != nil && (known || c.carriesClients(target)) {
			routes = append(routes, workingRoute(key, target, was.Pod))
			delete(stored, key)
		}
	}

	working := slices.Clone(routes)
	for key, route := range stored {
		target := c.targets[key]
		if route.LostAt == nil && (target == nil || !target.unknown) {
			route.LostAt = new(metav1.NewTime(c.now).Rfc3339Copy())
		}
		if !c.isRetired(route, target, working) {
			routes = append(routes, route)
		}
	}

	slices.SortFunc(routes, func(a, b v1alpha1.Route) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name)) })
	c.policy.Status.Routes = routes[:min(len(routes), v1alpha1.MaxRoutes)]
}

// carriesClients excludes a Service for another port of the pod, such as that of an exporter. The cache has no names
// of container ports, so a named target stands for the Service's own port.
func (c routeCase) carriesClients(target *routeTarget) bool {
	if target.service == nil {
		return true
	}

	listening := c.ports(target.members[0].Pod)
	return slices.ContainsFunc(target.service.Spec.Ports, func(port corev1.ServicePort) bool {
		return slices.Contains(listening, uint32(cmp.Or(port.TargetPort.IntVal, port.Port)))
	})
}

// workingRoute prefers a primary as the route's pod, and then the previous one, so that the status rarely changes.
func workingRoute(key routeKey, target *routeTarget, previous string) v1alpha1.Route {
	route := v1alpha1.Route{Kind: key.kind, Name: key.name, Role: target.members[0].Role}
	best := -1
	for _, m := range target.members {
		if m.Role != route.Role {
			route.Role = ""
		}

		rank := 0
		if m.Role == v1alpha1.Primary {
			rank += 2
		}
		if m.Pod.Name == previous {
			rank++
		}
		if rank > best {
			best = rank
			route.Pod = m.Pod.Name
		}
	}
	return route
}

// isRetired reports whether clients are no longer meant to use a route. target is nil if the route was removed.
func (c routeCase) isRetired(route v1alpha1.Route, target *routeTarget, working []v1alpha1.Route) bool {
	if target != nil {
		return target.elsewhere
	}

	subject := c.subject(route)
	if subject == nil || subject.Pod.DeletionTimestamp != nil {
		return len(c.members) == 0 || route.Kind == v1alpha1.RouteService
	}
	if route.Kind == v1alpha1.RouteService && c.hasAlternative(route, subject, working) {
		return true
	}
	return c.served && c.now.Sub(route.LostAt.Time) > removalProof
}

// subject returns the member that a lost route should lead to. It is nil if the members' own state explains the loss.
func (c routeCase) subject(route v1alpha1.Route) *inventory.Member {
	var shard *v1alpha1.ShardStatus
	for i, s := range c.policy.Status.ShardStates {
		if slices.ContainsFunc(s.Members, func(x v1alpha1.ShardMember) bool { return x.Pod == route.Pod }) {
			shard = &c.policy.Status.ShardStates[i]
		}
	}

	last := c.member(route.Pod)
	if last != nil && !last.Unavailable() && !changedRole(route, last) {
		return last
	}
	if shard == nil {
		return nil
	}
	if last != nil && last.Pod.DeletionTimestamp != nil && shard.State == v1alpha1.ShardNoMembers {
		return last
	}

	primary := c.member(shard.Primary)
	follows := route.Kind == v1alpha1.RouteGateway || route.Role == v1alpha1.Primary && !c.selectsOnePod(route)
	if follows && primary != nil && !primary.Unavailable() {
		return primary
	}
	return nil
}

// changedRole reports whether a Service has dropped a member because it was promoted or demoted.
func changedRole(route v1alpha1.Route, m *inventory.Member) bool {
	return route.Role != "" && m.Role != "" && m.Role != route.Role
}

func (c routeCase) member(pod string) *inventory.Member {
	for i := range c.members {
		if c.members[i].Pod.Name == pod {
			return &c.members[i]
		}
	}
	return nil
}

// selectsOnePod reports whether a Service belongs to one instance, whatever its role is.
func (c routeCase) selectsOnePod(route v1alpha1.Route) bool {
	target := c.targets[routeKey{route.Kind, route.Name}]
	if target == nil || target.service == nil {
		return false
	}
	return route.Name == route.Pod || slices.Contains(slices.Collect(maps.Values(target.service.Spec.Selector)), route.Pod)
}

// hasAlternative reports whether another Service leads to what a lost one led to. A headless Service only names pods.
func (c routeCase) hasAlternative(lost v1alpha1.Route, subject *inventory.Member, routes []v1alpha1.Route) bool {
	return slices.ContainsFunc(routes, func(other v1alpha1.Route) bool {
		target := c.targets[routeKey{other.Kind, other.Name}]
		if other.LostAt != nil || target == nil || target.service == nil {
			return false
		}
		if lost.Role == v1alpha1.Primary && other.Role != v1alpha1.Primary {
			return false
		}

		headless := target.service.Spec.ClusterIP == corev1.ClusterIPNone
		return !headless && slices.ContainsFunc(target.members, func(m *inventory.Member) bool { return m.MayShareShard(*subject) })
	})
}

// incidents returns those of the lost routes by pod, and when to check again.
func (c routeCase) incidents() (incidents map[string]*v1alpha1.Incident, again time.Duration) {
	for _, target := range c.targets {
		if target.polled {
			again = routeInterval
		}
	}

	incidents = map[string]*v1alpha1.Incident{}
	for _, route := range c.policy.Status.Routes {
		if route.LostAt == nil {
			continue
		}

		subject := c.subject(route)
		if subject == nil {
			continue
		}

		again = sooner(again, routeInterval)
		if wait := routeGrace - c.now.Sub(route.LostAt.Time); wait > 0 {
			again = sooner(again, wait)
			continue
		}

		target := c.targets[routeKey{route.Kind, route.Name}]
		if target == nil && c.served {
			continue
		}

		in := c.incident(route, target, subject)
		if other := incidents[in.Pod]; other == nil || other.Severity != agentpb.HealthCritical {
			incidents[in.Pod] = in
		}
	}
	return incidents, again
}

func (c routeCase) incident(route v1alpha1.Route, target *routeTarget, subject *inventory.Member) *v1alpha1.Incident {
	const ifIntended = "; if it was removed on purpose, this ends when clients are served in another way"

	pod := subject.Pod
	in := &v1alpha1.Incident{
		Pod: pod.Name, Node: pod.Spec.NodeName, Cluster: subject.Cluster, Shard: subject.Shard,
		Kind: v1alpha1.KindUnreachable, Severity: agentpb.HealthCritical, Since: *route.LostAt,
		Title: fmt.Sprintf("Service %s has no ready endpoint, so its clients cannot connect to %s", route.Name, pod.Name),
	}

	evidence := pod.Name + " is ready"
	switch {
	case route.Kind == v1alpha1.RouteGateway && target == nil:
		in.Title = fmt.Sprintf("database %s has no gateway left, so its clients cannot connect to %s", route.Name, pod.Name)
		in.Next = "restore the gateway" + ifIntended
	case route.Kind == v1alpha1.RouteGateway:
		in.Title = fmt.Sprintf("no gateway of database %s is running, so its clients cannot connect to %s", route.Name, pod.Name)
		in.Next = "check the gateways' pods with kubectl describe, and read their logs"
		evidence = "not serving: " + strings.Join(slices.Sorted(slices.Values(target.gateways)), ", ")
	case target == nil:
		in.Title = fmt.Sprintf("Service %s was deleted, so its clients cannot connect to %s", route.Name, pod.Name)
		in.Next = "recreate the Service" + ifIntended
	case pod.DeletionTimestamp != nil:
		in.Title = fmt.Sprintf("%s is terminating, so Service %s has no ready endpoint", pod.Name, route.Name)
		in.Next = "check what delays the shutdown, such as open sessions or a finalizer; no other member can take its clients"
		evidence = "its shard has no other running member"
	case len(target.service.Spec.Selector) == 0:
		in.Next = "check the operator or failover manager that writes the Service's endpoints"
	default:
		in.Next = "correct the Service's selector or the pod's labels, or delete the Service if no client uses it"
		evidence += ", but does not match the selector " + labels.Set(target.service.Spec.Selector).String()
	}
	in.Evidence = []string{kube.Clip(evidence)}

	if route.Kind == v1alpha1.RouteService && c.hasAlternative(route, subject, c.policy.Status.Routes) {
		in.Severity = agentpb.HealthWarning
	}
	return in
}
