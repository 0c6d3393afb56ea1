package trendbook

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// roundTrips corrects the kernel's round-trip times. An idle connection keeps its last estimate, so after a network
// problem, an unused pool would report that problem for as long as it stays open.
type roundTrips struct {
	// recent combines the remote peers of the latest step in which sockets were read.
	recent state.Peer
}

// current limits the mean of all connections to the mean of those in use. It returns 0 if none is in use.
func (r *roundTrips) current(all time.Duration, traffic state.PeerTraffic) time.Duration {
	if traffic.Polled > 0 {
		r.recent = state.Peer{}
		for _, p := range traffic.Peers {
			r.recent.Connections += p.Connections
			r.recent.RoundTripSum += p.RoundTripSum
			r.recent.Samples += p.Samples
		}
	}
	if r.recent.Connections == 0 {
		return all
	}
	return min(all, r.recent.RoundTrip())
}
