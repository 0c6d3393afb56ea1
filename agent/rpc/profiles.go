package rpc

import (
	"cmp"
	"context"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/resources/admission"
	"github.com/mooring-dev/mooring/agent/resources/profile"
)

// Profile implements agentpb.AgentServer.
func (s *Server) Profile(_ context.Context, r *agentpb.ProfileRequest) (*agentpb.ProfileReply, error) {
	snap, err := s.snapshot()
	if err != nil {
		return nil, err
	}

	in, err := snap.Find(r.GetInstance())
	if err != nil {
		return nil, StatusOf(reject.Invalid(err))
	}

	week, err := s.Agent.Profiles.Book().Profile(in.ID)
	if err != nil {
		return nil, StatusOf(reject.Refused(err))
	}

	reply := &agentpb.ProfileReply{
		Instance: sanitizeUTF8(in.ID), Name: sanitizeUTF8(in.Name), Engine: string(in.Engine), Time: timeToPB(snap.Time),
		CpuMillicores: in.Resources.CPUMillicores, MemoryLimitBytes: in.Resources.MemoryLimitBytes,
	}
	for res := range profile.ResourceCount {
		pb := &agentpb.ProfiledResource{Name: res.String(), KnownHours: int32(week.Known(res))}
		for _, h := range week.Resources[res] {
			pb.Hours = append(pb.Hours, &agentpb.ProfiledHour{Known: h.Known(), Minutes: h.Minutes, P50: h.P50, P95: h.P95, Max: h.Max})
		}
		reply.Resources = append(reply.Resources, pb)
	}
	return reply, nil
}

// Advise implements agentpb.AgentServer.
func (s *Server) Advise(_ context.Context, r *agentpb.AdviseRequest) (*agentpb.AdviseReply, error) {
	snap, err := s.snapshot()
	if err != nil {
		return nil, err
	}

	only, err := instanceFilter(snap, r.GetInstance())
	if err != nil {
		return nil, err
	}

	book := s.Agent.Profiles.Book()
	reply := &agentpb.AdviseReply{NodeName: snap.NodeName, Time: timeToPB(snap.Time)}
	subjects := admission.Subjects(snap)
	for i := range snap.Instances {
		in := &snap.Instances[i]
		if n := book.Known(in.ID); n < profile.WholeWeek && (only == "" || only == in.ID) {
			reply.Young = append(reply.Young, &agentpb.YoungProfile{Instance: sanitizeUTF8(in.ID), KnownHours: int32(n)})
		}
	}

	if sum := book.Together(subjects); sum.Instances > 0 {
		reply.Together = &agentpb.NeedTogether{
			Instances: int32(sum.Instances), CpuMillicores: sum.Peak, Hour: int32(sum.Hour), PeaksMillicores: sum.Peaks,
		}
	}

	all := book.Advise(subjects, only, r.GetEarly())
	profile.Sort(all)
	for _, a := range all {
		if a.Kind == profile.Raise {
			a.Evidence = append(a.Evidence, s.Agent.Admission.RaiseLimit(snap, a)...)
		}
		reply.Advice = append(reply.Advice, &agentpb.Advice{
			Instance: sanitizeUTF8(a.Instance), Kind: string(a.Kind), Resource: a.Resource.String(), Limit: a.Limit, Proposed: a.Proposed,
			Partner: sanitizeUTF8(a.Partner), Complement: a.Complement, Evidence: sanitizeAllUTF8(a.Evidence),
		})
	}
	return reply, nil
}

// usageProfile returns nil for an instance that the agent only monitors.
func (a *Components) usageProfile(in *state.InstanceStatus) *agentpb.UsageProfile {
	if in.MonitoredOnly() {
		return nil
	}

	usage := a.Profiles.Book().Usage(in.ID)
	advice := cmp.Or(in.Advice, &state.Advice{})

	reply := &agentpb.UsageProfile{
		KnownHours:          int32(usage.KnownHours),
		PeakMillicores:      usage.PeakMillicores,
		PeakMemoryBytes:     usage.PeakMemoryBytes,
		PeakWorkingSetBytes: usage.PeakWorkingSetBytes,
		AdvisedMillicores:   advice.CPUMillicores,
		AdvisedMemoryBytes:  advice.MemoryBytes,
		Partner:             sanitizeUTF8(advice.Partner),
		Complement:          advice.Complement,
		LoadType:            string(usage.Load),
	}

	for _, day := range usage.Days {
		reply.Days = append(reply.Days, &agentpb.UsageDay{
			Day:           day.Number,
			CpuMillicores: day.CPUMillicores,
			MemoryBytes:   day.MemoryBytes,
			VolumeBytes:   day.VolumeBytes,
		})
	}

	return reply
}
