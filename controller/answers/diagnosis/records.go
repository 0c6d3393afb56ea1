package diagnosis

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

const defaultRecords = 100

// recordSearch asks the agents of one namespace. They filter, and it merges their replies.
type recordSearch struct {
	agents  Agents
	period  period
	clients clients
	// cursor is nil for the first page.
	cursor *recordCursor
}

// found is the merged result of one request to several servers.
type found struct {
	records []query.Record
	groups  map[string]*agentpb.RecordGroup
	// groupBytes is the size of groups.
	groupBytes int
	matched    uint64
	// more is true if further records follow.
	more bool
	// replies and errs follow the servers. The replies have no records or groups.
	replies []*agentpb.SearchRecordsReply
	errs    []error
}

// RecordsPage is Records with the later pages of an export packed.
func (s Service) RecordsPage(ctx context.Context, namespace string, spec query.RecordsRequest) (*query.Records, error) {
	reply, err := s.Records(ctx, namespace, spec)
	if err != nil {
		return nil, err
	}

	if spec.Records != nil && spec.Records.Uncounted {
		return reply, reply.Pack()
	}
	return reply, nil
}

// Records answers a query of that type.
func (s Service) Records(ctx context.Context, namespace string, spec query.RecordsRequest) (*query.Records, error) {
	filter, err := query.RecordFilter(spec)
	if err != nil {
		return nil, err
	}
	wanted := cmp.Or(spec.Records, &v1alpha1.RecordSearch{})

	cursor, err := parseCursor(wanted.Cursor)
	if err != nil {
		return nil, err
	}
	if cursor != nil && spec.At == nil { // the window must not move between pages
		spec.At = &metav1.Time{Time: cursor.Until}
	}

	if wanted.Execution != nil { // the window finds the node that the pod was on
		spec.At = &metav1.Time{Time: wanted.Execution.Add(time.Minute)}
		spec.WindowSeconds = int32(2 * time.Minute.Seconds())
	}
	current, pods, err := s.Inventory.Servers(ctx, namespace)
	if err != nil {
		return nil, err
	}
	asked := question{v1alpha1.QueryRecords, spec.PeriodRequest}
	p, err := s.periodOf(ctx, namespace, asked)
	if err != nil {
		return nil, err
	}
	former, err := s.formerServers(ctx, namespace, current, p)
	if err != nil {
		return nil, err
	}
	sight, err := s.sightOf(ctx, namespace, p)
	if err != nil {
		return nil, err
	}
	all := recordingServers(current, sight.withUnheardServers(current, former), p)
	selected := selectServers(slices.Clone(all), spec.Selection)
	if err := checkSelection(len(selected), len(selected), namespace, asked); err != nil {
		return nil, err
	}
	r := &agentpb.SearchRecordsRequest{
		Filter: filter, Slowest: wanted.Slowest, Limit: uint32(cmp.Or(wanted.Limit, defaultRecords)), GroupBy: wanted.GroupBy,
		Uncounted: wanted.Uncounted,
	}
	since := p.since
	until := p.until
	if wanted.Execution != nil {
		since = wanted.Execution.Time
		until = wanted.Execution.Add(time.Microsecond)
	} else if wanted.Before != nil && wanted.Before.Time.Before(until) {
		until = wanted.Before.Time
	}
	if cursor != nil {
		since = cursor.Since
		until = cursor.Until
	}

	ctx, cancel := context.WithTimeout(ctx, query.AnswerTime)
	defer cancel()

	x := recordSearch{agents: s.Agents, period: p, clients: indexClients(pods), cursor: cursor}
	result := x.search(ctx, selected, between(r, since, until))
	reply := result.reply(selected, r)
	reply.From = since
	reply.To = until
	reply.MissingNodes = s.missingNodes(spec.Selection, selected, pods)
	if cursor == nil && wanted.Execution == nil {
		sight.addBlindSpots(ctx, reply, selected, filter)
	}
	if len(result.records) > 0 && result.more {
		reply.Next = cursorAfter(cursor, reply, wanted.Slowest).String()
	}

	if cursor == nil && len(result.records) > 0 && (wanted.Execution != nil || filter.GetTraceId() != "") {
		reply.Path = x.follow(ctx, all, result.records[0])
	}
	return reply, nil
}

