package numa

// apart is the strict anti-affinity policy. It never places an instance on a node that has another
// member of its cluster.
var apart = Policy{
	Name:  "apart",
	Help:  "like spread, but rejects the placement if every node with capacity already has an instance of the same cluster, in any role",
	why:   "as the emptiest node with no instance of the same cluster",
	rank:  spread.rank,
	alone: true,
}
