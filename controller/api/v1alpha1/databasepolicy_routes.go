package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// MaxRoutes is the MaxItems of DatabasePolicyStatus.Routes.
const MaxRoutes = 1024

// KindUnreachable is the kind of incident for a route that no longer leads to a running instance.
const KindUnreachable = "unreachable"

// RouteKind is what forwards the connections of a route.
// +kubebuilder:validation:Enum=Service;Gateway
type RouteKind string

// The kinds of routes. All gateways of a database form one route.
const (
	RouteService RouteKind = "Service"
	RouteGateway RouteKind = "Gateway"
)

// Route is a way by which clients have reached the instances of a policy.
type Route struct {
	// kind is Service or Gateway.
	Kind RouteKind `json:"kind"`
	// name is the name of the Service, or of the database behind the gateways.
	Name string `json:"name"`
	// pod is an instance that the route leads to, or led to last.
	Pod string `json:"pod"`
	// role is the role of the instances that it led to, if they all had the same.
	// +optional
	Role Role `json:"role,omitempty"`
	// lostAt is when the route lost its last ready endpoint or gateway. It is absent while the route has one.
	// +optional
	LostAt *metav1.Time `json:"lostAt,omitempty"`
}
