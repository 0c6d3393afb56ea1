package guard

import (
	"errors"
	"strconv"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/measure"
)

// networkMetric returns the metric that a network guard monitors, or "" for other guards.
func networkMetric(f crdtypes.GuardFigure) measure.Figure {
	switch f {
	case crdtypes.GuardRoundTrip:
		return measure.RoundTrip
	case crdtypes.GuardRetransmissions:
		return measure.Retransmissions
	case crdtypes.GuardResets:
		return measure.Resets
	case crdtypes.GuardFailedConnects:
		return measure.FailedConnects
	}
	return ""
}

// setNetwork sets a network limit. It fails if the agent cannot measure the metric.
func setNetwork(s *crdtypes.GuardStatus, g *crdtypes.GuardLimit, before []measure.Measured) error {
	switch {
	case g.MaxRoundTrip != nil:
		s.Figure = crdtypes.GuardRoundTrip
		s.Limit = string(*g.MaxRoundTrip)
	case g.MaxRetransmissions != nil:
		s.Figure = crdtypes.GuardRetransmissions
		s.Limit = strconv.Itoa(int(*g.MaxRetransmissions))
	case g.MaxResets != nil:
		s.Figure = crdtypes.GuardResets
		s.Limit = strconv.Itoa(int(*g.MaxResets))
	case g.MaxFailedConnects != nil:
		s.Figure = crdtypes.GuardFailedConnects
		s.Limit = strconv.Itoa(int(*g.MaxFailedConnects))
	}

	if s.Figure == crdtypes.GuardResets || s.Figure == crdtypes.GuardFailedConnects {
		if _, known := mean(before, networkMetric(s.Figure)); !known {
			return errors.New("resets and failed connects are not measured: this requires a pod without hostNetwork")
		}
		return nil
	}

	switch clients, polled := mean(before, measure.RemoteClients); {
	case !polled:
		return errors.New("client connections are not measured yet: retry in 30 seconds")
	case clients == 0 && s.Busy:
		return errors.New("no lasting client connection from outside the pod was seen, so the network to its clients cannot be measured")
	}
	return nil
}
