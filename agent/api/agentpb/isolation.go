package agentpb

// CapsUID stands for all caps on noisy neighbors. Withdrawing it releases them and suspends throttling for an hour.
const CapsUID = "mooring/neighbor-caps"

// Stoppable returns the faults, and an entry with CapsUID if the node has isolation settings. Such a node may be about
// to cap a neighbor.
func (s *StatusReply) Stoppable() []*Fault {
	if s.GetIsolationPool() == "" {
		return s.GetFaults()
	}
	return append([]*Fault{{Uid: CapsUID, Kind: "cap", Phase: "active"}}, s.GetFaults()...)
}
