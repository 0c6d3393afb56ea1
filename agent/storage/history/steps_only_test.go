package history

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/trend"
)

// busyNode has stored the history of one busy instance.
func busyNode(t testing.TB, length time.Duration) *node {
	n := newNode(t, t.TempDir())
	w := &workload{random: rand.New(rand.NewPCG(1, 1))}
	for end := n.now.Add(length); n.now.Before(end); n.now = n.now.Add(trend.MaxGap) {
		n.cfg.Book.Add(w.snapshot(n.now, 1))
		if n.now.Second() == 0 && n.now.Minute()%20 == 0 {
			n.round(n.now, true)
		}
	}
	n.round(n.now, true)
	return n
}

func TestStepsOnlyHasTheSamePeriod(t *testing.T) {
	n := busyNode(t, 2*time.Hour)
	for _, age := range []time.Duration{0, 30 * time.Minute} {
		q := Query{Identity: n.Identities()[0], From: n.now.Add(-age - 25*time.Minute), To: n.now.Add(-age), Past: true}
		read := func() []trend.Summary {
			p, err := n.Read(t.Context(), q)
			require.NoError(t, err)
			return slices.DeleteFunc(p.Points, func(s trend.Summary) bool { return s.Start.Before(q.From) })
		}

		whole := read()
		q.StepsOnly = true
		require.NotEmpty(t, whole)
		require.Equal(t, whole, read())
	}
}

// BenchmarkComparisonReads is what an agent reads and merges of one member, to compare an hour with an hour. The
// third day stands for the week before, which has the same steps.
func BenchmarkComparisonReads(b *testing.B) {
	n := busyNode(b, 3*day+3*time.Hour)
	x := n.Identities()[0]
	read := func(age, length, width time.Duration) {
		p, err := n.Read(b.Context(), Query{Identity: x, From: n.now.Add(-age - length), To: n.now.Add(-age), Past: true, StepsOnly: true})
		require.NoError(b, err)
		require.NotEmpty(b, Coarsen(p.Points, width))
	}

	readAll := func() {
		read(0, 2*time.Hour, 2*time.Hour)
		read(time.Hour, time.Minute, trend.Step)
		for days := range time.Duration(4) {
			read(days*day, time.Hour, 2*time.Minute)
			read(days*day+time.Hour, time.Hour, 2*time.Minute)
		}
	}

	var used time.Duration
	for b.Loop() {
		used += cpuTime(readAll)
	}
	b.ReportMetric(used.Seconds()/float64(b.N), "CPU-s/op")
}
