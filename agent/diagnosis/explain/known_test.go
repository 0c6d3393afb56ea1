package explain

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

// These tests check that a page shows what the agent knows, and nothing that it guesses.

func happened(kind state.ChangeKind, detail string) change {
	return ago(6, 6, func(p *trend.Summary) { p.Changes = []state.Change{{Time: p.Start, Kind: kind, Detail: detail}} })
}

func TestOnlyAnEventThatConcernsTheStatementEntersItsTitle(t *testing.T) {
	for _, c := range []struct {
		kind    state.ChangeKind
		detail  string
		related bool
	}{
		{state.ChangeDDL, "alter table orders add column region text", true},
		{state.ChangeDDL, "drop index by_customer", true},
		{state.ChangeDDL, "alter table id add column orders text", false},
		{state.ChangeDDL, "create index i on branch (orders)", false},
		{state.ChangeDDL, "a statement outside the top digests", false},
		{state.ChangeResize, "memory limit from 4Gi to 8Gi", false},
		{state.ChangeRestart, "", true},
	} {
		p := page(minute(dearer, happened(c.kind, c.detail)))
		assert.Equal(t, c.related, strings.Contains(p.Findings[0].Title, ", after "), c.detail)
		require.Len(t, p.Changes, 1)
		assert.Equal(t, c.detail, p.Changes[0].Detail)
	}
	lowered := page(minute(atLimit, happened(state.ChangeResize, "CPU limit from 2000m to 500m")))
	assert.Contains(t, lowered.Findings[0].Title, "after a change of limits")

	for collection, related := range map[string]bool{"orders": true, "branch": false} {
		h := on(state.MongoDB, minute(dearer, happened(state.ChangeDDL, "dropIndexes "+collection+" {index: ?}")))
		h.Texts[orders] = "find orders {filter: {a: ?}}"
		assert.Equal(t, related, strings.Contains(page(h).Findings[0].Title, "schema change"), collection)
	}
}

func TestAnImportIsShownBesideTheStatementThatItSlows(t *testing.T) {
	imported := ago(6, 6, spending(another, 1, split{CPU: 9 * ms}), operation(another, "insert"), rows(another, 1200))
	h := minute(dearer, imported, happened(state.ChangeDDL, "alter table branch add column region text"))
	h.Texts[another] = "insert into orders select n from generate_series(?, ?) n"
	p := page(h)
	assert.NotContains(t, p.Findings[0].Title, "schema change")
	assert.Regexp(t, "large write to one of its tables .*1200 rows .*insert into orders", p.Findings[0].Evidence)
	require.Len(t, p.Changes, 2)
	assert.Regexp(t, "^1200 rows .*insert into orders", p.Changes[1].Detail)

	steady := always(spending(another, 1, split{CPU: 9 * ms}), operation(another, "insert"), rows(another, 1200), during(dearer))
	assert.Empty(t, page(steady).Changes, "a write that runs all the time")
}

func TestALaggingReplicaShowsItsApplier(t *testing.T) {
	works := func(p *trend.Summary) { p.CPU.Total += step }
	scans := func(p *trend.Summary) { p.Activity.RowsRead = 1e7 }
	applies := holding(state.HeldApplier, state.HolderSession)
	for want, h := range map[string]trendbook.History{
		"because its applier is busy and examines 1000000 rows per second.*primary key": minute(lagging, works, scans),
		"because its applier is busy .*oldest thread.*do not limit it":                  minute(lagging, works, applies),
		"while the replica is busy outside statements .*uses 1.* cores":                 minute(lagging, works),
		`20 s behind \S+ s at the last`:                                                 minute(lagging, applies),
	} {
		all := page(on(state.MySQL, h)).Findings
		require.Len(t, all, 1, want)
		assert.Equal(t, KindReplication, all[0].Kind)
		assert.Regexp(t, want, all[0].Title+" "+strings.Join(all[0].Evidence, " ")+" "+all[0].Next)
	}

	for _, f := range page(minute(lagging, works, scans, vacuuming)).Findings {
		assert.NotRegexp(t, "applier|not noticeably", f.Title, "the work may be that of the vacuum")
	}
	assert.NotContains(t, page(minute(lagging, largeQuery, scans)).Findings[0].Title, "applier", "a query examines the rows")
}

