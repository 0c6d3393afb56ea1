package digest

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// batchOf runs a batch whose members' texts come just before it.
func (b *bench) batchOf(more bool, texts ...string) Known {
	x := Text{ID: "a", Hash: hashOf("batch" + strings.Join(texts, ";")), MoreMembers: more}
	for _, text := range texts {
		b.table.Text(Text{ID: "a", Hash: hashOf(text), Text: []byte(text)})
		b.table.Count(Statement{ID: "a", Hash: hashOf(text), Uncounted: true, Batched: true, Calls: 2})
		x.Members = append(x.Members, Member{Hash: hashOf(text)})
	}
	b.table.Text(x)
	return b.table.Count(Statement{ID: "a", Hash: x.Hash, Uncounted: true, Operation: "read", Duration: time.Second})
}

func TestABatchIsIdentifiedByTheSetOfItsMembers(t *testing.T) {
	b := newBench(t, server("a"))
	first := b.batchOf(false, "set 1", "get 1", "keys 1")
	require.Equal(t, "batch: get ?; keys ?; set ?", first.Text)
	require.Equal(t, first, b.batchOf(false, "keys 2", "get 2", "get 3", "set 2"))

	byNumber := Text{ID: "a", Hash: 9}
	for _, text := range []string{"get 1", "set 1", "keys 1"} {
		byNumber.Members = append(byNumber.Members, Member{Number: b.kernel.texts[mapping{"a", hashOf(text)}]})
	}
	b.table.Text(byNumber)
	require.Equal(t, first, b.table.Describe("a", b.kernel.texts[mapping{"a", 9}], 0))

	more := b.batchOf(true, "set 1", "get 1", "keys 1")
	require.Equal(t, "batch: get ?; keys ?; set ?; …", more.Text)
	require.NotEqual(t, first.Digest, more.Digest)
	byNumber.Members = append(byNumber.Members, Member{Hash: 12345}, Member{Number: NumberUnsampled})
	b.table.Text(byNumber)
	require.Equal(t, more, b.table.Describe("a", 0, 9), "unknown members are like further ones")

	one := b.batchOf(false, "get 1", "get 2")
	require.Equal(t, "batch: get ?", one.Text)
	require.NotEqual(t, key("get"), one.Digest)

	got := of(b.tick()["a"])
	require.Equal(t, state.OperationBatch, got[first.Digest].Operation)
	require.Equal(t, 2*time.Second, got[first.Digest].Duration.Sum)
	require.Equal(t, uint64(6), got[key("keys")].Batched, "it is listed although it has no time")
	require.Zero(t, got[key("keys")].Duration.Count)
}

func TestTheTextOfABatchFollowsThePolicy(t *testing.T) {
	s := server("a")
	s.Audit = state.AuditDDL
	b := newBench(t, s)
	require.Equal(t, "batch: get ?; …", b.batchOf(false, "secret 1", "get 1").Text)

	require.Zero(t, b.batchOf(false, "drop 1", "get 1").Holds)
	_, found := b.table.Audited("a", hashOf("batchdrop 1;get 1"))
	require.False(t, found, "the kernel's verdict on the members stands")

	long := b.batchOf(false, strings.Repeat("é", 900)+" 1", strings.Repeat("z", 900)+" 1", "get 1").Text
	require.LessOrEqual(t, len(long), maxText)
	require.Regexp(t, `^batch: get \?; z{400,}…; é{200,}…$`, long)

	s.NoText = true
	b.watch(s)
	hidden := b.batchOf(false, "set 1", "get 1")
	require.Empty(t, hidden.Text)
	require.Empty(t, b.table.Describe("a", 0, hashOf("get 1")).Text)
	for _, d := range b.tick()["a"] {
		require.Empty(t, d.Text)
	}
	b.watch(server("a"))
	require.Equal(t, "batch: get ?; set ?", of(b.tick()["a"])[hidden.Digest].Text)
}

func TestTheFixedBatchDigestIsListedOnceItHasCounts(t *testing.T) {
	b := newBench(t, server("a"))
	require.NotContains(t, of(b.tick()["a"]), state.DigestBatch)
	b.kernel.add("a", NumberBatch, time.Second, false, 0)
	require.Equal(t, Known{Digest: state.DigestBatch}, b.table.Count(Statement{ID: "a", Number: NumberBatch}))
	require.Equal(t, time.Second, of(b.tick()["a"])[state.DigestBatch].Duration.Sum)
}

func TestIdenticalPipelinedStatementsShareTheDuration(t *testing.T) {
	b := newBench(t, server("a"))
	b.table.Text(Text{ID: "a", Hash: 1, Text: []byte("get 1")})
	b.table.Count(Statement{ID: "a", Hash: 1, Uncounted: true, Calls: 8, Duration: 8 * time.Second})
	want := state.Distribution{Count: 8, Sum: 8 * time.Second, Native: map[int]uint64{bucketOf(time.Second): 8}}
	require.Equal(t, want, of(b.tick()["a"])[key("get")].Duration)
}

func TestTheSplitAndAbandonedCallsAddUpAndOutlastTheList(t *testing.T) {
	b := newBench(t, server("a"))
	split := state.TimeSplit{CPU: time.Second, Asleep: 2 * time.Second, DiskReadBytes: 4096}
	b.table.Text(Text{ID: "a", Hash: 1, Text: []byte("select 1")})
	b.table.Count(Statement{ID: "a", Hash: 1, Uncounted: true, Abandoned: true, Duration: split.Total(), Time: split})
	for _, number := range []uint32{FirstNumber, NumberTLS} {
		b.kernel.add("a", number, split.Total(), false, 0)
		c := b.kernel.counter("a", number)
		c.Abandoned = 1
		c.Batched = 5
		c.Time = split
	}
	b.tick()
	got := of(b.tick()["a"])
	d := got[key("select")]
	require.Equal(t, []uint64{2, 5, 7}, []uint64{d.Abandoned, d.Batched, d.Calls()})
	require.Equal(t, split.Plus(split), d.Time)
	require.Equal(t, split, got[state.DigestTLS].Time)

	s := server("a")
	s.Off = true
	b.watch(s)
	require.Zero(t, named(b.tick()["a"]))
	require.Equal(t, Totals{Abandoned: 3, Time: split.Plus(split).Plus(split)}, b.table.Totals("a"))
}

func TestATruncatedTextDoesNotLookWhole(t *testing.T) {
	b := newBench(t, server("a"))
	require.Equal(t, "select ?", b.run("a", "select 1", time.Second, false).Text)
	b.table.Text(Text{ID: "a", Hash: 1, Text: []byte("select 2"), Truncated: true})
	require.Equal(t, "select ? …", b.run("a", "select 3", time.Second, false).Text)

	b.table.Text(Text{ID: "a", Hash: 2, Text: []byte(strings.Repeat("x", 2*maxText)), Truncated: true})
	text := b.table.Describe("a", 0, 2).Text
	require.LessOrEqual(t, len(text), maxText)
	require.Regexp(t, `^x+ ?…$`, text)
}

func TestTheRestOfACommandAddsTimeButNoCall(t *testing.T) {
	rest := Statement{Rest: true, Duration: time.Second}
	require.Equal(t, counts{sum: time.Second}, rest.counts())
}
