package report

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/measure"
)

// StepsWithNetwork is like Steps, but adds the network metrics. members are the IP addresses of the
// database pods, whose connections carry replication and are not clients.
func StepsWithNetwork(h *agentpb.HistoryReply, members []string) []measure.Measured {
	steps := measure.Steps(h)
	for i := range steps {
		addNetwork(&steps[i].Step, h.GetSteps()[i].GetPeerTraffic(), members)
	}
	return steps
}

func addNetwork(s *measure.Step, t *agentpb.PeerTraffic, members []string) {
	if t == nil || s.Seconds <= 0 {
		return
	}

	f := s.Figures
	if t.Resets != nil {
		f[measure.Resets] = float64(t.GetResets()) / s.Seconds
		f[measure.FailedConnects] = float64(t.GetFailedConnects()) / s.Seconds
	}

	polled := t.GetPolled().AsDuration().Seconds()
	if polled <= 0 {
		return
	}

	f[measure.RemoteClients] = 0
	f[measure.Retransmissions] = 0
	for _, p := range t.GetPeers() {
		if slices.Contains(members, p.GetAddress()) {
			continue
		}
		f[measure.RemoteClients] += float64(p.GetConnections())
		f[measure.Retransmissions] += float64(p.GetRetransmissions()) / polled
		if p.RoundTrip != nil {
			f[measure.RoundTrip] = max(f[measure.RoundTrip], p.GetRoundTrip().AsDuration().Seconds())
		}
	}
}
