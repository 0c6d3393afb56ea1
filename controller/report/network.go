package report

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/agentpb"
	"github.com/mooring-dev/mooring/agent/soak"
)

// StepsWithNetwork is like Steps, but adds the network metrics. members are the IP addresses of the
// database pods, whose connections carry replication and are not clients.
func StepsWithNetwork(h *agentpb.HistoryReply, members []string) []soak.Measured {
	steps := soak.Steps(h)
	for i := range steps {
		addNetwork(&steps[i].Step, h.GetSteps()[i].GetPeerTraffic(), members)
	}
	return steps
}

func addNetwork(s *soak.Step, t *agentpb.PeerTraffic, members []string) {
	if t == nil || s.Seconds <= 0 {
		return
	}
	f := s.Figures
	if t.Resets != nil {
		f[soak.Resets], f[soak.FailedConnects] = float64(t.GetResets())/s.Seconds, float64(t.GetFailedConnects())/s.Seconds
	}
	polled := t.GetPolled().AsDuration().Seconds()
	if polled <= 0 {
		return
	}
	f[soak.RemoteClients], f[soak.Retransmissions] = 0, 0
	for _, p := range t.GetPeers() {
		if slices.Contains(members, p.GetAddress()) {
			continue
		}
		f[soak.RemoteClients] += float64(p.GetConnections())
		f[soak.Retransmissions] += float64(p.GetRetransmissions()) / polled
		if p.RoundTrip != nil {
			f[soak.RoundTrip] = max(f[soak.RoundTrip], p.GetRoundTrip().AsDuration().Seconds())
		}
	}
}
