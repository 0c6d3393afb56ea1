//go:build kernel

package probe

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/cilium/ebpf"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// TestFullMaps fills each of the kernel's maps that can be full. What has no room
// is counted as lost, existing entries still count, and once there is room
// all is as before.
func TestFullMaps(t *testing.T) {
	for _, mode := range testModes(t) {
		t.Run(string(mode), func(t *testing.T) {
			lab := newHostileLab(t, mode)
			t.Run("connections", lab.fullConnections)
			t.Run("operations", lab.fullOperations)
			t.Run("transactions", lab.fullTransactions)
			t.Run("digests", lab.fullDigests)
			t.Run("errors", lab.fullErrors)
			t.Run("errors of one server", lab.manyErrors)
			t.Run("processes", lab.fullProcesses)
		})
	}
}

// unusedSlot belongs to no server.
const unusedSlot = 1 << 31

// crowd fills a map with entries of unusedSlot, and returns a function that removes them.
func crowd[K, V any](t *testing.T, m *ebpf.Map, key func(uint32) K, value V) func() {
	t.Helper()
	keys := make([]K, m.MaxEntries())
	values := make([]V, m.MaxEntries())
	for i := range keys {
		keys[i] = key(uint32(i))
		values[i] = value
	}

	n, err := m.BatchUpdate(keys, values, nil)
	if err != nil {
		require.ErrorIs(t, err, kernel.ErrMapFull, "%s", m)
	}

	require.NotZero(t, n)
	return func() {
		t.Helper()
		_, err := m.BatchDelete(keys[:n], nil)
		require.NoError(t, err, "%s", m)
	}
}

func (l *hostileLab) ask(t *testing.T, c *wire.Conn, text string) {
	t.Helper()
	require.NoError(t, c.Ask(pgAsk(text), pgAnswer("SELECT 1")))
}

func (l *hostileLab) fullConnections(t *testing.T) {
	id := l.watch(t, ProtocolPostgres)
	old := l.open(t)
	l.ask(t, old, "SELECT 1")
	// One that is just closing would leave room for another. By system calls, which keep
	// the client's end as well, none leaves but by Set.
	require.Eventually(t, func() bool {
		health, err := l.timer.Health()
		return err == nil && (l.timer.syscalls || health.Maps["connections"].Entries == 1)
	}, 45*time.Second, 10*time.Millisecond)
	empty := crowd(t, l.timer.coll.Maps["connections"], func(i uint32) uint64 { return 1<<63 | uint64(i) },
		queryCoreConnection{Slot: unusedSlot})
	before := l.lost(t, nil)
	fresh := l.open(t)
	l.ask(t, fresh, "DELETE FROM t")
	l.ask(t, old, "SELECT 1")
	requireCounts(t, l.timer, id, counts{"select": 2})
	require.Positive(t, l.lost(t, before)["connections_full"])
	open, err := l.timer.Open()
	require.NoError(t, err)
	require.Equal(t, 1, open[id].Connections)
	empty()
	l.ask(t, fresh, "DELETE FROM t")
	requireCounts(t, l.timer, id, counts{"select": 2, "delete": 1})
	require.NoError(t, fresh.Close())
	require.NoError(t, old.Close())
}

func (l *hostileLab) fullOperations(t *testing.T) {
	id := l.watch(t, ProtocolPostgres)
	c := l.open(t)
	l.ask(t, c, "SELECT 1")
	// As if there had been no memory for its histograms.
	server := l.timer.servers[id]
	require.NoError(t, l.timer.updateHistograms([]*watchedServer{server}))
	server.histograms = nil
	before := l.lost(t, nil)
	l.ask(t, c, "DELETE FROM t")
	require.EqualValues(t, 1, l.lost(t, before)["operations_full"])
	l.sweep(t, ProtocolPostgres)
	l.ask(t, c, "DELETE FROM t")
	requireCounts(t, l.timer, id, counts{"delete": 1})
	require.NoError(t, c.Close())
}

