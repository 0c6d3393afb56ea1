package node

import "context"

// startProxy routes to the pods of the other nodes and starts kube-proxy, if the profile has Services.
func (g *guest) startProxy(ctx context.Context) error {
	if !g.profile.Services {
		return nil
	}
	// Without br_netfilter, a reply from a pod on the same bridge would keep the pod's address.
	lines := []string{"modprobe -a br_netfilter nf_tables nft_nat nft_chain_nat nft_ct nf_conntrack_netlink"}
	for _, other := range g.profile.Members() {
		if other != g.member {
			lines = append(lines, "ip route add "+other.PodCIDR()+" via "+other.IP())
		}
	}
	return sh(ctx, append(lines, "systemctl start kube-proxy")...)
}
