package numa

// localityTolerance is the difference in free capacity (25%, CPU and memory combined) that outweighs device locality.
// Without it, all instances would gather near the same device.
const localityTolerance = 250_000

// spread is the soft anti-affinity policy. It avoids nodes with instances of the same cluster and role,
// and then nodes with any instance of the cluster.
var spread = Policy{
	Name: "spread",
	Help: "a single node, preferably the emptiest one with no instance of the same cluster and role",
	why:  "as the emptiest node with the fewest instances of the same cluster",
	rank: func(l *Ledger, node int, w *Workload) rank {
		alike, others := l.clusterMembers(node, w)
		free := l.freeAfter(node, w)
		return rank{
			alike, others, l.toMove(node, w), l.aboveBlue(node, w, 1), -(free / localityTolerance), l.deviceDistance(node, w), -free,
		}
	},
}

// clusterMembers counts the other members of w's cluster on a node, separately for the same role and for
// other roles.
func (l *Ledger) clusterMembers(node int, w *Workload) (alike, others int64) {
	if w.Cluster == "" {
		return 0, 0
	}

	for i := range l.placed {
		p := &l.placed[i]
		switch {
		case p.Cluster != w.Cluster || !p.Nodes.Contains(l.accounts[node].node.ID):
		case p.Role == w.Role:
			alike++
		default:
			others++
		}
	}
	return alike, others
}