func (l *hostileLab) fullTransactions(t *testing.T) {
	id := l.watch(t, ProtocolPostgres)
	c := l.open(t)
	commit := func() {
		require.NoError(t, c.Ask(pgAsk("BEGIN"), append(wire.PG('C', "BEGIN\x00"), wire.PG('Z', "T")...)))
		require.NoError(t, c.Ask(pgAsk("COMMIT"), pgAnswer("COMMIT")))
	}
	empty := crowd(t, l.timer.coll.Maps["transactions"],
		func(i uint32) queryCoreDigestKey { return queryCoreDigestKey{Slot: unusedSlot, Digest: i} }, queryCoreDistribution{})
	before := l.lost(t, nil)
	commit()
	requireCounts(t, l.timer, id, counts{"txn": 2})
	require.EqualValues(t, 1, l.lost(t, before)["operations_full"])
	empty()
	commit()
	requireTransactions(t, l.timer, id, counts{"commit": 1})
	l.sweep(t, ProtocolPostgres)
	health, err := l.timer.Health()
	require.NoError(t, err)
	require.Equal(t, Fill{1, l.timer.capacity.entries()["transactions"]}, health.Maps["transactions"])
	require.Equal(t, Fill{40, 40 * MaxInstances}, health.Maps["operations"])
	require.Positive(t, health.Maps["pids"].Entries)
	require.NoError(t, c.Close())
}

func (l *hostileLab) fullDigests(t *testing.T) {
	id := l.watch(t, ProtocolPostgres)
	_, err := l.timer.DropDigest(id, DigestNone) // as if the map had been full before Set
	require.NoError(t, err)
	empty := crowd(t, l.timer.coll.Maps["digests"],
		func(i uint32) queryCoreDigestKey { return queryCoreDigestKey{Slot: unusedSlot, Digest: i} }, queryCoreDigestValue{})
	require.ErrorIs(t, l.timer.MapText(id, 1, FirstDigest, 0), ErrDigestsFull)
	before := l.lost(t, nil)
	c := l.open(t)
	require.NoError(t,
		c.Ask(append(wire.PG('P', "s\x00SELECT 1\x00\x00\x00"), wire.PG('S', "")...), append(wire.PG('1', ""), wire.PG('Z', "I")...)))
	requireCounts(t, l.timer, id, counts{"prepare": 1})
	require.Positive(t, l.lost(t, before)["digests_full"])
	empty()
	require.NoError(t, l.timer.MapText(id, 1, FirstDigest, 0))
	require.NoError(t, c.Close())
}

func (l *hostileLab) fullErrors(t *testing.T) {
	id := l.watch(t, ProtocolPostgres)
	fail := func(c *wire.Conn, code string) {
		refused := append(wire.PG('E', "SERROR\x00VERROR\x00C"+code+"\x00Mno\x00\x00"), wire.PG('Z', "I")...)
		require.NoError(t, c.Ask(pgAsk("SELECT x"), refused))
	}
	c := l.open(t)
	fail(c, "42703")
	requireCounts(t, l.timer, id, counts{"select!": 1})
	empty := crowd(t, l.timer.coll.Maps["errors"],
		func(i uint32) queryCoreErrorKey { return queryCoreErrorKey{Slot: unusedSlot, Code: uint64(i)} }, uint64(0))
	before := l.lost(t, nil)
	fail(c, "42P01")
	fail(c, "42703")
	requireCounts(t, l.timer, id, counts{"select!": 3})
	requireErrors(t, l.timer, id, map[string]uint64{"42703": 2})
	require.EqualValues(t, 1, l.lost(t, before)["errors_full"])
	empty()
	fail(c, "42P01")
	requireCounts(t, l.timer, id, counts{"select!": 4})
	requireErrors(t, l.timer, id, map[string]uint64{"42703": 2, "42P01": 1})
	require.NoError(t, c.Close())
}

func (l *hostileLab) manyErrors(t *testing.T) {
	id := l.watch(t, ProtocolPostgres)
	c := l.open(t)
	want := map[string]uint64{"": 36}
	for i := range 100 {
		code := fmt.Sprintf("U%04d", i)
		require.NoError(t,
			c.Ask(pgAsk("SELECT x"), append(wire.PG('E', "SERROR\x00VERROR\x00C"+code+"\x00Mno\x00\x00"), wire.PG('Z', "I")...)))
		if i < 64 {
			want[code] = 1
		}
	}

	require.NoError(t, c.Close())
	requireCounts(t, l.timer, id, counts{"select!": 100})
	requireErrors(t, l.timer, id, want)
}

