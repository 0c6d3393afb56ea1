package policy

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

const reasonUnknownDatabase = "UnknownDatabase"

// namespaceView has the policies and pods among which a gateway's databases are. They are shared with the cache.
type namespaceView struct {
	policies []v1alpha1.DatabasePolicy
	pods     []*corev1.Pod
}

func viewNamespace(ctx context.Context, c *kube.Client, name string, all []v1alpha1.DatabasePolicy) (namespaceView, error) {
	var pods corev1.PodList
	if err := c.List(ctx, &pods, client.InNamespace(name), kube.NoCopy); err != nil {
		return namespaceView{}, fmt.Errorf("list pods of namespace %q: %w", name, err)
	}
	v := namespaceView{policies: all}
	for i := range pods.Items {
		v.pods = append(v.pods, &pods.Items[i])
	}
	return v, nil
}

// behind returns the names of the policies whose pods a gateway serves.
func (v namespaceView) behind(link inventory.GatewayLink) map[string]bool {
	// Matching every policy with every pod would be slow in a large namespace.
	labeled := slices.DeleteFunc(slices.Clone(v.pods), func(pod *corev1.Pod) bool {
		return !link.Leads(pod, inventory.DatabaseOf(nil, pod))
	})
	names := map[string]bool{}
	for i := range v.policies {
		p, candidates := &v.policies[i], labeled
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
		engine, hidden := state.Engine(p.Spec.Engine), statementsOf(p.Spec.Statements)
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

// gatewayTexts returns the sorted entries for the gateways among a node's pods. policies is by namespace.
func (sy *Syncer) gatewayTexts(
	ctx context.Context, pods []corev1.Pod, policies map[string][]v1alpha1.DatabasePolicy,
	byPod map[string]*v1alpha1.DatabasePolicy,
) (out []*agentpb.GatewayTexts, err error) {
	for i := range pods {
		pod := &pods[i]
		if len(policies[pod.Namespace]) == 0 || inventory.GatewayLinkOf(byPod[string(pod.UID)], pod).Engine == "" {
			continue
		}
		v, err := viewNamespace(ctx, sy.kube, pod.Namespace, policies[pod.Namespace])
		if err != nil {
			return nil, err
		}
		out = append(out, v.textsOf(pod))
	}
	slices.SortFunc(out, func(a, b *agentpb.GatewayTexts) int {
		return cmp.Or(cmp.Compare(a.GetNamespace(), b.GetNamespace()), cmp.Compare(a.GetPod(), b.GetPod()))
	})
	return out, nil
}

// checkGatewayLink rejects the policy of a gateway that names a database that does not exist.
func (r *Reconciler) checkGatewayLink(
	ctx context.Context, p *v1alpha1.DatabasePolicy, all []v1alpha1.DatabasePolicy,
) (*kube.Rejection, error) {
	if p.Spec.Database == "" || !state.Engine(p.Spec.Engine).Gateway() {
		return nil, nil
	}
	v, err := viewNamespace(ctx, r.kube, p.Namespace, all)
	if err != nil || len(v.behind(inventory.GatewayLink{Database: p.Spec.Database})) > 0 {
		return nil, err
	}
	return kube.Reject(reasonUnknownDatabase, "no policy in namespace %q has a data node of database %q: "+
		"set spec.database to the database in the status of the data nodes' policy", p.Namespace, p.Spec.Database), nil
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
