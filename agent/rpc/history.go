package rpc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/storage/history"
)

// History implements agentpb.AgentServer.
func (s *Server) History(ctx context.Context, r *agentpb.HistoryRequest) (*agentpb.HistoryReply, error) {
	since := TimeOf(r.GetSince())
	until := TimeOf(r.GetUntil())
	if length := until.Sub(since); since.IsZero() || until.IsZero() || length <= 0 || length > maxSince {
		return nil, StatusOf(reject.Invalid(fmt.Errorf("invalid time range from %v to %v: it must be positive and at most %v",
			r.GetSince().AsTime(), r.GetUntil().AsTime(), maxSince)))
	}

	id := r.GetInstance()
	var probe *state.Active
	// An instance that no longer exists, for example after a pod kill, still has a history under its ID.
	if snap, err := s.briefSnapshot(); err == nil {
		if in, err := snap.Find(id); err == nil {
			id = in.ID
			probe = in.Active
		}
	}

	if !r.GetWorkload() { // a comparison reads many instances, and not their peer traffic
		s.Agent.Usage.WatchPeers(id)
		s.Agent.Lanes.Watch(id, time.Now())
	}

	h, err := s.Agent.Trends.History(id)
	if errors.Is(err, trendbook.ErrUnknown) {
		return nil, StatusOf(reject.Refused(err))
	}
	if err != nil {
		return nil, StatusOf(err)
	}
	// Only a comparison reads the disk, because guards must not wait for it.
	if r.GetWorkload() {
		h, since, until = s.Agent.comparedPeriod(ctx, h, since, until)
	}

	reply := historyToPB(h, since, until, usesKubectl(ctx))
	s.Agent.removeOwnRequests(id, reply.Steps)
	if r.GetWorkload() {
		reply.Workload = s.Agent.workloadOf(h, since, until)
	}

	reply.Probe = activeToPB(probe)
	return reply, nil
}

// WatchPromotion implements agentpb.AgentServer.
func (s *Server) WatchPromotion(_ context.Context, r *agentpb.WatchPromotionRequest) (*agentpb.WatchPromotionReply, error) {
	id := s.Agent.Snapshots.ResolveID(r.GetInstance())

	s.Agent.Probes.Prober().WatchPromotion(id, r.GetDuration().AsDuration())
	s.Agent.Usage.WatchPeers(id)
	s.Agent.Lanes.Watch(id, time.Now())
	return &agentpb.WatchPromotionReply{}, nil
}

// comparedPeriod returns the steps that a diagnosis of the same period has, and their edges.
func (a *Components) comparedPeriod(
	ctx context.Context, h trendbook.History, since, until time.Time,
) (_ trendbook.History, from, to time.Time) {
	q := history.Query{From: since, To: until, Past: until.Before(h.Points[len(h.Points)-1].Start)}
	q.Identity = trendbook.Identity{Key: h.Key, ID: h.ID, Engine: h.Engine, Owner: h.Owner, Rules: h.Rules}
	isFine := func(s trend.Summary) bool { return s.Length <= trend.MaxGap && !s.Start.After(since) }
	if !q.Past && slices.ContainsFunc(h.Points, isFine) {
		return h, since, until
	}

	p, _ := a.Archive.Read(ctx, q) // missing steps show as a gap
	if len(p.Points) == 0 {
		return h, since, until
	}
	return p.History, p.From, p.To
}

// historyToPB converts the part of a history between since and until.
func historyToPB(h trendbook.History, since, until time.Time, kubectl bool) *agentpb.HistoryReply {
	r := &agentpb.HistoryReply{Instance: sanitizeUTF8(h.ID), Engine: h.Engine, Remembered: timeToPB(h.Points[0].Start)}
	h.Points = slices.DeleteFunc(h.Points, func(p trend.Summary) bool { return !p.Start.Before(until) })
	r.Steps = StepsToPB(h.Points, since, until)
	r.Roles = rolesToPB(h.Roles, since, until)
	// The result is visible to all users who can read the experiment's namespace. Statement text is more
	// restricted, so findings identify a digest only by its ID.
	h.Texts = nil
	h.Current = trend.Summary{} // it can be later than until
	if len(r.Steps) > 0 {
		o := explain.Options{Now: until, Since: until.Sub(since), Kubectl: kubectl}
		r.Findings = PageToPB(explain.Explain(h, o)).Findings
	}
	return r
}

func StepsToPB(all []trend.Summary, since, until time.Time) (steps []*agentpb.HistoryStep) {
	for i := range all {
		if p := &all[i]; p.End().After(since) && p.Start.Before(until) {
			steps = append(steps, stepToPB(p))
		}
	}
	return steps
}

// quantileToPB limits an estimate from a histogram's bucket to the time of all calls, which none of them can exceed.
func quantileToPB(estimate time.Duration, calls trend.Counts) *durationpb.Duration {
	if calls.Busy > 0 {
		estimate = min(estimate, calls.Busy)
	}
	return durationpb.New(estimate)
}