func (l *hostileLab) fullProcesses(t *testing.T) {
	l.watch(t, ProtocolPostgres)
	// Numbers that no process has.
	empty := crowd(t, l.timer.coll.Maps["pids"], func(i uint32) uint32 { return 1<<30 + i }, queryCoreServer{Slot: unusedSlot})
	before := l.lost(t, nil)
	require.NoError(t, exec.Command("true").Run())
	require.Positive(t, l.lost(t, before)["pids_full"])
	empty()
	before = l.lost(t, nil)
	require.NoError(t, exec.Command("true").Run())
	require.Zero(t, l.lost(t, before)["pids_full"])
}

// TestNobodyReadsEvents has more to tell than the ring holds. Statements are counted
// all the same, under one digest or another, and reading begins with what the ring
// still has.
func TestNobodyReadsEvents(t *testing.T) {
	for _, mode := range testModes(t) {
		t.Run(string(mode), func(t *testing.T) {
			l := newHostileLab(t, mode)
			id := l.watch(t, ProtocolPostgres)
			l.allow(t, id, 1<<31) // the budget would end before the ring does
			// A text takes 600 bytes of the ring's 4 MiB and its record 128.
			n := 7000
			c := l.open(t)
			long := strings.Repeat("x", 600)
			for i := range n {
				l.ask(t, c, fmt.Sprintf("SELECT c%d /* %s */", i, long))
			}
			requireCounts(t, l.timer, id, counts{"select": uint64(n)})
			lost := l.lost(t, nil)
			t.Logf("lost %v", lost)
			require.Positive(t, lost["texts"])
			require.Positive(t, lost["records"])
			require.Zero(t, lost["budget"])

			heard := listen(t, l.timer)
			whole := func(want int) func() bool {
				return func() bool {
					var sum uint64
					for _, n := range heard.digests(t, id) {
						sum += n
					}
					return sum == uint64(want)
				}
			}
			const late = "SELECT 1 AS late"
			for began := time.Now(); heard.number(late) == 0; n++ {
				require.Less(t, time.Since(began), time.Minute, "texts are reported again")
				l.ask(t, c, late)
				time.Sleep(20 * time.Millisecond)
			}
			require.Eventually(t, whole(n), time.Minute, 50*time.Millisecond, "each statement has one digest")
			require.NoError(t, c.Close())
		})
	}
}

// TestTheBudgetOfEventsHolds has statements counted long after they ended, as those
// of connections that rest are: they take from the budget of the present second.
func TestTheBudgetOfEventsHolds(t *testing.T) {
	for _, mode := range testModes(t) {
		t.Run(string(mode), func(t *testing.T) {
			l := newHostileLab(t, mode)
			l.watch(t, ProtocolMySQL)
			asked := 0
			ask := func(c *wire.Conn) {
				asked++
				require.NoError(t,
					c.Ask(wire.Packet(0, fmt.Sprintf("\x03SELECT c%d", asked)), wire.Packet(1, "\x00\x00\x00\x02\x00\x00\x00")))
			}
			busy := l.open(t)
			resting := make([]*wire.Conn, 5)
			for i := range resting {
				resting[i] = l.open(t)
				ask(resting[i])
			}

			time.Sleep(1100 * time.Millisecond)
			began := time.Now()
			before := l.lost(t, nil)
			asked = 0
			for _, c := range resting {
				ask(c)
				for range textBudget * 3 / 5 { // each has a text and a record
					ask(busy)
				}
			}

			told := 2*asked - int(l.lost(t, before)["budget"])
			seconds := time.Since(began).Seconds()
			t.Logf("%d of %d events in %.1f s", told, 2*asked, seconds)
			require.LessOrEqual(t, told, textBudget*(2+int(seconds)))
			for _, c := range append(resting, busy) {
				require.NoError(t, c.Close())
			}
		})
	}
}

// allow gives a server another budget of events a second, until Set is called.
func (l *hostileLab) allow(t *testing.T, id string, events uint32) {
	t.Helper()
	server := l.timer.servers[id]
	place := server.slot % maxServers
	rules := server.rules()
	rules.Budget = events
	require.NoError(t, l.timer.coll.Maps["rules"].Put(&place, &rules))
}
