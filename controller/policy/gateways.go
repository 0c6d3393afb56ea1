package policy

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/selection"
)

const reasonUnknownDatabase = "UnknownDatabase"

// namespaceView has the policies and pods among which a gateway's databases are. They are shared with the cache.
type namespaceView struct {
	policies []v1alpha1.DatabasePolicy
	pods     []*corev1.Pod
}

func viewNamespace(ns *selection.Namespace) namespaceView {
	return namespaceView{policies: ns.AllPolicies(), pods: ns.Pods(nil)}
}

// viewDatabase has only the policies that are known to belong to a database.
func viewDatabase(ns *selection.Namespace, database string) namespaceView {
	v := namespaceView{policies: ns.PoliciesOfDatabase(database)}
	for i := range v.policies {
		v.pods = append(v.pods, ns.Pods(v.policies[i].Spec.Selector.MatchLabels)...)
	}
	return v
}

// behind returns the names of the policies whose pods a gateway serves.
func (v namespaceView) behind(link inventory.GatewayLink) map[string]bool {
	// Matching every policy with every pod would be slow in a large namespace.
	labeled := slices.DeleteFunc(slices.Clone(v.pods), func(pod *corev1.Pod) bool {
		return !link.Leads(pod, inventory.DatabaseOf(nil, pod))
	})
	names := map[string]bool{}
	for i := range v.policies {
		p := &v.policies[i]
		candidates := labeled
		if cmp.Or(p.Spec.Database, p.Name) == link.Database {
			candidates = v.pods
		}
		served := func(pod *corev1.Pod) bool {
			return inventory.Matches(p, pod) && link.Leads(pod, inventory.DatabaseOf(p, pod))
		}
		if !state.Engine(p.Spec.Engine).Gateway() && slices.ContainsFunc(candidates, served) {
			names[p.Name] = true
		}
	}
	return names
}

// textsOf returns what a gateway must hide: everything that a policy hides which is, or may be, behind it.
func (v namespaceView) textsOf(gateway *corev1.Pod) *agentpb.GatewayTexts {
	own := inventory.PolicyOf(v.policies, gateway)
	link := inventory.GatewayLinkOf(own, gateway)
	behind := v.behind(link)
	unlinked := len(behind) == 0
	out := &agentpb.GatewayTexts{
		Namespace: gateway.Namespace, Pod: gateway.Name, NoText: unlinked && (own == nil || link.Database != ""),
	}
	for i := range v.policies {
		p := &v.policies[i]
		engine := state.Engine(p.Spec.Engine)
		hidden := statementsOf(p.Spec.Statements)
		// A gateway can receive in plain text what it forwards inside TLS.
		unreadTLS := hidden != nil && !hidden.GetTlsText() && !hidden.GetTlsTextByDefault()
		if engine.Gateway() || !hidden.GetNoText() && !hidden.GetDigestsOff() && !unreadTLS {
			continue
		}

		// Only its pods show where a policy belongs, and texts must not appear while they are recreated.
		elsewhere := p.Spec.Database != "" && link.Database != "" && p.Spec.Database != link.Database
		vacant := !elsewhere && !slices.ContainsFunc(v.pods, func(pod *corev1.Pod) bool { return inventory.Matches(p, pod) })
		if behind[p.Name] || engine.Wire() == link.Engine.Wire() && (unlinked || vacant) {
			out.NoText = true
			out.DigestsOff = out.DigestsOff || behind[p.Name] && hidden.GetDigestsOff()
		}
	}
	return out
}

// gatewayTexts returns the sorted entries for the gateways among a node's pods.
func gatewayTexts(
	pods []corev1.Pod, namespaces map[string]*selection.Namespace, byPod map[string]*v1alpha1.DatabasePolicy,
) (out []*agentpb.GatewayTexts) {
	for i := range pods {
		pod := &pods[i]
		ns := namespaces[pod.Namespace]
		if ns.HasPolicies() && inventory.GatewayLinkOf(byPod[string(pod.UID)], pod).Engine != "" {
			out = append(out, viewNamespace(ns).textsOf(pod))
		}
	}

	slices.SortFunc(out, func(a, b *agentpb.GatewayTexts) int {
		return cmp.Or(cmp.Compare(a.GetNamespace(), b.GetNamespace()), cmp.Compare(a.GetPod(), b.GetPod()))
	})
	return out
}

// checkGatewayLink rejects the policy of a gateway that names a database that does not exist.
func checkGatewayLink(p *v1alpha1.DatabasePolicy, ns *selection.Namespace) *kube.Rejection {
	if p.Spec.Database == "" || !state.Engine(p.Spec.Engine).Gateway() {
		return nil
	}

	link := inventory.GatewayLink{Database: p.Spec.Database}
	if len(viewDatabase(ns, link.Database).behind(link)) > 0 || len(viewNamespace(ns).behind(link)) > 0 {
		return nil
	}

	return kube.Reject(reasonUnknownDatabase, "no policy in namespace %q has a data node of database %q: "+
		"set spec.database to the database in the status of the data nodes' policy", p.Namespace, p.Spec.Database)
}

// clientPorts omits the ports of other protocols, on which a witness would take a healthy server for a hung one.
func clientPorts(p *v1alpha1.DatabasePolicy, in *agentpb.Instance) (ports []uint32) {
	server := state.Instance{Engine: state.Engine(p.Spec.Engine)}
	for _, port := range in.GetPorts() {
		server.Ports = append(server.Ports, uint16(port))
		if g := p.Spec.Gateway; g != nil && uint32(g.Port) == port {
			server.ClientPort = uint16(port)
		}
	}
	for _, port := range server.ClientPorts() {
		ports = append(ports, uint32(port))
	}
	return ports
}