// recordingServers leaves out the engines without statements, and gives a former server the shard of its pod.
func recordingServers(current, former []inventory.Server, p period) []inventory.Server {
	for i := range former {
		if at := slices.IndexFunc(current, func(x inventory.Server) bool { return x.Pod.Name == former[i].Pod.Name }); at >= 0 {
			former[i].Shard = cmp.Or(former[i].Shard, current[at].Shard)
		}
	}
	return slices.DeleteFunc(slices.Concat(current, former), func(x inventory.Server) bool {
		engine := cmp.Or(state.Engine(x.Instance.GetEngine()), p.engines[x.Policy])
		return engine == state.TiKV || engine == state.PD
	})
}

func between(r *agentpb.SearchRecordsRequest, since, until time.Time) *agentpb.SearchRecordsRequest {
	r.Since = timestamppb.New(since)
	r.Until = timestamppb.New(until)
	return r
}

// concurrentSearches limits the replies in transit by the size that they can have.
func concurrentSearches(r *agentpb.SearchRecordsRequest) int {
	const (
		inTransit = 48 << 20
		maxReply  = 3 << 20
		maxRecord = 8 << 10
	)
	size := min(maxReply, (1+int(r.GetLimit()))*maxRecord)
	if len(r.GetGroupBy()) > 0 {
		size = maxReply
	}
	return min(maxFetches, inTransit/size)
}

// search merges each reply as it arrives, so that a large database needs no more memory than a small one.
func (x recordSearch) search(ctx context.Context, servers []inventory.Server, r *agentpb.SearchRecordsRequest) *found {
	f := &found{
		groups:  map[string]*agentpb.RecordGroup{},
		replies: make([]*agentpb.SearchRecordsReply, len(servers)),
		errs:    make([]error, len(servers)),
	}
	compare := func(a, b query.Record) int {
		if r.GetSlowest() && a.Duration() != b.Duration() {
			return cmp.Compare(b.Duration(), a.Duration())
		}
		return cmp.Or(b.End().Compare(a.End()), cmp.Compare(a.Member, b.Member))
	}
	var mu sync.Mutex
	// cuts has the last record of each reply that lacks further matches.
	var cuts []query.Record
	kube.ParallelizeUpTo(concurrentSearches(r), len(servers), func(i int) {
		reply, err := x.ask(ctx, servers[i], r)

		f.replies[i] = reply
		f.errs[i] = err
		if err != nil {
			return
		}

		mu.Lock()
		defer mu.Unlock()
		f.matched += reply.GetMatched()
		for _, rec := range reply.GetRecords() {
			f.records = append(f.records, x.recordOf(servers[i], rec))
		}
		if len(reply.GetRecords()) > 0 && reply.GetMore() {
			f.more = true
			cuts = append(cuts, f.records[len(f.records)-1])
		}
		slices.SortStableFunc(f.records, compare)
		f.more = f.more || len(f.records) > int(r.GetLimit())
		f.records = slices.Delete(f.records, min(len(f.records), int(r.GetLimit())), len(f.records))
		for _, g := range reply.GetGroups() {
			f.addGroup(g)
		}
		reply.Records = nil
		reply.Groups = nil
	})
	// A reply also has a size limit. The records of others after its end would hide a hole, which the next page skips.
	for _, last := range cuts {
		f.records = slices.DeleteFunc(f.records, func(x query.Record) bool { return compare(x, last) > 0 })
	}
	return f
}

