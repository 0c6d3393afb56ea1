package policy

import (
	"slices"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func sessionsOf(s *v1alpha1.SessionsSpec) *agentpb.SessionsPolicy {
	if s == nil {
		return nil
	}

	out := &agentpb.SessionsPolicy{LongTransaction: durationpb.New(state.DefaultLongTransaction)}
	out.LongTransactionOmitted = s.LongTransaction == nil
	out.LoadMetricsOmitted = s.LoadMetrics == nil
	if s.LongTransaction != nil {
		out.LongTransaction = durationpb.New(s.LongTransaction.Duration)
	}

	for _, d := range s.LoadMetrics {
		out.LoadMetrics = append(out.LoadMetrics, string(d))
	}
	if e := s.Expected; e != nil {
		out.CheckAccess = true
		out.ExpectedUsers = slices.Clone(e.Users)
		out.ExpectedNetworks = slices.Clone(e.Networks)
	}
	return out
}
