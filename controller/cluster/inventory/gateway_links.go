package inventory

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// GatewayLink says which databases are behind a gateway. The zero value stands for a pod that is not known to be one.
type GatewayLink struct {
	Engine state.Engine
	// Database is the one that the gateway's policy names, or empty.
	Database string
	operator operators.Gateway
	labels   map[string]string
}

// GatewayLinkOf reads the link from a pod's labels and from its policy, which may be nil.
func GatewayLinkOf(p *v1alpha1.DatabasePolicy, pod *corev1.Pod) GatewayLink {
	if p != nil && !forGateways(p) {
		return GatewayLink{}
	}
	op := operators.GatewayByLabels(pod.Labels)
	l := GatewayLink{Engine: op.Engine, operator: op, labels: pod.Labels}
	if p != nil {
		l.Engine = state.Engine(p.Spec.Engine)
		l.Database = p.Spec.Database
	}
	return l
}

// Leads reports whether the gateway forwards statements to a pod of the given database.
func (l GatewayLink) Leads(pod *corev1.Pod, database string) bool {
	return l.Database != "" && l.Database == database || l.operator.Links(l.labels, pod.Labels)
}

// Serves reports whether s is a gateway of data node x according to its policy, its labels or their common pod.
func (s Server) Serves(x Server) bool {
	return s.Gateway() && !x.Gateway() && (s.Pod.Name == x.Pod.Name || s.link != nil && s.link.Leads(x.Pod, x.Database))
}

// linkGateways makes each gateway that serves exactly one database a part of it.
func linkGateways(all []Server) {
	for i, g := range all {
		if !g.Gateway() {
			continue
		}

		var databases []string
		for _, x := range all {
			if g.Serves(x) && !slices.Contains(databases, x.Database) {
				databases = append(databases, x.Database)
			}
		}
		if len(databases) == 1 && databases[0] != "" {
			all[i].Database = databases[0]
		}
	}
}
