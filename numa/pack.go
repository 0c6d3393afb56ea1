package numa

// pack is singleNode for whoever wants some nodes full and others empty: it takes the fuller node
// also where an emptier one has too much of just what the instance needs.
var pack = Policy{
	Name: "pack",
	Help: "on the fullest of the nodes where it takes the least room from instances of usual sizes",
	why:  "as that leaves the most room for instances of usual sizes",
	rank: func(l *Ledger, node int, w *Workload) rank {
		return rank{l.toMove(node, w), l.aboveBlue(node, w, 1), l.far(node, w), l.lost(node, w), l.freeAfter(node, w)}
	},
}
