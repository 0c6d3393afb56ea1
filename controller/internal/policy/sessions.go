package policy

import (
	"slices"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/agentpb"
	"github.com/mooring-dev/mooring/agent/state"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

func sessionsOf(s *v1alpha1.SessionsSpec) *agentpb.SessionsPolicy {
	if s == nil {
		return nil
	}
	out := &agentpb.SessionsPolicy{LongTransaction: durationpb.New(state.DefaultLongTransaction)}
	if s.LongTransaction != nil {
		out.LongTransaction = durationpb.New(s.LongTransaction.Duration)
	}
	for _, d := range s.LoadMetrics {
		out.LoadMetrics = append(out.LoadMetrics, string(d))
	}
	if e := s.Expected; e != nil {
		out.CheckAccess, out.ExpectedUsers, out.ExpectedNetworks = true, slices.Clone(e.Users), slices.Clone(e.Networks)
	}
	return out
}

// hasSessions reports whether an agent has received the session settings. An older agent drops them.
func hasSessions(s *agentpb.StatusReply, want *agentpb.Policy) bool {
	wanted := map[string]bool{}
	for _, d := range want.GetInstances() {
		wanted[d.GetPodUid()] = d.GetSessions() != nil
	}
	return !slices.ContainsFunc(s.GetInstances(), func(in *agentpb.Instance) bool {
		return wanted[in.GetPodUid()] && in.GetPolicy() != "" && !in.GetSessionsPolicy()
	})
}
