package digest

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestAPreparedStatementOutlivesItsDigest: a pool prepares once, and a job of the night executes
// it when others have had the room meanwhile.
func TestAPreparedStatementOutlivesItsDigest(t *testing.T) {
	b := newBench(t, server("a"))
	b.run("a", "nightly 1", time.Second, false)
	hash := hashOf("nightly 1")
	number := b.kernel.texts[mapping{"a", hash}]
	b.tick()
	b.now = b.now.Add(time.Hour)
	b.many("a", "y", 2*maxNumbers)
	b.tick()
	b.kernel.forget()
	require.NotContains(t, b.kernel.texts, mapping{"a", hash})
	for i := range 2 * maxRecent {
		b.table.Text(Text{ID: "a", Hash: uint64(i) + 1, Text: []byte("y1 2")})
	}

	want := Known{Digest: key("nightly"), Text: "nightly ?"}
	t.Run("as long as there is no room it is other, and its records have its text", func(t *testing.T) {
		before := of(b.tick()["a"])["other"].Duration.Count
		require.Equal(t, want, b.end("a", hash, number, time.Millisecond, false))
		require.Equal(t, before+1, of(b.tick()["a"])["other"].Duration.Count)
	})
	t.Run("then it has a digest again, and the kernel counts it", func(t *testing.T) {
		b.now = b.now.Add(replaceAfter)
		b.tick()
		for range 3 {
			require.Equal(t, want, b.end("a", hash, b.kernel.texts[mapping{"a", hash}], time.Hour, false))
		}
		require.Greater(t, b.kernel.texts[mapping{"a", hash}], number)
		d := of(b.tick()["a"])[key("nightly")]
		require.Equal(t, uint64(3), d.Duration.Count)
		require.Equal(t, "nightly ?", d.Text)
	})
	b.requireSum(t, "a")
}

// TestLateBusyStatementGetsADigest: an agent that starts meets all shapes of a server
// at once, and the heaviest may be the last.
func TestLateBusyStatementGetsADigest(t *testing.T) {
	b := newBench(t, server("a"))
	b.many("a", "x", maxNumbers)
	number := func(text string) uint32 { return b.kernel.texts[mapping{"a", hashOf(text)}] }
	for range 3 {
		b.run("a", "busy 1", time.Second, false)
		b.run("a", "another 1", time.Second, false)
	}

	// All others but the lightest stay at work.
	minute := func() {
		b.tick()
		b.now = b.now.Add(replaceAfter)
		for i := 1; i < maxNumbers; i++ {
			b.run("a", "x"+itoa(i)+" 1", time.Second, false)
		}
	}
	minute()
	require.Equal(t, []uint32{NumberOther, NumberOther}, []uint32{number("busy 1"), number("another 1")})
	b.tick()
	require.Equal(t, Known{Digest: key("busy"), Text: "busy ?"}, b.run("a", "busy 1", time.Second, false))
	require.Greater(t, number("busy 1"), FirstNumber, "the place of the lightest")
	t.Run("the next one goes on as other, and nobody is told of it", func(t *testing.T) {
		b.run("a", "another 1", time.Second, false)
		require.Equal(t, NumberOther, number("another 1"))
		require.True(t, b.kernel.has("a", NumberOther))
	})
	t.Run("until there is room again", func(t *testing.T) {
		b.run("a", "another 1", time.Second, false)
		b.tick()
		b.now = b.now.Add(replaceAfter)
		b.tick()
		b.run("a", "another 1", time.Second, false)
		require.Greater(t, number("another 1"), number("busy 1"))
	})
	b.now = b.now.Add(Sticky)
	for range 2 {
		b.run("a", "busy 1", time.Hour, false)
		require.Contains(t, of(b.tick()["a"]), key("busy"))
	}
	b.requireSum(t, "a")
}
