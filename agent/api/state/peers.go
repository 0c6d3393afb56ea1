package state

import (
	"cmp"
	"net/netip"
	"slices"
	"time"
)

// Peer describes the TCP connections from one remote address to an instance during an interval.
type Peer struct {
	// Address is invalid for an entry that combines several peers.
	Address netip.Addr
	// RoundTripSum is the sum of Samples round-trip times. Idle connections contribute no samples.
	RoundTripSum time.Duration
	Samples      int32
	// Connections is the highest number of established connections.
	Connections     int32
	Retransmissions int64
}

// RoundTrip returns the mean round-trip time, or 0 if there are no samples.
func (p Peer) RoundTrip() time.Duration { return p.RoundTripSum / time.Duration(max(1, p.Samples)) }

// PeerTraffic describes the network between an instance and its peers during an interval.
type PeerTraffic struct {
	// Polled is the time that Peers covers. It is 0 if the sockets were not polled.
	Polled time.Duration
	Peers  []Peer
	// Counted is set if Resets and FailedConnects are known, which requires a private network namespace.
	Counted                bool
	Resets, FailedConnects int64
}

// Plus combines two intervals without modifying either.
func (t PeerTraffic) Plus(next PeerTraffic) PeerTraffic {
	t.Polled += next.Polled
	t.Counted = t.Counted || next.Counted
	t.Resets += next.Resets
	t.FailedConnects += next.FailedConnects
	if len(next.Peers) == 0 {
		return t
	}

	var peers []Peer
	index := map[netip.Addr]int{}
	for _, list := range [][]Peer{t.Peers, next.Peers} {
		for _, p := range list {
			i, ok := index[p.Address]
			if !ok {
				index[p.Address] = len(peers)
				peers = append(peers, p)
				continue
			}
			peers[i].RoundTripSum += p.RoundTripSum
			peers[i].Samples += p.Samples
			peers[i].Retransmissions += p.Retransmissions
			peers[i].Connections = max(peers[i].Connections, p.Connections)
		}
	}

	t.Peers = peers
	return t
}

// maxPeers bounds the memory of an instance's history.
const maxPeers = 8

// Slowest keeps the peers with the highest round-trip times and combines the others into one entry.
func (t PeerTraffic) Slowest() PeerTraffic {
	if len(t.Peers) <= maxPeers {
		return t
	}

	sorted := slices.SortedStableFunc(slices.Values(t.Peers), func(a, b Peer) int {
		return cmp.Compare(b.RoundTrip(), a.RoundTrip())
	})
	var rest Peer
	t.Peers = make([]Peer, 0, maxPeers)
	for _, p := range sorted {
		if p.Address.IsValid() && len(t.Peers) < maxPeers-1 {
			t.Peers = append(t.Peers, p)
			continue
		}
		rest.RoundTripSum += p.RoundTripSum
		rest.Samples += p.Samples
		rest.Connections += p.Connections
		rest.Retransmissions += p.Retransmissions
	}

	t.Peers = append(t.Peers, rest)
	return t
}
