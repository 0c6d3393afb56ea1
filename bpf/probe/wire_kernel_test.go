//go:build kernel

package probe

import (
	"cmp"
	"errors"
	"math"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// TestWireConversations plays the published protocols of engines that are not at
// hand, and of those that are, to the timer.
func TestWireConversations(t *testing.T) { eachTimer(t, playAll) }

// eachTimer runs a test with each of the timer's objects that the modes to test have.
func eachTimer(t *testing.T, test func(*testing.T, *Statements)) {
	t.Helper()
	syscalls := false
	for _, mode := range testModes(t) {
		t.Run(string(mode), func(t *testing.T) {
			timer := openTimer(t, mode)
			if timer.syscalls {
				syscalls = true
				onOneCPU(t)
				listNoSockets(timer)
			}
			test(t, timer)
		})
	}

	if syscalls || !slices.Contains(testModes(t), ModeTracepoint) {
		return
	}

	// Also where there are better tracepoints.
	t.Run("system calls", func(t *testing.T) {
		onOneCPU(t)
		timer := openSyscallTimer(t)
		listNoSockets(timer)
		test(t, timer)
	})
}

// listNoSockets spends the budget for finding clients. A scripted server is this process, where a netlink socket can
// reuse the descriptor of a closed connection. System call mode would take its messages for that connection's.
func listNoSockets(timer *Statements) { timer.peers.budgets.lists.paid = math.MaxInt64 }

// onOneCPU confines this process to one CPU until the test ends. The system-call probe has an event
// buffer per CPU, so the events of a scripted server arrive in order only if it stays on one.
func onOneCPU(t *testing.T) {
	t.Helper()
	var all, one unix.CPUSet
	require.NoError(t, unix.SchedGetaffinity(0, &all))
	for cpu := 0; one.Count() == 0; cpu++ {
		if all.IsSet(cpu) {
			one.Set(cpu)
		}
	}

	confine := func(cpus *unix.CPUSet) {
		// The second pass finds the threads that started during the first.
		for range 2 {
			threads, err := os.ReadDir("/proc/self/task")
			require.NoError(t, err)
			for _, thread := range threads {
				tid, err := strconv.Atoi(thread.Name())
				require.NoError(t, err)
				if err := unix.SchedSetaffinity(tid, cpus); !errors.Is(err, unix.ESRCH) {
					require.NoError(t, err)
				}
			}
		}
	}
	confine(&one)
	t.Cleanup(func() { confine(&all) })
}

// conversation is the scenarios of one protocol.
type conversation struct {
	name      string
	protocol  Protocol
	scenarios []wire.Scenario
}

func conversations() []conversation {
	return []conversation{
		{"PostgreSQL", ProtocolPostgres, wire.Postgres()}, {"MySQL", ProtocolMySQL, wire.MySQL()},
		{"Redis", ProtocolRedis, wire.Redis()}, {"MongoDB", ProtocolMongo, wire.Mongo()},
	}
}

func playAll(t *testing.T, timer *Statements) {
	t.Helper()
	before, err := timer.Lost()
	require.NoError(t, err)
	for _, p := range conversations() {
		for _, s := range p.scenarios {
			t.Run(p.name+", "+s.Name, func(t *testing.T) { playOne(t, timer, p.protocol, s) })
		}
	}

	lost, err := timer.Lost()
	require.NoError(t, err)
	require.Zero(t, lost["unreadable"]+lost["connections_full"], "%v", lost)
	// A Redis client imitates TLS, and system call mode misses a request after a failed COPY.
	require.EqualValues(t, 1+boolean(timer.syscalls), lost["unparsed"]-before["unparsed"])
}

// playOne watches this process as the server of one scenario.
func playOne(t *testing.T, timer *Statements, protocol Protocol, s wire.Scenario) {
	l, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	require.NoError(t, err)
	defer l.Close()
	w := Watched{
		ID: strings.ReplaceAll(t.Name(), "/", "-"), Protocol: protocol, PIDs: []int{os.Getpid()},
		Ports: []uint16{uint16(l.Addr().(*net.TCPAddr).Port)},
	}
	require.NoError(t, timer.Set([]Watched{w}))
	start := time.Now()
	require.NoError(t, wire.Play(t.Context(), l, s))
	if timer.syscalls && s.FallbackWant != nil {
		s.Want = s.FallbackWant
	}

	if timer.syscalls {
		s.Detail.Statements = cmp.Or(s.Detail.FallbackStatements, s.Detail.Statements)
	}

	requireCounts(t, timer, w.ID, counts(s.Want))
	requireDetail(t, timer, w.ID, s, time.Since(start))
	require.NoError(t, timer.Set(nil))
}

// requireDetail compares what else a scenario says, and that its pauses count nowhere.
func requireDetail(t *testing.T, timer *Statements, id string, s wire.Scenario, elapsed time.Duration) {
	t.Helper()
	ops, err := timer.Read(id)
	require.NoError(t, err)
	var statements, rows uint64
	var took, pauses time.Duration
	for _, op := range ops {
		statements += op.Statements
		rows += op.Rows
		took += time.Duration(op.SumNanoseconds)
	}

	shortest := elapsed
	for _, step := range s.Steps {
		if step.Rest > 0 {
			pauses = pauses + step.Rest
			shortest = min(shortest, step.Rest)
		}
	}
	if s.Detail.Waits {
		require.GreaterOrEqual(t, took, pauses)
	} else if pauses > 0 {
		require.Less(t, took, elapsed-pauses+shortest/2) // late ticks can overstate queued time
	}

	if s.Detail.Statements > 0 {
		require.Equal(t, s.Detail.Statements, statements, "statements")
	}
	if want := s.Detail.Rows; want > 0 {
		if timer.syscalls {
			want = cmp.Or(s.Detail.LastRows, want)
		}
		require.Equal(t, want, rows, "rows")
	}

	if timer.syscalls && s.Detail.FallbackCodes != nil {
		s.Detail.Codes = s.Detail.FallbackCodes
	}

	codes := map[string]uint64{}
	for _, code := range s.Detail.Codes {
		codes[code]++
	}
	if len(codes) > 0 {
		requireErrors(t, timer, id, codes)
	}
	if len(s.Detail.Transactions) > 0 {
		outcomes := counts{}
		for _, outcome := range s.Detail.Transactions {
			if timer.syscalls && s.Detail.TwoPhase {
				outcome = "unknown"
			}
			outcomes[outcome]++
		}
		requireTransactions(t, timer, id, outcomes)
	}

	if s.Detail.Stream {
		traffic, err := timer.Traffic(id)
		require.NoError(t, err)
		require.NotZero(t, traffic.StreamInBytes+traffic.StreamOutBytes)
	}
}
