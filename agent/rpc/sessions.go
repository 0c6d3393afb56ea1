package rpc

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/agent/node/policy"
	"github.com/mooring-dev/mooring/agent/node/reject"
)

func sessionsPolicyOf(p *agentpb.SessionsPolicy) (state.SessionsPolicy, error) {
	if p == nil {
		return state.SessionsPolicy{}, nil
	}
	sessions, err := policy.Sessions{
		LongTransaction: p.GetLongTransaction().AsDuration(), LoadMetrics: p.GetLoadMetrics(),
		CheckAccess: p.GetCheckAccess(), ExpectedUsers: p.GetExpectedUsers(), ExpectedNetworks: p.GetExpectedNetworks(),
	}.Parse()
	sessions.LongTransactionOmitted = p.GetLongTransactionOmitted()
	sessions.LoadMetricsOmitted = p.GetLoadMetricsOmitted()
	return sessions, err
}

// Sessions implements agentpb.AgentServer.
func (s *Server) Sessions(_ context.Context, r *agentpb.SessionsRequest) (*agentpb.SessionsReply, error) {
	snap, err := s.snapshot()
	if err != nil {
		return nil, err
	}

	in, err := snap.Find(r.GetInstance())
	if errors.Is(err, state.ErrUnknownInstance) { // its text lists the instances of other namespaces
		err = fmt.Errorf("%w %q: see mooringctl instances", state.ErrUnknownInstance, r.GetInstance())
	}
	if err != nil {
		return nil, StatusOf(reject.Invalid(err))
	}
	if in.Sessions == nil {
		return nil, StatusOf(reject.Refused(fmt.Errorf(
			"the sessions of %q are unknown: its statements are not monitored (`doctor` shows why), and no login has listed them "+
				"(see spec.probe in the DatabasePolicy, or --probe-logins)", in.ID)))
	}

	reply := sessionsToPB(in)
	for _, x := range s.Agent.Statements.SilentSessions(in) {
		reply.Sessions = append(reply.Sessions, sessionToPB(x.Session))
		reply.Omitted--
	}

	reply.Time = timeToPB(snap.Time)
	return reply, nil
}

func sessionsToPB(in *state.InstanceStatus) *agentpb.SessionsReply {
	s := in.Sessions
	r := &agentpb.SessionsReply{
		Instance: sanitizeUTF8(in.ID), Name: sanitizeUTF8(in.Name), Engine: string(in.Engine),
		Omitted: int32(s.Omitted), LoadPeriod: durationpb.New(s.LoadPeriod),
		Notes: slices.Concat(s.Notes, explain.UnknownSessions(in.Engine, s.Silent, s.Unreadable)),
	}
	for _, x := range s.List {
		r.Sessions = append(r.Sessions, sessionToPB(x))
	}

	for _, x := range trend.Appliers(in) {
		// Without the statement probe, the list is the server's own.
		r.Sessions = slices.DeleteFunc(r.Sessions, func(o *agentpb.Session) bool { return o.GetId() == x.ID })
		r.Sessions = append(r.Sessions, sessionToPB(x))
	}

	r.Blocking = blockingToPB(s.Blocking)
	r.Load = namedLoadToPB(s.Load, s.LoadPeriod)
	r.Ended = endedToPB(s.RecentlyEnded)
	return r
}

func blockingToPB(b *state.Blocking) *agentpb.Blocking {
	if b == nil {
		return nil
	}
	r := &agentpb.Blocking{Time: timeToPB(b.Time), Guess: b.Guess, Waiting: int32(b.Waiting)}
	for _, l := range b.Chain {
		r.Chain = append(r.Chain, &agentpb.ChainLink{Session: sessionToPB(l.Session), Depth: int32(l.Depth), EndCommand: l.EndCommand})
	}
	return r
}

func namedLoadToPB(all []state.NamedLoad, period time.Duration) (r []*agentpb.SessionLoad) {
	for _, l := range all {
		average := l.Time.Seconds() / period.Seconds()
		r = append(r, &agentpb.SessionLoad{Dimension: l.Dimension, Name: sanitizeUTF8(l.Name), Sessions: average})
	}
	return r
}

func sessionToPB(s state.Session) *agentpb.Session {
	r := &agentpb.Session{
		Id: s.ID, State: s.State, User: s.User, Database: s.Database, Application: s.Application, Client: s.Client,
		Digest: s.Digest, Text: sanitizeUTF8(s.Text), Wait: s.Wait,
	}
	if s.Age > 0 {
		r.Age = durationpb.New(s.Age)
	}
	if s.TransactionAge > 0 {
		r.TransactionAge = durationpb.New(s.TransactionAge)
	}
	return r
}