func TestAStoppedReplicaShowsItsError(t *testing.T) {
	f := page(on(state.MySQL, minute(func(p *trend.Summary) {
		p.Replication.Stopped = true
		p.Replication.StopReason = "the replication SQL thread is not running: error 1062"
	}))).Findings[0]
	assert.Equal(t, "replication has stopped with error 1062 (duplicate key)", f.Title)
	assert.Contains(t, f.Evidence[0], "SQL thread is not running")
}

func TestNoNoticeIsCalledHarmlessBesideHarmWithoutACause(t *testing.T) {
	assert.Contains(t, page(minute(newReport)).Findings[0].Title, "not noticeably slower")
	for _, harm := range []change{lagging, failing("57014", 300), littleMemory} {
		all := page(minute(newReport, harm)).Findings
		require.Len(t, all, 2)
		assert.NotRegexp(t, "not noticeably|little time", all[1].Title, all[0].Title)
	}
}

func TestACostlierShardWithUnreadRequestsGetsAdviceAboutItsWork(t *testing.T) {
	judge := func(engine state.Engine, own []Finding) Finding {
		var copies []ShardCopy
		var histories []*trendbook.History
		for _, w := range []shardWork{scanWork, evenWork} {
			h, end := shardHistory(engine, w, w, w)
			for i := range h.Points {
				h.Points[i].Unread.Compressed = h.Points[i].Total.Calls
			}
			histories = append(histories, h)
			copies = append(copies, ShardCopy{Shard: w.cpu.String(), Load: RecentShardLoad(engine, h.Points, end)})
		}

		p := Page{To: shardsStart.Add(ComparedSteps * trend.Step), Findings: own}
		all := p.WithPeers(histories[0], CompareShards(copies)[0], shardsStart).Findings
		require.Len(t, all, len(own)+1)
		return all[0]
	}
	assert.Contains(t, judge(state.MongoDB, nil).Next, "indexes")
	assert.Contains(t, judge(state.MongoDB, []Finding{{Kind: KindQueue, Severity: Notice, Next: "too few CPUs"}}).Next, "indexes")
	assert.Contains(t, judge(state.Redis, nil).Next, "large keys")
}

func TestASlowShardAndItsCauseAreOneIncident(t *testing.T) {
	incident := func(kind, resource string, start time.Duration) *agentpb.Incident {
		return &agentpb.Incident{Finding: &agentpb.Finding{
			Kind: kind, Title: kind, Cause: &agentpb.FindingCause{Resource: resource},
			Since: timestamppb.New(now.Add(start)), Until: timestamppb.New(now.Add(start + time.Minute)),
		}}
	}
	var titles []string
	for _, in := range JoinShardIncidents([]*agentpb.Incident{
		incident(KindShard, "cpu", step), incident(KindThrottled, "cpu", 0), incident(KindIO, "disk", time.Hour),
		incident(KindShard, "cpu", time.Hour),
	}) {
		titles = append(titles, in.Finding.Title)
	}
	assert.Equal(t, []string{"slow-shard: cpu-throttled", KindIO, KindShard}, titles)
}

func TestASlowShardHasOneSeverityInVerdictsAndLists(t *testing.T) {
	for start, want := range map[time.Duration]string{0: agentpb.HealthCritical, time.Hour: agentpb.HealthWarning} {
		findings := func() []*agentpb.Finding {
			return []*agentpb.Finding{
				{Kind: KindShard, Severity: agentpb.HealthWarning, Since: timestamppb.New(now.Add(start))},
				{
					Kind:     KindHeavy,
					Severity: agentpb.HealthCritical,
					Since:    timestamppb.New(now),
					Until:    timestamppb.New(now.Add(time.Minute)),
				},
			}
		}

		shown := findings()
		RaiseSlowShards(shown)
		assert.Equal(t, want, shown[0].Severity)

		stored := findings()
		listed := JoinShardIncidents([]*agentpb.Incident{{Finding: stored[0]}, {Finding: stored[1]}})
		assert.Equal(t, want, listed[0].Finding.Severity)
	}
}
