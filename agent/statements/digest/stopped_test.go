package digest

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// pass runs each shape once a second, and ticks as an agent does for its history.
func (b *bench) pass(d time.Duration, shapes ...string) {
	for second := range int(d / time.Second) {
		b.now = b.now.Add(time.Second)
		for _, shape := range shapes {
			b.run("a", shape+" 1", time.Microsecond, false)
		}
		if second%10 == 9 {
			b.tick()
			b.kernel.forget()
		}
	}
}

func shapesOf(prefix string, n int) (shapes []string) {
	for i := range n {
		shapes = append(shapes, prefix+itoa(i))
	}
	return shapes
}

func TestTheApplicationReturnsToTheListAfterAMigration(t *testing.T) {
	for name, calls := range map[string]int{"one-time texts": 1, "an import": 2 * recurringCalls} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t, server("a"))
			for range calls {
				b.many("a", "migrate", 3*maxNumbers)
			}
			b.tick()

			application := shapesOf("search", 80)
			b.pass(time.Minute, application...)
			listed := of(b.last["a"])
			for _, shape := range application {
				require.Contains(t, listed, key(shape))
			}
			require.Contains(t, listed, key("migrate"+itoa(maxNumbers-1)), "the heaviest stay")

			for range 2 * Sticky / time.Minute {
				b.pass(time.Minute, application...)
			}
			for _, shape := range application {
				require.Equal(t, listed[key(shape)].Since, of(b.last["a"])[key(shape)].Since, "it has never left")
			}
			b.requireSum(t, "a")
		})
	}
}

func TestAPeriodicStatementLeavesTheListOnlyOnce(t *testing.T) {
	s := server("a")
	s.Top = 2
	b := newBench(t, s)
	for range recurringCalls {
		b.run("a", "job 1", time.Millisecond, false)
	}
	b.run("a", "long 1", time.Second, false)
	b.run("a", "longer 1", time.Minute, false)

	entries := map[time.Time]bool{}
	for range 10 {
		b.run("a", "job 1", 40*time.Millisecond, false)
		for range 12 {
			b.pass(10*time.Second, shapesOf("light", 10)...)
			d, listed := of(b.last["a"])[key("job")]
			if listed {
				entries[d.Since] = true
			}
		}
	}

	require.Contains(t, of(b.last["a"]), key("job"))
	require.LessOrEqual(t, len(entries), 2)
	b.requireSum(t, "a")
}

func TestShortLivedStatementsMakeABoundedNumberOfSeries(t *testing.T) {
	s := server("a")
	s.Top = 10
	b := newBench(t, s)
	series := map[string]bool{}
	for i := range int(Sticky/time.Minute) - 1 {
		b.pass(time.Minute, shapesOf("temporary"+itoa(i)+"-", s.Top)...)
		for _, d := range b.last["a"] {
			if d.Text != "" {
				series[d.ID] = true
			}
		}
	}
	require.LessOrEqual(t, len(series), (2+maxTurnovers)*s.Top)
}

func TestALostSampleIsOfferedAgainWithoutLosingACall(t *testing.T) {
	s := server("a")
	s.Samples = true
	b := newBench(t, s)
	b.pass(10*time.Second, "search", "ended")
	b.pass(time.Minute, "search")
	before := of(b.last["a"])[key("search")]
	texts := b.table.Stats().Texts

	b.table.SampleLost("a", key("search"))
	b.table.SampleLost("a", key("ended"))
	b.pass(time.Minute, "search")

	require.Equal(t, texts+1, b.table.Stats().Texts)
	require.NotZero(t, b.kernel.texts[mapping{"a", hashOf("ended 1")}])
	after := of(b.last["a"])[key("search")]
	require.Equal(t, before.Since, after.Since)
	require.Equal(t, before.Calls()+60, after.Calls())

	b.table.SampleLost("a", key("search"))
	b.tick()
	require.Equal(t, key("search"), b.end("a", hashOf("search 1"), 0, time.Second, false).Digest, "it was prepared, so no text arrives")
	b.tick()
	b.requireSum(t, "a")
}
