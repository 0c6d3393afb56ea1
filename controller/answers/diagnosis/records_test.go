package diagnosis

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

var (
	requestStart           = time.Now().Add(-time.Minute).Truncate(time.Second)
	ownTrace, anotherTrace = strings.Repeat("a", 32), strings.Repeat("b", 32)
)

func (agents) SearchRecords(context.Context, string, *agentpb.SearchRecordsRequest) (*agentpb.SearchRecordsReply, error) {
	return &agentpb.SearchRecordsReply{}, nil
}

// stores has the records of a gateway, and of the shards s0 to s2 with one pod each, by pod.
type stores struct {
	agents
	records  map[string][]*agentpb.Record
	down     string
	noTraces bool
	// room is the number of records that fit into a reply, or 0 for all.
	room int
	// current makes the agents know positions. Their records must be sorted from the latest.
	current bool
	// sent counts the records in all replies.
	sent atomic.Int64
}

func (*stores) Status(string) (fleet.Status, error) {
	reply := &agentpb.StatusReply{Instances: []*agentpb.Instance{{Id: "gate", Namespace: "db", Pod: "gate", Engine: "postgresql-gateway"}}}
	for i := range 3 {
		name := fmt.Sprint("pg-", i)
		reply.Instances = append(reply.Instances, &agentpb.Instance{Id: name, Namespace: "db", Pod: name, Engine: "postgresql"})
	}
	return fleet.Status{Reply: reply}, nil
}

func (s *stores) SearchRecords(_ context.Context, node string, r *agentpb.SearchRecordsRequest) (*agentpb.SearchRecordsReply, error) {
	if r.GetPod() == s.down {
		return nil, &fleet.Error{Node: node, Reason: fleet.Unreachable}
	}
	reply := &agentpb.SearchRecordsReply{NoTraces: s.noTraces, Gaps: []*agentpb.RecordGap{{Kind: "slow", Reason: "rate", Count: 7}}}
	if s.current {
		return s.page(r), nil
	}

	for _, x := range s.records[r.GetPod()] {
		end := x.GetTime().AsTime()
		first := x.GetTime().AsTime()
		if r.GetRunning() {
			first = end.Add(-x.GetDuration().AsDuration())
		}
		if end.Before(r.GetSince().AsTime()) || !first.Before(r.GetUntil().AsTime()) ||
			!strings.Contains(x.GetTraceparent(), r.GetFilter().GetTraceId()) {
			continue
		}

		reply.Matched++
		if len(r.GetGroupBy()) > 0 {
			reply.Groups = append(reply.Groups, &agentpb.RecordGroup{
				Keys:    []string{x.GetDigest()},
				Count:   1,
				Total:   x.GetDuration(),
				Longest: x.GetDuration(),
				First:   x.GetTime(),
				Last:    x.GetTime(),
			})
		} else if s.room == 0 || len(reply.Records) < s.room {
			reply.Records = append(reply.Records, proto.CloneOf(x))
		} else {
			reply.More = new(true)
		}
	}
	return reply, nil
}

// add stores an execution. Its times are in milliseconds after requestStart.
func (s *stores) add(pod string, from, to time.Duration, text, trace string) *stores {
	x := &agentpb.Record{
		Pod: pod, Time: timestamppb.New(requestStart.Add(to * time.Millisecond)), Duration: durationpb.New((to - from) * time.Millisecond),
		Statement: text, Operation: "select", Digest: fmt.Sprintf("%016x", len(text)),
	}
	if trace != "" {
		x.Traceparent = "00-" + trace + "-00f067aa0ba902b7-01"
	}
	if s.records == nil {
		s.records = map[string][]*agentpb.Record{}
	}

	s.records[pod] = append(s.records[pod], x)
	return s
}

func (s *stores) search(t *testing.T, podName string, search v1alpha1.RecordSearch) *query.Records {
	shards := fixture.Policy()
	gateways := fixture.Policy()
	gate := pod("db", "gate", "")
	shards.Spec.ClusterLabel = ""
	shards.Spec.ShardLabel = "shard"
	gate.Labels = map[string]string{"app": "gate"}
	gateways.Name = "gate"
	gateways.Spec.Selector.MatchLabels = gate.Labels
	gateways.Spec.Engine = "postgresql-gateway"
	gateways.Spec.Database = "pg"
	objects := []client.Object{shards, gateways, gate, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "db"}}}
	for i := range 3 {
		p := fixture.Pod(i)
		p.Labels["shard"] = fmt.Sprint("s", i)
		objects = append(objects, p)
	}

	service := Service{inventory.New(fixture.Client(objects...), s, inventory.AgentLocation{}), s}
	reply, err := service.RecordsPage(t.Context(), "db", query.RecordsRequest{Pod: podName, Records: &search})
	require.NoError(t, err)
	return reply
}

func describePath(p *query.Path) string {
	var parts []string
	for _, s := range p.Steps {
		parts = append(parts, fmt.Sprint(s.Member, " ", s.Duration()))
		if s.Probable {
			parts[len(parts)-1] += "?"
		}
	}
	for _, u := range p.Unknown {
		parts = append(parts, u.Name+" unknown")
	}
	return strings.Join(parts, ", ")
}

const (
	sent      = "select a from ledger where b = ?"
	rewritten = "select a from ledger_07 where b = ? and c = ?"
	unrelated = "select sum(x) from loans"
)