func stepToPB(p *trend.Summary) *agentpb.HistoryStep {
	s := &agentpb.HistoryStep{
		Start: timeToPB(p.Start), Length: durationpb.New(p.Length), Statements: p.Statements, Calls: p.Total.Calls, Errors: p.Total.Errors,
		P50: quantileToPB(p.P50, p.Total), P99: quantileToPB(p.P99, p.Total),
		Connections: int32(p.Connections), Restarts: int32(p.Restarts), OomKills: p.OOMKills,
		ErrorCodes: map[string]uint64{}, Waits: waitsToPB(p.Waits), Unread: unreadToPB(p.Unread),
	}
	s.PeerTraffic = peerTrafficToPB(p.PeerTraffic)
	s.OldestRunning = durationpb.New(p.OldestAtWork)
	if p.Statements {
		// Send an empty split if no statement finished. A missing split means that it is unknown.
		s.TimeSplit = cmp.Or(timeSplitToPB(p.Total.Time), &agentpb.TimeSplit{})
		s.Abandoned = p.Total.Abandoned
	}

	if p.Statements && p.OldestAtWork >= time.Second {
		s.Load = timeSplitToPB(p.LoadSplit)
	}

	for _, c := range p.Codes {
		s.ErrorCodes[sanitizeUTF8(c.Code)] += c.Count
	}
	if p.CPU.Known {
		s.CpuUsed = durationpb.New(p.CPU.Total)
	}
	if p.Limits.Known {
		s.MemoryInUseBytes = &p.Limits.MemoryInUse
	}

	if p.Replication.Known {
		s.Replication = &agentpb.CountedReplication{Delay: durationpb.New(p.Replication.Delay), Bytes: p.Replication.Bytes}
	}
	return s
}

// rolesToPB converts the roles that an instance had between since and until.
func rolesToPB(all []trendbook.RoleStep, since, until time.Time) (roles []*agentpb.RoleStep) {
	for i, x := range all {
		held := i+1 == len(all) || all[i+1].Since.After(since)
		if held && x.Since.Before(until) {
			roles = append(roles, roleToPB(x))
		}
	}
	return roles
}

func roleToPB(x trendbook.RoleStep) *agentpb.RoleStep {
	s := &agentpb.RoleStep{Since: timeToPB(x.Since), After: timeToPB(x.After), Role: x.Role}
	if x.Known {
		s.Up = &x.Up
	}
	return s
}

// StatusToPB converts a snapshot and adds each instance's current load and resize progress.
func (a *Components) StatusToPB(snap *state.Snapshot) *agentpb.StatusReply {
	r := SnapshotToPB(snap)
	r.FixedResources = a.Kubelet.FixedResources()
	r.IdleVolumes = a.IdleVolumes.All()
	r.PodMemory = a.Autoscale.PodMemory()
	r.KubeletBypass = &agentpb.KubeletBypass{PodUids: a.Resizes.BypassedPods()}
	r.FormerInstances = a.formerInstances(snap)
	var steps []trend.Summary
	for i := range snap.Instances {
		in := &snap.Instances[i]
		steps = a.Trends.AppendSince(steps[:0], in.ID, snap.Time.Add(-recentPeriod), explain.ComparedSteps)
		r.Instances[i].Recent = recentToPB(in, steps)
		if in.Declared != nil && len(steps) > 0 {
			r.Instances[i].Recent.ShardLoad = explain.RecentShardLoad(in.Engine, steps, snap.Time)
		}

		r.Instances[i].Volumes = a.Volumes.Of(in)
		r.Instances[i].Profile = a.usageProfile(in)
		if p, ok := a.Trends.Last(snap.Instances[i].ID); ok {
			r.Instances[i].Load = loadToPB(&p)
		}
		r.Instances[i].Resizing = resizingToPB(a.Resizes.Status(&snap.Instances[i]))
	}
	return r
}

func loadToPB(p *trend.Summary) *agentpb.Load {
	l := &agentpb.Load{}
	if p.Statements {
		l.StatementsPerSecond = new(p.Rate(p.Total.Calls))
		if !p.ErrorsUnknown() {
			l.ErrorsPerSecond = new(p.Rate(p.Total.Errors))
		}
		if p.Total.Calls > 0 {
			l.P99 = quantileToPB(p.P99, p.Total)
		}
	}

	if p.Replication.Known {
		l.ReplicationDelay = durationpb.New(p.Replication.Delay)
	}
	if p.CPU.Known {
		cores := p.Load(p.CPU.Total)
		l.CpuCores = &cores
	}
	return l
}

// Measured returns the same steps that History returns to a controller, for the agent's own guards.
func (a *Components) Measured(id string, since, until time.Time) []measure.Measured {
	h, err := a.Trends.History(id)
	if err != nil {
		return nil // the instance has no history yet
	}
	steps := StepsToPB(h.Points, since, until)
	a.removeOwnRequests(id, steps)
	return measure.Steps(&agentpb.HistoryReply{Steps: steps, Roles: rolesToPB(h.Roles, since, until)})
}

// removeOwnRequests leaves in the steps only the calls that the agent cannot have sent for a resize.
func (a *Components) removeOwnRequests(id string, steps []*agentpb.HistoryStep) {
	for _, s := range steps {
		start := s.GetStart().AsTime()
		s.Calls -= min(s.Calls, a.Resizes.OwnRequests(id, start, start.Add(s.GetLength().AsDuration())))
		s.Errors = min(s.Errors, s.Calls)
	}
}
