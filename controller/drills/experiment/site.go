package experiment

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// otherSites returns the otherSites field of a network fault, or "" for other faults.
func otherSites(e *v1alpha1.ChaosExperiment) v1alpha1.SitePeers {
	if t := faultspec.Traffic(&e.Spec.Fault); t != nil {
		return t.OtherSites
	}
	return ""
}

// checkSite rejects an experiment that sets otherSites but has no target site. The CRD schema cannot
// check this, because the fault may come from a template.
func checkSite(e *v1alpha1.ChaosExperiment) *kube.Rejection {
	if otherSites(e) != "" && e.Spec.Target.Site == nil {
		return kube.Reject("InvalidFault", "otherSites requires a site: set spec.target.site (--zone or --site)")
	}
	return nil
}

// siteBoundary holds the data for finding peers outside an experiment's target site. It is resolved once
// for all targets.
type siteBoundary struct {
	site  v1alpha1.Site
	peers v1alpha1.SitePeers
	// inside contains the names of the site's nodes.
	inside map[string]bool
	// pods are the running pods in the experiment's namespace, and services are its Services.
	pods     []*corev1.Pod
	services []corev1.Service
	// networks covers the nodes outside the site and their pods.
	networks []string
}

// boundaryOf resolves the boundary of an experiment's site. It returns nil if the fault does not set otherSites.
func (pl *Planner) boundaryOf(ctx context.Context, e *v1alpha1.ChaosExperiment) (*siteBoundary, error) {
	if otherSites(e) == "" {
		return nil, nil
	}

	b := &siteBoundary{site: *e.Spec.Target.Site, peers: otherSites(e), inside: map[string]bool{}}
	var nodes corev1.NodeList
	if err := pl.kube.Live.List(ctx, &nodes); err != nil { // the cache has no addresses
		return nil, fmt.Errorf("list nodes: %w", err)
	}

	for i := range nodes.Items {
		b.inside[nodes.Items[i].Name] = nodes.Items[i].Labels[b.site.Key()] == b.site.Value
	}

	var list corev1.PodList
	if err := pl.kube.List(ctx, &list, kube.NoCopy); err != nil {
		return nil, fmt.Errorf("list pods: %w", err)
	}

	var running []*corev1.Pod
	for i := range list.Items {
		if pod := &list.Items[i]; pod.Spec.NodeName != "" && !kube.PodTerminated(pod) {
			running = append(running, pod)
			if pod.Namespace == e.Namespace {
				b.pods = append(b.pods, pod)
			}
		}
	}

	if b.peers == v1alpha1.SitePeersAll {
		b.networks = b.outsideNetworks(nodes.Items, running)
	}

	var err error
	b.services, err = pl.listServices(ctx, e.Namespace)
	return b, err
}

// outsideNetworks returns the addresses of the nodes outside the site and of their pods. It prefers a
// node's pod CIDR, which also covers pods that start later. Some network plug-ins do not follow pod
// CIDRs, so a CIDR is skipped if it contains an address inside the site.
func (b *siteBoundary) outsideNetworks(nodes []corev1.Node, pods []*corev1.Pod) (networks []string) {
	var inside, outside []netip.Addr
	add := func(node string, addresses ...string) {
		for _, text := range addresses {
			if a, err := netip.ParseAddr(text); err == nil && b.inside[node] {
				inside = append(inside, a)
			} else if err == nil {
				outside = append(outside, a)
			}
		}
	}
	for _, pod := range pods {
		add(pod.Spec.NodeName, kube.AllPodIPs(pod)...)
	}

	var cidrs []netip.Prefix
	for i := range nodes {
		node := &nodes[i]
		for _, a := range node.Status.Addresses {
			if a.Type == corev1.NodeInternalIP {
				add(node.Name, a.Address)
			}
		}

		for _, text := range node.Spec.PodCIDRs {
			if p, err := netip.ParsePrefix(text); err == nil && !b.inside[node.Name] && !slices.ContainsFunc(inside, p.Contains) {
				cidrs = append(cidrs, p)
				networks = append(networks, p.String())
			}
		}
	}

	for _, a := range outside {
		if !slices.ContainsFunc(cidrs, func(p netip.Prefix) bool { return p.Contains(a) }) {
			networks = append(networks, a.String())
		}
	}
	return networks
}

// peersOf returns the addresses through which a target in the site reaches its peers outside.
func (b *siteBoundary) peersOf(m inventory.Member, own []inventory.Member) ([]string, *kube.Rejection) {
	peers := slices.Clone(b.networks)
	candidates := b.pods
	if b.peers == v1alpha1.SitePeersInstances {
		candidates = clusterPods(m, own)
		for _, pod := range candidates {
			if !b.inside[pod.Spec.NodeName] {
				peers = append(peers, kube.AllPodIPs(pod)...)
			}
		}
	}
	if len(peers) == 0 {
		return nil, kube.RejectTransient("NoPeers", "pod %q of database cluster %q has no peer with an IP address outside site %s",
			m.Pod.Name, m.Cluster, b.site)
	}
	for i := range b.services {
		if s := &b.services[i]; b.leadsOutside(s, m.Pod, candidates) {
			peers = append(peers, clusterIPs(s)...)
		}
	}
	slices.Sort(peers)

	peers = slices.Compact(peers)
	if len(peers) > maxPeers {
		return nil, kube.Reject("TooManyPeers", "pod %q has %d peer addresses outside site %s, but a fault supports at most %d: "+
			"use otherSites Instances, or list the other sites' networks in peers", m.Pod.Name, len(peers), b.site, maxPeers)
	}

	return peers, nil
}

// leadsOutside reports whether a Service can route the target's connections to a pod outside the site.
// It also returns true if the Service selects only the target. For example, a primary's Service will
// select a pod in another site after a failover.
func (b *siteBoundary) leadsOutside(s *corev1.Service, target *corev1.Pod, pods []*corev1.Pod) bool {
	backends := selectedBy(s, pods)
	return len(backends) == 1 && backends[0].UID == target.UID ||
		slices.ContainsFunc(backends, func(pod *corev1.Pod) bool { return !b.inside[pod.Spec.NodeName] })
}
