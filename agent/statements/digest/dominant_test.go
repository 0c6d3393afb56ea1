package digest

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// fullBench has a full table and a full list of digests with a heavy past. Its step runs each of them once.
func fullBench(t *testing.T) (b *bench, step func()) {
	b = newBench(t, server("a"))
	run := func(d time.Duration) {
		for i := range maxNumbers {
			b.run("a", "x"+itoa(i)+" 1", d, false)
		}
	}
	run(time.Minute)
	b.tick()
	return b, func() {
		b.now = b.now.Add(time.Second)
		run(100 * time.Microsecond)
	}
}

func TestADominantDigestDisplacesAStickyOne(t *testing.T) {
	b := newBench(t, server("a"))
	for i := range 2 * DefaultTop {
		b.run("a", "x"+itoa(i)+" 1", time.Hour, false)
	}

	listed := named(b.tick()["a"])
	b.run("a", "light 1", time.Millisecond, false)
	require.NotContains(t, of(b.tick()["a"]), key("light"), "it is all that an idle instance does")
	b.run("a", "heavy 1", 300*time.Millisecond, false)
	got := b.tick()["a"]
	require.Equal(t, 300*time.Millisecond, of(got)[key("heavy")].Duration.Sum)
	require.LessOrEqual(t, named(got), listed+1)
	b.now = b.now.Add(chooseEvery)
	require.Contains(t, of(b.tick()["a"]), key("heavy"), "it is sticky like any other")
	b.requireSum(t, "a")
}

func TestADominantStatementFindsRoomInAFullTable(t *testing.T) {
	b, step := fullBench(t)
	step()
	b.run("a", "heavy 1", 300*time.Millisecond, false)
	d := of(b.tick()["a"])[key("heavy")]
	require.Equal(t, "heavy ?", d.Text)
	require.Equal(t, 300*time.Millisecond, d.Duration.Sum)
	require.Equal(t, maxNumbers, b.table.Stats().Numbers)
	b.requireSum(t, "a")
}

func TestAStatementThatTheKernelCountsAsOtherIsListedOnceItDominates(t *testing.T) {
	b, step := fullBench(t)
	others := func() {
		for i := range 50 {
			b.run("a", "y"+itoa(i)+" 1", time.Microsecond, false)
		}
	}
	for range 3 {
		others()
		b.run("a", "busy 1", time.Microsecond, false)
	}

	require.NotContains(t, of(b.tick()["a"]), key("busy"))
	require.Equal(t, NumberOther, b.kernel.texts[mapping{"a", hashOf("busy 1")}])
	for range 3 {
		step()
		for range 100 {
			others()
			b.run("a", "busy 1", 2*time.Millisecond, false)
		}
		b.tick()
	}

	require.Equal(t, "busy ?", of(b.last["a"])[key("busy")].Text)
	require.True(t, b.kernel.has("a", NumberOther), "the kernel counts the rest again")
	b.requireSum(t, "a")
}

func TestADigestIsListedDuringItsFirstCall(t *testing.T) {
	b := newBench(t, server("a"))
	b.many("a", "s", 3*DefaultTop)
	b.table.Text(Text{ID: "a", Hash: 1, Text: []byte("report 1")})
	require.NotContains(t, of(b.tick()["a"]), key("report"))
	require.Equal(t, key("report"), b.table.Running("a", 0, 1, time.Second).Digest)
	d := of(b.tick()["a"])[key("report")]
	require.Equal(t, "report ?", d.Text)
	require.Zero(t, d.Calls())
}