func TestATraceIsJoinedAndAShardWithoutARecordIsUnknown(t *testing.T) {
	s := (&stores{down: "pg-2"}).add("gate", 0, 900, sent, ownTrace).add("pg-1", 10, 890, sent, ownTrace).add("pg-0", 10, 890, sent, "")
	for _, from := range []string{"", "gate", "pg-1"} {
		path := s.search(t, from, v1alpha1.RecordSearch{TraceID: "00-" + strings.ToUpper(ownTrace) + "-00f067aa0ba902b7-01"}).Path
		require.Equal(t, "gate 900ms, pg-1 880ms, shard s0 unknown, shard s2 unknown", describePath(path))
		require.Equal(t, "880ms of the gateway's 900ms were in pg-1 of shard s1", path.Summary())
		require.Contains(t, path.Unknown[1].Reason, "pg-2 was not searched")
	}
	require.Nil(t, s.search(t, "", v1alpha1.RecordSearch{TraceID: anotherTrace}).Path)

	s.noTraces = true
	require.Contains(t, describePath(s.search(t, "", v1alpha1.RecordSearch{TraceID: ownTrace}).Path), "pg-0 880ms?")
}

func TestWithoutATraceAMatchIsProbable(t *testing.T) {
	s := new(stores).add("gate", 0, 900, sent, ownTrace).add("gate", 5000, 5900, sent, "").
		add("pg-0", 10, 890, rewritten, "").add("pg-0", 400, 600, rewritten, "").
		add("pg-1", 10, 890, unrelated, "").add("pg-1", 10, 890, sent, anotherTrace).
		add("pg-2", -900, 890, sent, "").add("pg-2", 700, 1500, sent, "")
	path := s.search(t, "", v1alpha1.RecordSearch{TraceID: ownTrace}).Path
	require.Equal(t, "gate 900ms, pg-0 880ms?, shard s1 unknown, shard s2 unknown", describePath(path))
	require.Contains(t, path.Summary(), "a probable match")

	at := func(ms time.Duration) v1alpha1.RecordSearch {
		return v1alpha1.RecordSearch{Execution: &metav1.MicroTime{Time: requestStart.Add(ms * time.Millisecond)}}
	}
	require.Equal(t, "gate 900ms?, pg-0 880ms, shard s1 unknown, shard s2 unknown", describePath(s.search(t, "pg-0", at(890)).Path))
	require.Contains(t, s.search(t, "gate", at(5900)).Path.Summary(), "the time in the shards is unknown")
}

func TestTheRecordsOfMembersAreMerged(t *testing.T) {
	s := (&stores{down: "pg-2"}).add("pg-0", 0, 900, sent, "").add("pg-1", 800, 1000, sent, "").add("pg-1", 0, 300, unrelated, "")
	took := func(search v1alpha1.RecordSearch) (all []time.Duration) {
		for _, r := range s.search(t, "", search).Records {
			all = append(all, r.Duration()/time.Millisecond)
		}
		return all
	}
	require.Equal(t, []time.Duration{200, 900}, took(v1alpha1.RecordSearch{Limit: 2}))
	require.Equal(t, []time.Duration{900, 300}, took(v1alpha1.RecordSearch{Limit: 2, Slowest: true}))

	reply := s.search(t, "", v1alpha1.RecordSearch{GroupBy: []string{"digest"}, Limit: 1})
	require.Equal(t, "3 records match in 2 groups, of which 1 are shown", reply.Count())
	require.Equal(t, 1100*time.Millisecond, reply.Groups[0].Value.GetTotal().AsDuration())
	require.Regexp(t, "^pg-2 was not searched: .*cannot be reached", reply.Failures()[0])
	require.Regexp(t, "^gate, pg-0, pg-1: 7 slow records were dropped .* because they arrived too fast", reply.Dropped(time.UTC)[0])
}

func TestAReplyThatIsCutBySizeLeavesNoHole(t *testing.T) {
	s := (&stores{room: 1}).add("pg-0", 0, 900, sent, "").add("pg-0", 0, 800, sent, "").add("pg-1", 0, 700, sent, "")
	reply := s.search(t, "", v1alpha1.RecordSearch{})
	require.Equal(t, "3 records match, of which 1 are shown", reply.Count())
}

func TestAGapMakesAnAnswerIncompleteIfItCanMatch(t *testing.T) {
	s := new(stores) // each member has dropped slow records
	require.Regexp(t, "may lack matching records of gate, pg-0, pg-1, pg-2", s.search(t, "", v1alpha1.RecordSearch{}).Failures())
	require.Empty(t, s.search(t, "", v1alpha1.RecordSearch{Kinds: []string{"drop", "privilege"}}).Failures())

	for _, g := range []*agentpb.RecordGap{{Reason: agentpb.GapUnsearched}, {Kind: "drop", Reason: agentpb.GapDamaged}} {
		require.True(t, g.Affects(&agentpb.RecordFilter{Kinds: []string{"drop"}}), g)
	}
	for _, g := range []*agentpb.RecordGap{{Reason: agentpb.GapUnmonitored}, {Kind: agentpb.CategoryTemporary, Reason: agentpb.GapSize}} {
		require.False(t, g.Affects(&agentpb.RecordFilter{Kinds: []string{"drop"}}), g)
	}
}

func TestGroupsBeyondTheLimitMakeAnAnswerIncomplete(t *testing.T) {
	f := &found{groups: map[string]*agentpb.RecordGroup{}}
	for i := range 5000 {
		f.addGroup(&agentpb.RecordGroup{Keys: []string{fmt.Sprint(i, strings.Repeat("x", 4000))}, Count: 1})
	}
	require.Less(t, len(f.groups), 1100)

	reply := f.reply(nil, &agentpb.SearchRecordsRequest{Limit: 1})
	require.EqualValues(t, 5000-len(f.groups)+1, reply.Ungrouped)
	require.Regexp(t, "too many groups", reply.Failures())
}
