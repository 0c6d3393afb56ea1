package trendbook

import (
	"cmp"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/database/locktree"
)

// maxChain is the number of sessions that a step keeps of a blocking chain.
const maxChain = 6

// maxSenders is the number of senders that a step keeps, and maxAdvisory that of the waits for advisory locks.
const (
	maxSenders  = 12
	maxAdvisory = 16
)

func sessionSummaryOf(in *state.InstanceStatus) trend.SessionSummary {
	s := in.Sessions
	if s == nil {
		return trend.SessionSummary{Holders: trend.HoldersOf(in)}
	}
	out := trend.SessionSummary{Silent: s.Silent, Unreadable: s.Unreadable, Notes: s.Notes, Access: s.Access}

	out.Senders = slices.Clone(s.Logins)
	if in.Active != nil {
		out.Standby = in.Active.AwaitedStandby
		out.Tasks = in.Active.Tasks
	}

	out.Holders = trend.HoldersOf(in)
	out.Ended = s.Ended
	if s.Blocking != nil {
		b := *s.Blocking
		b.Chain = advisoryLast(b.Chain)
		b.Chain = slices.Clone(b.Chain[:min(len(b.Chain), maxChain)])
		for i := range b.Chain {
			b.Chain[i].EndCommand = "" // the ID may belong to another session by the time it is read
		}
		out.Blocking = &b
	}
	for _, x := range s.List {
		if x.Digest != "" {
			out.Senders = state.AddSender(out.Senders, state.Sender{Of: x.Digest, User: x.User, Application: x.Application, Count: 1})
		}
		if len(out.Advisory) < maxAdvisory && locktree.IsAdvisory(x) {
			out.Advisory = append(out.Advisory, x.Digest)
		}
		if x.TransactionAge >= trend.Step && (out.Oldest == nil || x.TransactionAge > out.Oldest.TransactionAge) {
			out.Oldest = new(x)
		}
		unread := x.Digest == "" && x.State == state.SessionRunning && x.Age >= time.Second
		if unread {
			out.Unread = trend.OlderUnread(out.Unread, new(x))
		}
	}
	return out
}

// advisoryLast keeps a leader election from displacing other trees in a shortened chain.
func advisoryLast(chain []state.ChainLink) []state.ChainLink {
	var first, last []state.ChainLink
	for _, tree := range locktree.Trees(chain) {
		if locktree.IsAdvisory(tree[len(tree)-1].Session) {
			last = append(last, tree...)
		} else {
			first = append(first, tree...)
		}
	}
	return append(first, last...)
}

// topSenders sorts all.
func topSenders(all []state.Sender) []state.Sender {
	slices.SortStableFunc(all, func(a, b state.Sender) int { return cmp.Compare(b.Count, a.Count) })
	return slices.Clone(all[:min(len(all), maxSenders)])
}
