package rpc

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/node/collect"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/agent/statements/record"
	"github.com/mooring-dev/mooring/agent/storage/recordstore"
)

// These limit a reply, which gRPC clients accept up to 4 MiB.
const (
	maxFoundRecords = 2000
	maxFoundBytes   = 3 << 20
)

var ErrRecordsOff = errors.New("records are not kept on this node: start the agent with --records-mib and --history-mib above 0")

// recordsServer serves the stored records on the node's socket and to controllers.
type recordsServer struct {
	agentpb.UnimplementedStoredRecordsServer
	agent *Components
}

// SearchRecords implements agentpb.StoredRecordsServer.
func (s recordsServer) SearchRecords(ctx context.Context, r *agentpb.SearchRecordsRequest) (*agentpb.SearchRecordsReply, error) {
	reply, err := s.agent.searchRecords(ctx, r)
	if err != nil {
		return nil, StatusOf(err)
	}
	return reply, nil
}

func (a *Components) searchRecords(ctx context.Context, r *agentpb.SearchRecordsRequest) (*agentpb.SearchRecordsReply, error) {
	if err := agentpb.CheckSearch(r.GetFilter(), r.GetGroupBy()); err != nil {
		return nil, reject.Invalid(err)
	}
	if a.Archive.Records() == nil {
		return nil, reject.Refused(ErrRecordsOff)
	}
	notBefore := TimeOf(r.GetNotBefore())
	x, found := a.Archive.Find(selectedBy(ctx, r))
	snap := a.Snapshots.Latest()
	if !found || snap == nil {
		return nil, reject.Refused(fmt.Errorf("the agent has no records of pod %q: it has not found a database server there", r.GetPod()))
	}
	in, _ := snap.Find(x.ID) // it is nil while the server is down
	if r.GetNoText() && in == nil {
		a.Archive.HideTexts(x)
	}
	q := recordstore.Query{
		Key: x.Key, Since: slices.MaxFunc([]time.Time{TimeOf(r.GetSince()), notBefore}, time.Time.Compare), Until: TimeOf(r.GetUntil()),
		Running: r.GetRunning(), Slowest: r.GetSlowest(), NoText: x.NoText || r.GetNoText() && in == nil,
		Filter: r.GetFilter(), Limit: int(min(r.GetLimit(), maxFoundRecords)), GroupBy: r.GetGroupBy(),
		After: r.GetAfter(), Uncounted: r.GetUncounted(),
	}
	needsRules := a.needsRules(x.ID, &q)
	q.OmitsGap = func(g recordstore.Gap) bool {
		return precedesInstance(g, x) || g.Reason == record.GapUnresolved && !needsRules
	}
	if in != nil && in.Active != nil {
		q.OwnDigests = in.Active.Digests
	}

	result := a.Archive.SearchRecords(ctx, q)
	reply := foundToPB(result, x, a.Config.NodeName)
	if err := a.Archive.Err(); err != nil {
		reply.Notes = append(reply.Notes, err.Error())
	}

	addGap := func(reason string, until time.Time) {
		reply.Gaps = append(reply.Gaps, &agentpb.RecordGap{Reason: reason, Since: timeToPB(q.Since), Until: timeToPB(until)})
	}
	if x.First.After(q.Since) {
		addGap(agentpb.GapUnmonitored, x.First)
	}
	digestsOff := in != nil && in.Declared != nil && in.Declared.Statements.DigestsOff
	if digestsOff && q.Filter.GetRule() != "" {
		addGap(agentpb.GapTextless, q.Until)
	}
	if (q.NoText || digestsOff) && (q.Filter.GetTable() != "" || slices.Contains(q.GroupBy, agentpb.ByTable)) {
		addGap(agentpb.GapTextless, q.Until)
	}
	if in != nil && in.Statements == nil {
		addGap(agentpb.GapOff, q.Until)
	}
	reply.Gaps = append(reply.Gaps, a.UnrecordedKinds(x, in, &q)...)

	if in != nil {
		reply.Notes = append(reply.Notes, a.Statements.Unrecorded(in, q.Filter.GetTraceId() != "")...)

		reply.NoTraces = !a.Statements.ReadsTraces()
		if in.Statements != nil {
			reply.SlowThreshold = durationpb.New(in.Statements.Threshold)
		}
	}
	return reply, nil
}

// precedesInstance reports whether a gap is an agent's downtime that ended when the instance was first seen.
func precedesInstance(g recordstore.Gap, x trendbook.Identity) bool {
	// The agent that stopped can have seen the instance for this long after the gap's start.
	lastTick := g.Since.Add(collect.TickSaveInterval)

	return g.Reason == record.GapStopped && x.First.After(lastTick) && g.Until.Before(x.First.Add(2*trend.Step))
}

func foundToPB(found recordstore.Result, x trendbook.Identity, node string) *agentpb.SearchRecordsReply {
	reply := &agentpb.SearchRecordsReply{Matched: found.Matched, Groups: found.Groups, More: new(found.More)}

	size := 0
	for _, rec := range found.Records {
		rec.Node = node
		rec.Namespace = x.Owner.Namespace
		rec.Pod = x.Owner.Pod
		rec.Instance = x.ID
		rec.Engine = x.Engine
		out := recordToPB(record.Delivery{Record: rec})
		for u := range rec.Tables.All() {
			out.Tables = append(out.Tables, sanitizeUTF8(u.String()))
		}

		size += proto.Size(out)
		if size > maxFoundBytes {
			reply.More = new(true)
			break
		}

		reply.Records = append(reply.Records, out)
	}
	for _, g := range found.Groups {
		g.Text = sqltext.Shorten(g.Text, DefaultTextBytes)
		for i := range g.Keys {
			g.Keys[i] = sanitizeUTF8(g.Keys[i])
		}
	}
	for _, g := range found.Gaps {
		reply.Gaps = append(reply.Gaps, &agentpb.RecordGap{
			Kind: g.Kind, Reason: g.Reason, Count: g.Count, Since: timeToPB(g.Since), Until: timeToPB(g.Until),
		})
	}
	return reply
}
