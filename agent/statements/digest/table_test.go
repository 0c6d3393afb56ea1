package digest

import (
	"math"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestATextIsAskedOnceAndCountedByTheKernel(t *testing.T) {
	b := newBench(t, server("a"))
	require.Equal(t, Known{Digest: key("select"), Text: "select ?"}, b.run("a", "select 1", time.Millisecond, false))
	b.run("a", "select 1", 2*time.Millisecond, true)
	require.Equal(t, uint64(1), b.table.Stats().Texts, "the second time the kernel knew its number")
	b.run("a", "select 2", 3*time.Millisecond, false)
	got := b.tick()["a"]
	b.requireSum(t, "a")
	d := of(got)[key("select")]
	require.Equal(t, state.Digest{
		ID: key("select"), Operation: "select", Text: "select ?", Since: b.now, Errors: 1, Rows: 6, Duration: d.Duration,
	}, d)
	require.Equal(t, uint64(3), d.Duration.Count)
	require.Equal(t, 6*time.Millisecond, d.Duration.Sum)
}

func TestKernelAssignedDigestNumbers(t *testing.T) {
	b := newBench(t, server("a"))
	b.kernel.counter("a", NumberOther)
	for number, want := range map[uint32]string{NumberNone: "none", NumberTLS: "tls", NumberUnsampled: "unsampled", NumberOther: "other"} {
		require.Equal(t, Known{Digest: want}, b.end("a", 7, number, time.Second, false))
		require.Equal(t, uint64(1), of(b.tick()["a"])[want].Duration.Count, want)
	}

	t.Run("a record of a text that never came is unsampled", func(t *testing.T) {
		require.Equal(t, Known{Digest: "unsampled"}, b.end("a", 99, 0, time.Second, false))
		require.Equal(t, uint64(2), of(b.tick()["a"])["unsampled"].Duration.Count)
	})
	b.tick()
	b.requireSum(t, "a")
}

func TestTopListRanksByTimeErrorsAndDuration(t *testing.T) {
	s := server("a")
	s.Top = 30
	b := newBench(t, s)
	b.many("a", "heavy", 60)
	for range 1000 {
		b.run("a", "light1 1", time.Microsecond, false)
	}

	b.run("a", "failing 1", time.Microsecond, true)
	b.run("a", "long 1", time.Hour, false)
	b.run("a", "unimportant 1", time.Microsecond, false)
	got := of(b.tick()["a"])
	require.Contains(t, got, key("failing"))
	require.Contains(t, got, key("long"))
	require.NotContains(t, got, key("unimportant"))
	require.NotContains(t, got, key("light1"))
	for i := 31; i < 60; i++ {
		require.Contains(t, got, key("heavy"+itoa(i)))
	}

	require.LessOrEqual(t, len(got), 30+40+4)
	b.tick()
	b.requireSum(t, "a")
}

func TestADigestStaysHalfAnHour(t *testing.T) {
	s := server("a")
	s.Top = 1
	b := newBench(t, s)
	b.run("a", "first 1", time.Millisecond, false)
	b.tick()
	b.now = b.now.Add(29 * time.Minute)
	for _, shape := range []string{"x", "y", "z"} {
		b.run("a", shape+" 1", time.Hour, false)
	}

	require.Contains(t, of(b.tick()["a"]), key("first"))
	b.now = b.now.Add(time.Minute)
	got := b.tick()["a"]
	require.NotContains(t, of(got), key("first"))
	require.Equal(t, uint64(2), of(got)["other"].Duration.Count, "the two that ran before they were shown, and nothing of what it counted")
	b.requireSum(t, "a")
}

func TestAPromotedDigestCountsFromThenOn(t *testing.T) {
	s := server("a")
	s.Top = 1
	b := newBench(t, s)
	for _, shape := range []string{"x", "y", "z"} {
		b.run("a", shape+" 1", time.Second, false)
	}

	b.run("a", "late 1", time.Millisecond, false)
	before := of(b.tick()["a"])
	require.NotContains(t, before, key("late"))
	b.now = b.now.Add(time.Hour)
	for range 7 {
		b.run("a", "late 1", time.Hour, false)
	}

	got := of(b.tick()["a"])
	require.Equal(t, uint64(7), got[key("late")].Duration.Count)
	require.Equal(t, b.now, got[key("late")].Since)
	require.GreaterOrEqual(t, got["other"].Duration.Count, before["other"].Duration.Count)
}

func TestAPreparedStatementOutlastsTheTextsOfANeighbour(t *testing.T) {
	b := newBench(t, server("a"), server("b"))
	b.table.Text(Text{ID: "a", Hash: 7, Text: []byte("nightly 1"), Prepared: true})
	for i := range uint64(3 * maxRecent) {
		b.table.Text(Text{ID: "b", Hash: 100 + i, Text: []byte("traced 1")})
	}
	// The kernel has forgotten it.
	require.Equal(t, "nightly ?", b.end("a", 7, 0, time.Second, false).Text)
}

func TestSumOverflowIsNotAReset(t *testing.T) {
	before := counts{rows: 5, sum: math.MaxInt64}
	now := counts{rows: 6, sum: math.MinInt64 + 9}
	require.Equal(t, &counts{rows: 1, sum: 10}, now.since(&before))
}

func TestPolicies(t *testing.T) {
	t.Run("no text is shown while policy says so", func(t *testing.T) {
		b := newBench(t, server("a"))
		b.run("a", "before 1", time.Second, false)
		s := server("a")
		s.NoText = true
		b.watch(s)
		require.Empty(t, b.run("a", "after 1", time.Second, false).Text)
		for _, d := range b.tick()["a"] {
			require.Empty(t, d.Text)
		}

		b.watch(server("a"))
		// The kernel has a number for it, as for one with other literals, and tells no text.
		require.Equal(t, "after ?", b.run("a", "after 1", time.Second, false).Text)
		require.Equal(t, "before ?", of(b.tick()["a"])[key("before")].Text)
	})
	t.Run("a text with a secret has a digest and no text", func(t *testing.T) {
		b := newBench(t, server("a"))
		require.Equal(t, Known{Digest: key("secret")}, b.run("a", "secret 1", time.Second, false))
		require.Empty(t, of(b.tick()["a"])[key("secret")].Text)
	})
	t.Run("it is known that a statement changes privileges, with its text or without", func(t *testing.T) {
		s := server("a")
		s.NoText = true
		b := newBench(t, s)
		for _, text := range []string{"grant 1", "secretgrant 1"} {
			require.True(t, b.run("a", text, time.Second, false).Privileges, text)
			require.True(t, b.run("a", text, time.Second, false).Privileges, "%s, counted by the kernel", text)
		}
		require.False(t, b.run("a", "select 1", time.Second, false).Privileges)
	})
	t.Run("a text is at most so long", func(t *testing.T) {
		b := newBench(t, server("a"))
		got := b.run("a", strings.Repeat("é", 3000)+" 1", time.Second, false)
		require.LessOrEqual(t, len(got.Text), maxText)
		require.GreaterOrEqual(t, len(got.Text), maxText-1)
	})
	t.Run("turning tlsText off removes what was read", func(t *testing.T) {
		s := server("a")
		s.TLSText = true
		b := newBench(t, s)
		b.run("a", "encrypted 1", time.Second, false)
		b.run("a", "plain 1", time.Second, false)
		require.Equal(t, 2, named(b.tick()["a"]))
		b.watch(server("a"))
		b.run("a", "plain 1", time.Second, false)
		require.Equal(t, 1, named(b.tick()["a"]))
	})
	t.Run("digests can be switched off and on", func(t *testing.T) {
		b := newBench(t, server("a"))
		b.run("a", "before 1", time.Second, false)
		b.tick()
		s := server("a")
		s.Off = true
		b.watch(s)
		got := b.tick()["a"]
		require.Zero(t, named(got))
		require.Zero(t, of(got)["other"].Duration.Count, "what was shown of it was counted once")
		require.Equal(t, Known{Digest: "unsampled"}, b.run("a", "off 1", time.Second, false))
		b.watch(server("a"))
		b.run("a", "on 1", time.Second, false)
		b.run("a", "before 1", time.Second, false)
		got = b.tick()["a"]
		require.Equal(t, 2, named(got))
		b.requireSum(t, "a")
	})
	t.Run("none is shown with a top of 0", func(t *testing.T) {
		s := server("a")
		s.Top = 0
		b := newBench(t, s)
		b.many("a", "x", 10)
		b.run("a", "bad 1", time.Hour, true)
		require.Zero(t, named(b.tick()["a"]))
	})
	t.Run("nonsense is refused", func(t *testing.T) {
		b := newBench(t)
		require.Error(t, b.table.Watch([]Server{{ID: "a"}}))
		require.Error(t, b.table.Watch([]Server{{ID: "a", Lexer: words{}, Top: MaxTop + 1}}))
	})
}

// TestWhatIsAudited: a text may hold more than its first word tells.
func TestWhatIsAudited(t *testing.T) {
	s := server("a")
	b := newBench(t, s)
	known := b.run("a", "select;drop 1", time.Second, false)
	require.Equal(t, state.AuditDDL, known.Holds)
	require.Equal(t, state.AuditDDL, b.kernel.holds[mapping{"a", hashOf("select;drop 1")}], "from then on the kernel knows")
	for audit, want := range map[state.Audit]bool{
		0: false, state.AuditSession: false, state.AuditRead: false, state.AuditRead | state.AuditDDL: true, state.AuditAll: true,
	} {
		s.Audit = audit
		b.watch(s)
		got, found := b.table.Audited("a", hashOf("select;drop 1"))
		require.True(t, found)
		require.Equal(t, want, got, audit)
	}

	_, found := b.table.Audited("a", 7)
	require.False(t, found)
	_, found = b.table.Audited("b", 7)
	require.False(t, found)
}

func TestAnInstanceThatGoesIsForgotten(t *testing.T) {
	b := newBench(t, server("a"), server("b"))
	b.many("a", "x", 10)
	b.many("b", "x", 10)
	b.tick()
	b.watch(server("b"))
	require.Equal(t, 10, b.table.Stats().Numbers)
	require.NotContains(t, b.tick(), "a")
	delete(b.kernel.counted, "a")
	b.table.Text(Text{ID: "a", Hash: 1, Text: []byte("x 1")})
	require.Equal(t, Known{Digest: "unsampled"}, b.table.Count(Statement{ID: "a", Hash: 1, Uncounted: true}))
	b.ran["a"] = new(counts)
	b.watch(server("a"), server("b"))
	b.tick()
	b.requireSum(t, "a")
}

// TestAnAuditedChangeKeepsItsTextWithoutRoom: a record that does not say what was dropped is
// of no use.
func TestAnAuditedChangeKeepsItsTextWithoutRoom(t *testing.T) {
	s := server("a")
	s.Audit = state.AuditDDL
	b := newBench(t, s)
	b.many("a", "x", maxNumbers)
	want := Known{Digest: key("drop"), Text: "drop ?", Holds: state.AuditDDL}
	for range 3 {
		require.Equal(t, want, b.run("a", "drop 1", time.Second, false))
	}

	require.Equal(t, Known{Digest: key("new")}, b.run("a", "new 1", time.Second, false), "of others there are too many")
	require.Equal(t, Known{Digest: key("secretdrop"), Holds: state.AuditDDL}, b.run("a", "secretdrop 1", time.Second, false))
	t.Run("and for no longer than it takes", func(t *testing.T) {
		for i := range 3 * maxRecentTexts {
			b.run("a", "drop "+strconv.Itoa(i), time.Second, false)
		}

		texts := 0
		for _, generation := range []map[recentKey]textInfo{b.table.recent.young, b.table.recent.old} {
			for _, s := range generation {
				if s.text != "" {
					texts++
				}
			}
		}
		require.LessOrEqual(t, texts, 2*maxRecentTexts)
	})
	t.Run("and not where texts are not kept", func(t *testing.T) {
		s.NoText = true
		b.watch(s)
		want.Text = ""
		require.Equal(t, want, b.run("a", "drop 1", time.Second, false))
	})
	b.tick()
	b.requireSum(t, "a")
}

// TestTheOperationThatTheProtocolNames: of Redis and MongoDB the text does not tell it.
func TestTheOperationThatTheProtocolNames(t *testing.T) {
	b := newBench(t, server("a"))
	b.table.Text(Text{ID: "a", Hash: 1, Text: []byte("find things"), Operation: "read"})
	b.table.Text(Text{ID: "a", Hash: 2, Text: []byte("select 1")})
	found := map[string]string{}
	for _, e := range b.table.instances["a"].byKey {
		found[e.text] = e.operation
	}
	require.Equal(t, map[string]string{"find ?": "read", "select ?": "select"}, found)
}

func TestTheInstancesRoom(t *testing.T) {
	b := newBench(t, server("a"))
	b.many("a", "x", maxNumbers)
	b.tick()
	t.Run("a new key counts as other", func(t *testing.T) {
		require.Equal(t, Known{Digest: key("new")}, b.run("a", "new 1", time.Millisecond, false))
		require.Equal(t, maxNumbers, b.table.Stats().Numbers)
		require.Equal(t, uint64(1), b.table.Stats().Overflowed)
	})
	t.Run("of which it is known that it changes privileges", func(t *testing.T) {
		require.Equal(t, Known{Digest: key("grant"), Privileges: true}, b.run("a", "grant 1", time.Millisecond, false))
	})
	t.Run("and is mapped to other when it comes again", func(t *testing.T) {
		b.run("a", "new 1", time.Millisecond, false)
		require.Equal(t, NumberOther, b.kernel.texts[mapping{"a", hashOf("new 1")}])
		b.run("a", "new 1", time.Millisecond, false)
		b.tick()
		b.requireSum(t, "a")
	})
	t.Run("or takes the place of one that did nothing for a minute", func(t *testing.T) {
		b.now = b.now.Add(replaceAfter)
		b.run("a", "new 2", time.Second, false)
		require.Greater(t, b.kernel.texts[mapping{"a", hashOf("new 2")}], NumberOther)
		require.Equal(t, uint64(maxReplaced), b.table.Stats().Evicted)
	})
	t.Run("idle ones go for any new key, but what is shown stays its time", func(t *testing.T) {
		shown := named(b.tick()["a"])
		b.now = b.now.Add(idleAfter)
		b.many("a", "y", maxNumbers)
		require.LessOrEqual(t, b.table.Stats().Numbers, maxNumbers)
		require.GreaterOrEqual(t, named(b.tick()["a"]), shown)
		b.tick()
		b.requireSum(t, "a")
	})
}

func TestNodeDigestBudgetIsShared(t *testing.T) {
	var servers []Server
	for i := range 12 {
		servers = append(servers, server("db-"+itoa(i)))
	}

	b := newBench(t, servers...)
	for _, s := range servers {
		b.many(s.ID, "x", maxNumbers)
	}

	require.Equal(t, maxNodeNumbers, b.table.Stats().Numbers)
	all := b.tick()
	require.Equal(t, DefaultTop, named(all["db-0"]))
	for i := 12; i < 48; i++ {
		servers = append(servers, server("db-"+itoa(i)))
	}

	b.watch(servers...)
	b.tick()
	require.LessOrEqual(t, b.table.Stats().Numbers, maxNodeNumbers)
	for _, s := range servers[12:] {
		b.many(s.ID, "x", 250)
		require.LessOrEqual(t, b.table.Stats().Numbers, maxNodeNumbers)
	}

	b.now = b.now.Add(chooseEvery)
	all = b.tick()
	for _, s := range servers {
		require.Len(t, b.table.instances[s.ID].byKey, maxNodeNumbers/len(servers), s.ID)
		require.GreaterOrEqual(t, named(all[s.ID]), DefaultTop, s.ID)
		b.requireSum(t, s.ID)
	}
}

func TestIdleInstancesTakeNoDigests(t *testing.T) {
	servers := []Server{server("ledger")}
	for i := range 99 {
		servers = append(servers, server("cache-"+itoa(i)))
	}
	b := newBench(t, servers...)
	b.many("ledger", "x", 600)
	require.Equal(t, DefaultTop, named(b.tick()["ledger"]))
	require.Equal(t, 600, b.table.Stats().Numbers)
	require.Zero(t, b.table.Stats().Overflowed)
}

func TestOperationOfPrepareTransaction(t *testing.T) {
	require.Equal(t, "txn", operationOf([]byte("prepare transaction ?")))
	require.Equal(t, "prepare", operationOf([]byte("prepare transactions as select ?")))
}

func TestANodeWithMoreInstancesShowsFewerDigests(t *testing.T) {
	require.Equal(t, 3000, state.MostShown(1))
	require.GreaterOrEqual(t, state.MostShown(29), 29*100, "a hundred each")
	require.Less(t, state.MostShown(50), state.MostShown(40))
	require.Equal(t, 200*10, state.MostShown(200))
}

func TestTheKernelRefuses(t *testing.T) {
	b := newBench(t, server("a"))
	b.kernel.fail = syscall.E2BIG
	b.run("a", "x 1", time.Second, false)
	require.Equal(t, uint64(2), b.table.Stats().KernelFull, "for the text, and once more for its statement")
	b.kernel.fail = errFull
	b.run("a", "x 1", time.Second, false)
	require.Equal(t, uint64(2), b.table.Stats().KernelErrors)
	b.tick()
	b.requireSum(t, "a")
	require.Equal(t, uint64(2), of(b.tick()["a"])[key("x")].Duration.Count, "they are counted here instead")
	t.Run("a digest that cannot be dropped stays and counts", func(t *testing.T) {
		b.many("a", "y", maxNumbers)
		b.now = b.now.Add(time.Hour)
		b.many("a", "z", 10)
		require.Zero(t, b.table.Stats().Evicted)
		b.tick()
		b.requireSum(t, "a")
	})
	t.Run("counters that cannot be read keep what they had", func(t *testing.T) {
		before := b.tick()["a"]
		b.kernel.read = errFull
		after, err := b.table.Tick()
		require.ErrorIs(t, err, errFull)
		require.Equal(t, before, after["a"])
	})
}

func TestKernelCounterReset(t *testing.T) {
	b := newBench(t, server("a"))
	for range 5 {
		b.run("a", "x 1", time.Second, false)
	}

	b.tick()
	b.kernel.counted = map[string]map[uint32]*Counts{}
	b.tick()
	b.requireSum(t, "a")
	for range 9 {
		b.run("a", "x 1", time.Second, false)
	}

	b.tick()
	b.requireSum(t, "a")
}

func TestAStatementUnderWayWhileItsDigestIsDropped(t *testing.T) {
	b := newBench(t, server("a"))
	b.run("a", "x 1", time.Second, false)
	number := b.kernel.texts[mapping{"a", hashOf("x 1")}]
	require.Equal(t, FirstNumber, number)
	b.now = b.now.Add(time.Hour)
	b.many("a", "y", maxNumbers)
	b.many("a", "z", 1)
	require.NotZero(t, b.table.Stats().Evicted)
	b.kernel.counter("a", number) // as if it could still count
	b.end("a", hashOf("x 1"), number, time.Second, false)
	for range 2 {
		b.tick()
		b.requireSum(t, "a")
	}
	require.NotContains(t, b.kernel.counted["a"], number)
}

// TestAMillionDistinctTexts measures what a flood leaves behind.
func TestAMillionDistinctTexts(t *testing.T) {
	b := newBench(t, server("a"))
	heap := func() uint64 {
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	before := heap()
	text := []byte("0000000000 1")
	for i := range 1_000_000 {
		for j, v := 9, i; j >= 0; j, v = j-1, v/10 {
			text[j] = byte('0' + v%10)
		}
		b.now = b.now.Add(60 * time.Microsecond)
		hash := uint64(i) + 1
		b.table.Text(Text{ID: "a", Hash: hash, Text: text})
		b.table.Count(Statement{ID: "a", Hash: hash, Uncounted: true, Operation: "select", Duration: time.Millisecond})
		if i%16_667 == 0 {
			b.tick()
		}
	}

	got := b.tick()["a"]
	var total uint64
	for _, d := range got {
		total += d.Duration.Count
	}

	require.Equal(t, uint64(1_000_000), total)
	require.LessOrEqual(t, b.table.Stats().Numbers, maxNumbers)
	grown := int64(heap()) - int64(before)
	t.Logf("heap grew by %d KiB", grown>>10)
	require.Less(t, grown, int64(6<<20))
	runtime.KeepAlive(b)
}

func TestEventsAndTicksAtTheSameTime(t *testing.T) {
	var kernel lockedKernel
	kernel.fakeKernel = newKernel()
	table := New(&kernel)
	require.NoError(t, table.Watch([]Server{server("a")}))
	var events sync.WaitGroup
	for g := range 4 {
		events.Go(func() {
			for i := range 500 {
				hash := uint64(g*500 + i + 1)
				table.Text(Text{ID: "a", Hash: hash, Text: []byte("x" + itoa(i%50) + " 1")})
				table.Count(Statement{ID: "a", Hash: hash, Uncounted: true, Duration: time.Millisecond})
			}
		})
	}

	for range 20 {
		_, err := table.Tick()
		require.NoError(t, err)
		table.Stats()
	}

	events.Wait()
	out, err := table.Tick()
	require.NoError(t, err)
	var total uint64
	for _, d := range out["a"] {
		total += d.Duration.Count
	}
	require.Equal(t, uint64(2000), total)
}

type lockedKernel struct {
	mu sync.Mutex
	*fakeKernel
}

func (k *lockedKernel) MapText(id string, hash uint64, number uint32, holds state.Audit) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.fakeKernel.MapText(id, hash, number, holds)
}

func (k *lockedKernel) Digests(id string) ([]Counts, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.fakeKernel.Digests(id)
}
