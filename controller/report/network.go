package report

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/agentpb"
)

// StepsWithNetwork is like Steps, but adds the network metrics. members are the IP addresses of the
// database pods, whose connections carry replication and are not clients.
func StepsWithNetwork(h *agentpb.HistoryReply, members []string) []Measured {
	steps := Steps(h)
	for i := range steps {
		addNetwork(&steps[i].Step, h.GetSteps()[i].GetPeerTraffic(), members)
	}
	return steps
}

func addNetwork(s *Step, t *agentpb.PeerTraffic, members []string) {
	if t == nil || s.Seconds <= 0 {
		return
	}
	f := s.Figures
	if t.Resets != nil {
		f[Resets], f[FailedConnects] = float64(t.GetResets())/s.Seconds, float64(t.GetFailedConnects())/s.Seconds
	}
	polled := t.GetPolled().AsDuration().Seconds()
	if polled <= 0 {
		return
	}
	f[RemoteClients], f[Retransmissions] = 0, 0
	for _, p := range t.GetPeers() {
		if slices.Contains(members, p.GetAddress()) {
			continue
		}
		f[RemoteClients] += float64(p.GetConnections())
		f[Retransmissions] += float64(p.GetRetransmissions()) / polled
		if p.RoundTrip != nil {
			f[RoundTrip] = max(f[RoundTrip], p.GetRoundTrip().AsDuration().Seconds())
		}
	}
}
