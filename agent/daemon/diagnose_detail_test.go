package daemon

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/peer"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/agent/diagnosis/incidents"
	"github.com/mooring-dev/mooring/agent/storage/history"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/web/page"
)

func TestDetailHasTrendsAndTheCPULimit(t *testing.T) {
	r, err := twoTenants(t).Diagnose(t.Context(), &agentpb.DiagnoseRequest{Namespace: "shop", Pod: "orders-0", Detail: true})
	require.NoError(t, err)
	require.NotContains(t, r.String(), "payroll")
	require.InDelta(t, 0.1, r.Digests[0].Trend[trendPoints-1], 0.001)
	require.EqualValues(t, 1000, r.Steps[0].CpuLimitMillicores)
}

func TestThePercentileOfOneCallIsNotLongerThanThatCall(t *testing.T) {
	const bucketEnd = 1180 * time.Millisecond
	one := trend.Counts{Calls: 1, Busy: time.Second}
	step := trend.Summary{
		Start: diagnosisStart, Length: trend.Step, Statements: true, Total: one, P99: bucketEnd,
		Digests: []trend.DigestSummary{{ID: "d", Counts: one, P99: bucketEnd}},
	}

	for _, digest := range []string{"", "d"} {
		r := detailReply(trend.History{Points: []trend.Summary{step}}, explain.Page{From: step.Start, To: step.End()}, digest)
		require.Equal(t, time.Second, r.Digests[0].P99.AsDuration())
		require.Equal(t, time.Second, r.Steps[0].P99.AsDuration())
	}
}

func TestAStatementOutsideTheHeaviestIsUnknown(t *testing.T) {
	blocked := trend.DigestSummary{ID: "d", Load: &state.TimeSplit{Asleep: 2 * trend.Step}}
	blocked.Unfinished = 2 * trend.Step
	h := trend.History{Texts: map[string]string{"d": strings.Repeat("column, ", 100)}}
	end := diagnosisStart
	ten := trend.Counts{Calls: 10}
	for _, d := range []trend.DigestSummary{blocked, {ID: "all", Counts: ten}, {ID: "some"}, {ID: state.DigestOther, Counts: ten}} {
		h.Points = append(h.Points, trend.Summary{
			Start: end, Length: trend.Step, Statements: true, Total: ten, Digests: []trend.DigestSummary{d},
		})
		end = end.Add(trend.Step)
	}
	r := detailReply(h, explain.Page{From: diagnosisStart, To: end}, "d")
	require.Equal(t, h.Texts["d"], r.Digests[0].Text)
	require.Len(t, r.Steps, 2)
	require.Equal(t, 2*trend.Step, r.Steps[0].Load.Asleep.AsDuration())
	load := r.Digests[0].Trend
	require.Equal(t, []float32{2, 0, -1, -1}, []float32{load[0], load[5], load[10], load[15]})
}

func TestOnlyTheLocalSocketDiagnosesAServerOutsideAPod(t *testing.T) {
	a := bareAgent(t)
	for second := 0; second <= 60; second += 10 {
		snap := busy(diagnosisStart.Add(time.Duration(second)*time.Second), second)
		a.trends.Add(snap)
		a.snapshots.Publish(snap)
	}
	diagnose := func(listener net.Addr) error {
		ctx := peer.NewContext(t.Context(), &peer.Peer{LocalAddr: listener})
		_, err := NewServer(a, nil).Diagnose(ctx, &agentpb.DiagnoseRequest{Instance: "shop/orders-0/pg"})
		return err
	}
	require.NoError(t, diagnose(&net.UnixAddr{Net: "unix"}))
	require.ErrorContains(t, diagnose(&net.TCPAddr{}), "no history")
}

// storedDay returns an archive whose disk has 30 hours of an instance with 60 digests.
func storedDay(b *testing.B, end time.Time) (*history.Archive, trend.Identity) {
	config := history.Config{
		StateDir: b.TempDir(), MaxBytes: 1 << 30, Book: trend.NewBook(), Log: slog.New(slog.DiscardHandler),
		Incidents: func(string) []incidents.Incident { return nil },
	}
	stopped, stop := context.WithCancel(b.Context())
	stop()
	var digests [60]state.Digest
	var total state.TimeSplit
	for n := range 3601 {
		for i := range digests {
			d, t := &digests[i], state.TimeSplit{CPU: rand.N(time.Second), Disk: rand.N(time.Second), Asleep: rand.N(time.Second)}
			d.ID, d.Text, d.Time, total = fmt.Sprint(i), strings.Repeat("column, ", 38), d.Time.Plus(t), total.Plus(t)
			d.Duration = state.Distribution{Count: d.Calls() + 1 + rand.Uint64N(5000), Sum: d.Time.Total()}
		}
		snap, copied := busy(end.Add(time.Duration(n-3600)*trend.MaxGap), 30*n), digests
		snap.Instances = snap.Instances[:1]
		snap.Instances[0].Statements.Digests, snap.Instances[0].Statements.Time = copied[:], total

		config.Book.Add(snap)
		if n%60 == 0 {
			history.New(config).Run(stopped) // stores the steps in memory
		}
	}
	x := config.Book.Identities()[0]
	config.Book = trend.NewBook()
	return history.New(config), x
}

// BenchmarkDayPage measures a day of history from the disk to HTML, without the API server. Run it with make bench-ui.
func BenchmarkDayPage(b *testing.B) {
	end := time.Now().Truncate(time.Minute)
	archive, x := storedDay(b, end)
	q := history.Query{Identity: x, From: end.Add(-24 * time.Hour), To: end}
	for b.Loop() {
		p, err := archive.Read(b.Context(), q)
		require.NoError(b, err)
		r := detailReply(p.History, explain.Explain(p.History, explain.Options{Now: end, Since: end.Sub(q.From)}), "")
		require.GreaterOrEqual(b, len(r.Steps), 144)
		sent, err := json.Marshal(query.Reply{Instances: []query.Instance{{Diagnosis: query.Message[*agentpb.DiagnoseReply]{Value: r}}}})
		require.NoError(b, err)
		var received page.Period
		require.NoError(b, json.Unmarshal(sent, &received))
		require.NoError(b, page.Export(io.Discard, q.From, q.To, end, &received))
	}
	took := b.Elapsed().Seconds() / float64(b.N)
	fmt.Printf(`{"name":"ui/day-page","value":%.3g,"unit":"s","goal":1,"ok":%t}`+"\n", took, took <= 1)
}
