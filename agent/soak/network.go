package soak

import (
	"errors"
	"strconv"

	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// networkMetric returns the metric that a network guard monitors, or "" for other guards.
func networkMetric(f v1alpha1.GuardFigure) Figure {
	switch f {
	case v1alpha1.GuardRoundTrip:
		return RoundTrip
	case v1alpha1.GuardRetransmissions:
		return Retransmissions
	case v1alpha1.GuardResets:
		return Resets
	case v1alpha1.GuardFailedConnects:
		return FailedConnects
	}
	return ""
}

// setNetwork sets a network limit. It fails if the agent cannot measure the metric.
func setNetwork(s *v1alpha1.GuardStatus, g *v1alpha1.GuardLimit, before []Measured) error {
	switch {
	case g.MaxRoundTrip != nil:
		s.Figure, s.Limit = v1alpha1.GuardRoundTrip, string(*g.MaxRoundTrip)
	case g.MaxRetransmissions != nil:
		s.Figure, s.Limit = v1alpha1.GuardRetransmissions, strconv.Itoa(int(*g.MaxRetransmissions))
	case g.MaxResets != nil:
		s.Figure, s.Limit = v1alpha1.GuardResets, strconv.Itoa(int(*g.MaxResets))
	case g.MaxFailedConnects != nil:
		s.Figure, s.Limit = v1alpha1.GuardFailedConnects, strconv.Itoa(int(*g.MaxFailedConnects))
	}
	if s.Figure == v1alpha1.GuardResets || s.Figure == v1alpha1.GuardFailedConnects {
		if _, known := mean(before, networkMetric(s.Figure)); !known {
			return errors.New("resets and failed connects are not measured: this requires a pod without hostNetwork")
		}
		return nil
	}
	switch clients, polled := mean(before, RemoteClients); {
	case !polled:
		return errors.New("client connections are not measured yet: retry in 30 seconds")
	case clients == 0 && s.Busy:
		return errors.New("no lasting client connection from outside the pod was seen, so the network to its clients cannot be measured")
	}
	return nil
}
