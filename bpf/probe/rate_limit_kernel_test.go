//go:build kernel

package probe

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// slowBurst is the number of events in LIMIT_BURST_NS at one for each slowInterval.
const (
	slowInterval = 2 * time.Second
	slowBurst    = 5
)

// limit gives a server low rates. The result returns how many events of one kind it may have sent since.
func (l *hostileLab) limit(t *testing.T, id string) (allowed func() int) {
	server := l.timer.servers[id]
	began := time.Now()
	rules := server.rules()
	for limit := range rules.Intervals {
		rules.Intervals[limit] = uint32(slowInterval)
	}
	require.NoError(t, l.timer.coll.Maps["rules"].Put(server.slot%maxServers, &rules))
	return func() int { return slowBurst + 1 + int(time.Since(began)/slowInterval) }
}

func TestRecordsBeyondTheirRateAreLosses(t *testing.T) {
	const (
		flood   = 100
		failing = "DELETE FROM t"
	)
	eachTimer(t, func(t *testing.T, timer *Statements) {
		l := hostileLabOf(t, timer)
		heard := listen(t, timer)
		w := l.watched(ProtocolPostgres)
		w.Slow = time.Hour
		w.Audit = AuditRead | AuditDDL
		require.NoError(t, timer.Set([]Watched{w}))
		c := l.open(t)
		defer c.Close()
		for _, text := range []string{"SELECT 1", failing, "DROP TABLE t"} {
			l.ask(t, c, text)
		}

		heard.hearsAll(t)
		earlier := len(heard.of(w.ID))
		allowed := l.limit(t, w.ID)
		for range flood {
			l.ask(t, c, "SELECT 1")
			require.NoError(t, c.Ask(pgAsk(failing), slices.Concat(wire.PG('E', "SERROR\x00C42P01\x00\x00"), wire.PG('Z', "I"))))
		}

		l.ask(t, c, "DROP TABLE t")
		requireCounts(t, timer, w.ID, counts{"select": 1 + flood, "delete": 1, "delete!": flood, "ddl": 2})
		heard.hearsAll(t)
		records := map[string]int{}
		for _, r := range heard.of(w.ID)[earlier:] {
			records[r.Operation]++
		}

		require.Equal(t, 1, records["ddl"])
		for _, operation := range []string{"select", "delete"} {
			require.GreaterOrEqual(t, records[operation], slowBurst)
			require.LessOrEqual(t, records[operation], allowed())
		}

		lost, err := timer.LostOf(w.ID)
		require.NoError(t, err)
		require.EqualValues(t, flood-records["select"], lost["audit"])
		require.EqualValues(t, 2*flood-records["select"]-records["delete"], lost["budget"])
		require.Equal(t, lost["budget"], lost["notable"])
		traffic, err := timer.trafficOf(timer.servers[w.ID])
		require.NoError(t, err)
		require.EqualValues(t, 2*flood+4, traffic.Totals.Requests)
	})
}

// eachRingLab runs a test in the modes that have a ring buffer.
func eachRingLab(t *testing.T, test func(*testing.T, *hostileLab)) {
	for _, mode := range testModes(t) {
		t.Run(string(mode), func(t *testing.T) {
			if l := newHostileLab(t, mode); !l.timer.syscalls {
				test(t, l)
			}
		})
	}
}

func TestLoginsBeyondTheirRateLeaveNoWrongUser(t *testing.T) {
	const flood = 100
	eachRingLab(t, func(t *testing.T, l *hostileLab) {
		heard := listen(t, l.timer)
		id := l.audit(t, ProtocolRedis, AuditSession)
		c := l.open(t)
		allowed := l.limit(t, id)
		defer c.Close()
		var user string
		for i := range flood {
			user = fmt.Sprint("user", i)
			require.NoError(t, c.Ask([]byte(framedRedis("AUTH "+user+" secret")), []byte("+OK\r\n")))
		}

		requireCounts(t, l.timer, id, counts{"auth": flood})
		heard.hearsAll(t)
		require.Equal(t, 1, heard.logins(id, "user0"))
		require.Contains(t, []string{"", user}, heard.login(id).User)
		logins := int(heard.told(id)["login"])
		require.LessOrEqual(t, logins, 2*allowed())
		lost, err := l.timer.LostOf(id)
		require.NoError(t, err)
		require.GreaterOrEqual(t, int(lost["sessions"]), flood-logins)
		require.Equal(t, lost["sessions"], lost["audit"])
	})
}

// wakesReader reports whether the events that send adds to an empty ring wake a reader within the given time.
func (l *hostileLab) wakesReader(t *testing.T, wait time.Duration, send func()) bool {
	heard, stop := listenUntil(t, l.timer)
	heard.hearsAll(t)
	stop()
	poller, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	require.NoError(t, err)
	defer unix.Close(poller)
	events := []unix.EpollEvent{{Events: unix.EPOLLIN}}
	require.NoError(t, unix.EpollCtl(poller, unix.EPOLL_CTL_ADD, l.timer.coll.Maps["events"].FD(), &events[0]))
	send()
	for {
		n, err := unix.EpollWait(poller, events, int(wait.Milliseconds()))
		if err != unix.EINTR {
			require.NoError(t, err)
			return n > 0
		}
	}
}

func TestOnlyNewTextsAndFullBatchesWakeTheReader(t *testing.T) {
	eachRingLab(t, func(t *testing.T, l *hostileLab) {
		l.audit(t, ProtocolPostgres, AuditAll)
		c := l.open(t)
		defer c.Close()
		selects := func(n int) func() {
			return func() {
				for range n {
					l.ask(t, c, "SELECT 1")
				}
			}
		}
		require.True(t, l.wakesReader(t, time.Minute, selects(1)), "a new text")
		require.False(t, l.wakesReader(t, eventWait, selects(100)), "some records")
		require.True(t, l.wakesReader(t, time.Minute, selects(400)), "a batch")
	})
}
