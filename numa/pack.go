package numa

// pack is the bin-packing policy, which fills some nodes and leaves others empty. Unlike singleNode, it
// prefers the fuller node even if that leaves CPU and memory unbalanced.
var pack = Policy{
	Name: "pack",
	Help: "the fullest node among those that preserve the most capacity for instances of typical sizes",
	why:  "because it preserves the most capacity for instances of typical sizes",
	rank: func(l *Ledger, node int, w *Workload) rank {
		return rank{l.toMove(node, w), l.aboveBlue(node, w, 1), l.deviceDistance(node, w), l.lost(node, w), l.freeAfter(node, w)}
	},
}
