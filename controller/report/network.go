package report

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/guard"
)

// StepsWithNetwork is like Steps, but adds the network metrics. members are the IP addresses of the
// database pods, whose connections carry replication and are not clients.
func StepsWithNetwork(h *agentpb.HistoryReply, members []string) []guard.Measured {
	steps := guard.Steps(h)
	for i := range steps {
		addNetwork(&steps[i].Step, h.GetSteps()[i].GetPeerTraffic(), members)
	}
	return steps
}

func addNetwork(s *guard.Step, t *agentpb.PeerTraffic, members []string) {
	if t == nil || s.Seconds <= 0 {
		return
	}
	f := s.Figures
	if t.Resets != nil {
		f[guard.Resets], f[guard.FailedConnects] = float64(t.GetResets())/s.Seconds, float64(t.GetFailedConnects())/s.Seconds
	}
	polled := t.GetPolled().AsDuration().Seconds()
	if polled <= 0 {
		return
	}
	f[guard.RemoteClients], f[guard.Retransmissions] = 0, 0
	for _, p := range t.GetPeers() {
		if slices.Contains(members, p.GetAddress()) {
			continue
		}
		f[guard.RemoteClients] += float64(p.GetConnections())
		f[guard.Retransmissions] += float64(p.GetRetransmissions()) / polled
		if p.RoundTrip != nil {
			f[guard.RoundTrip] = max(f[guard.RoundTrip], p.GetRoundTrip().AsDuration().Seconds())
		}
	}
}
