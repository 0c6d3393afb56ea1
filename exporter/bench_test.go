package exporter

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// full is a node of n instances in which every metric occurs, with ten kinds of
// statement and so many digests each.
func full(n, digests int) *state.Snapshot {
	snap := snapshot()
	snap.Instances = nil
	snap.Missing = nil
	op := measure(usualBounds(), latencies())
	for i := range n {
		in := postgres()
		in.Pod = fmt.Sprintf("pg-%d", i)
		in.ID = "db/" + in.Pod + "/postgres"
		in.Operations = nil
		in.Usage.IO = nil
		for _, op.Name = range []string{"select", "insert", "update", "delete", "call", "ddl", "txn", "set", "copy", "other"} {
			in.Operations = append(in.Operations, op)
		}

		for _, op.Name = range []string{"read", "write", "fsync"} {
			in.Usage.IO = append(in.Usage.IO, op)
		}

		for _, kind := range []string{"shmem", "file_mapped", "file_dirty", "file_writeback", "slab_unreclaimable", "kernel", "sock"} {
			in.Usage.Group.MemoryKinds[kind] = 1 << 20
		}

		for _, event := range []string{"low", "high", "oom"} {
			in.Usage.Group.MemoryEvents[event] = 0
		}

		log := in.Usage.Survey.Directories[0]
		log.Name = "log"
		in.Usage.Survey.Directories = append(in.Usage.Survey.Directories, log)
		own := in.Statements.Digests[0]
		for k := range digests - 1 {
			own.ID = fmt.Sprintf("%016x", i*1000+k)
			own.Text = strings.Repeat("select a, b from t where c = ? and ", 7)
			in.Statements.Digests = append(in.Statements.Digests, own)
		}
		snap.Instances = append(snap.Instances, in)
	}
	return snap
}

// usualBounds are the sixteen bounds from 50 us to 10 s.
func usualBounds() []time.Duration {
	var out []time.Duration
	for _, us := range []int{50, 100, 250, 500, 1e3, 2500, 5e3, 1e4, 25e3, 5e4, 1e5, 25e4, 5e5, 1e6, 25e5, 1e7} {
		out = append(out, time.Duration(us)*time.Microsecond)
	}
	return out
}

// latencies fill about forty native buckets, one after the other.
func latencies() []int64 {
	var out []int64
	for ns := 1e5; ns < 4e6; ns *= 1.09 {
		out = append(out, int64(ns))
	}
	return out
}

// fullNode serves fifty instances that show as many digests as the agent lets them.
func fullNode() http.Handler {
	const instances = 50
	return New(hold(full(instances, state.MostShown(instances)/instances)), usualBounds()).Handler()
}

// TestAFullNodeHasAtMost30000Series counts what a server keeps of it.
func TestAFullNodeHasAtMost30000Series(t *testing.T) {
	h := fullNode()
	var lines int
	for line := range strings.Lines(get(t, h, "/metrics", "").Body.String()) {
		require.NotRegexp(t, `^mooring_exporter_success\{[^}]*\} 0`, line)
		if !strings.HasPrefix(line, "#") {
			lines++
		}
	}

	var series int
	for _, mf := range decode(t, get(t, h, "/metrics", protobufFormat).Body) {
		series += len(mf.GetMetric())
	}

	t.Logf("%d series as text, %d with native histograms", lines, series)
	require.LessOrEqual(t, lines, 30_000)
	require.Greater(t, lines, 28_000, "more digests could be shown")
	require.Less(t, series, lines)
}

// BenchmarkScrape is what Prometheus waits for, which asks for gzip.
func BenchmarkScrape(b *testing.B) {
	h := fullNode()
	for _, c := range []struct{ name, accept, encoding string }{
		{"text", "", ""},
		{"text, gzip", "", "gzip"},
		{"protobuf", protobufFormat, ""},
		{"protobuf, gzip", protobufFormat, "gzip"},
	} {
		b.Run(c.name, func(b *testing.B) {
			req := httptest.NewRequestWithContext(b.Context(), http.MethodGet, "/metrics", nil)
			req.Header.Set("Accept", c.accept)
			req.Header.Set("Accept-Encoding", c.encoding)
			b.ReportAllocs()
			for b.Loop() {
				rec := httptest.NewRecorder()
				h.ServeHTTP(rec, req)
				require.Equal(b, http.StatusOK, rec.Code)
				b.ReportMetric(float64(rec.Body.Len()), "B/scrape")
			}
		})
	}
}