func (x recordSearch) ask(
	ctx context.Context, server inventory.Server, r *agentpb.SearchRecordsRequest,
) (*agentpb.SearchRecordsReply, error) {
	if server.Pod.Spec.NodeName == "" {
		return nil, errNotScheduled
	}
	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()
	r = proto.CloneOf(r)
	r.Namespace = server.Pod.Namespace
	r.Pod = server.Pod.Name
	r.Instance = server.Instance.GetId()
	r.NotBefore = timestamppb.New(x.period.created)
	r.NoText = x.period.hidesTexts(server)
	x.cursor.narrow(r, server.Name)

	return x.agents.SearchRecords(ctx, server.Pod.Spec.NodeName, r)
}

func (x recordSearch) recordOf(server inventory.Server, rec *agentpb.Record) query.Record {
	r := query.Record{Member: server.Name, Shard: server.Shard, Gateway: server.Gateway() || state.Engine(rec.GetEngine()).Gateway()}
	r.Record.Value = rec
	r.Workload = x.clients.workload(rec.GetClient(), r.Start())
	return r
}

func keyOf(keys []string) string { return fmt.Sprintf("%q", keys) }

func (f *found) addGroup(g *agentpb.RecordGroup) {
	// These limit the memory for keys that differ between members.
	const (
		maxGroups     = 10 * v1alpha1.MaxRecords
		maxGroupBytes = 8 << 20
	)
	key := keyOf(g.GetKeys())
	if f.groups[key] == nil && (len(f.groups) >= maxGroups || f.groupBytes >= maxGroupBytes) {
		g.Keys = nil
		g.Text = ""
		key = keyOf(nil)
	}

	sum := f.groups[key]
	if sum == nil {
		f.groups[key] = g
		f.groupBytes += len(key) + proto.Size(g)
		return
	}

	sum.Count += g.GetCount()
	sum.Failed += g.GetFailed()
	sum.Text = cmp.Or(sum.Text, g.GetText())
	sum.Total = durationpb.New(sum.GetTotal().AsDuration() + g.GetTotal().AsDuration())
	sum.Longest = durationpb.New(max(sum.GetLongest().AsDuration(), g.GetLongest().AsDuration()))
	if g.GetFirst().AsTime().Before(sum.GetFirst().AsTime()) {
		sum.First = g.GetFirst()
	}
	if g.GetLast().AsTime().After(sum.GetLast().AsTime()) {
		sum.Last = g.GetLast()
	}
}

func (f *found) reply(servers []inventory.Server, r *agentpb.SearchRecordsRequest) *query.Records {
	reply := &query.Records{Matched: f.matched, Records: f.records, GroupBy: r.GetGroupBy()}
	groups := slices.SortedFunc(maps.Values(f.groups), func(a, b *agentpb.RecordGroup) int {
		if longer := cmp.Compare(b.GetTotal().AsDuration(), a.GetTotal().AsDuration()); r.GetSlowest() && longer != 0 {
			return longer
		}
		return cmp.Or(cmp.Compare(b.GetCount(), a.GetCount()), slices.Compare(a.GetKeys(), b.GetKeys()))
	})
	for _, g := range groups[:min(len(groups), int(r.GetLimit()))] {
		reply.Groups = append(reply.Groups, query.Message[*agentpb.RecordGroup]{Value: g})
	}

	reply.MoreGroups = len(groups) - len(reply.Groups)
	reply.Ungrouped = f.groups[keyOf(nil)].GetCount()
	for i, server := range servers {
		m := query.SearchedMember{Name: server.Name, Notes: f.replies[i].GetNotes()}
		if f.errs[i] != nil {
			m.Error = errorText(f.errs[i])
		}
		for _, g := range f.replies[i].GetGaps() {
			m.Gaps = append(m.Gaps, query.Message[*agentpb.RecordGap]{Value: g})
			m.Incomplete = m.Incomplete || g.Affects(r.GetFilter())
		}
		reply.Members = append(reply.Members, m)
	}
	return reply
}
