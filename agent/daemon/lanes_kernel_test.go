//go:build kernel

package daemon

import (
	"context"
	"encoding/binary"
	"fmt"
	"log/slog"
	"math"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
	"unsafe"

	"github.com/gomodule/redigo/redis"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/snapshot"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

// The cost of a tick on an idle node, for the node and for each instance.
const (
	idleSystemCalls     = 21
	idleSystemCallsEach = 7
	idleAllocations     = 150
	idleAllocationsEach = 10
)

func TestLanes(t *testing.T) {
	n := startLargeNode(t)
	t.Run("an idle tick is cheap", n.idleTickIsCheap)
	t.Run("requests and steps get deferred digests", n.digestsAreDeferred)
	t.Run("the next tick sees other writers", n.limitsAreNotDeferred)
	t.Run("a removed cgroup is an error", func(t *testing.T) {
		db := n.servers[len(n.servers)-1]
		require.NoError(t, kerneltest.MoveToCgroup(n.servers[0].Cgroup, db.PID))
		require.NoError(t, kerneltest.RemoveCgroup(db.Cgroup))
		assert.NotEmpty(t, n.next().Instances[len(n.servers)-1].Err)
	})
}

// largeNode is an agent with enough Redis servers to defer details. It ticks only for the test and for requests.
type largeNode struct {
	*Agent
	servers []*dbserver.Server
	clients []redis.Conn
	ticking sync.Mutex
}

func startLargeNode(t *testing.T) *largeNode {
	cfg := digestsOnly()
	cfg.NodeName = "n1"
	cfg.StateDir = t.TempDir()
	cfg.Discover = time.Hour
	a, err := New(cfg, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	t.Cleanup(a.Close)
	capabilities := a.probe.Open(t.Context(), cfg.Probe)
	require.NotNil(t, a.probe.Timer(), "%v", capabilities)
	t.Cleanup(a.readEvents())

	n := &largeNode{Agent: a}
	source := &fixture{}
	for range snapshot.SmallNode + 1 {
		n.startServer(t)
	}
	found, err := a.sources.instances.Instances(t.Context())
	require.NoError(t, err)
	for _, db := range n.servers {
		i := slices.IndexFunc(found.Instances, func(in state.Instance) bool { return in.MainPID == db.PID })
		require.GreaterOrEqual(t, i, 0, "%+v", found)
		source.Result.Instances = append(source.Result.Instances, found.Instances[i])
	}
	a.discoverFrom(source)
	var loop sync.WaitGroup
	loop.Go(func() { a.snapshots.Run(t.Context(), time.Hour, func(context.Context) { n.next() }) })
	t.Cleanup(loop.Wait)
	n.next()
	for _, db := range n.servers {
		c, err := redis.Dial("tcp", fmt.Sprint("127.0.0.1:", db.Port))
		require.NoError(t, err)
		t.Cleanup(func() { assert.NoError(t, c.Close()) })
		_, err = c.Do("SET", "k", "v")
		require.NoError(t, err)
		n.clients = append(n.clients, c)
	}
	return n
}

func (n *largeNode) startServer(t *testing.T) {
	name := fmt.Sprintf("lanes-%d-%d", os.Getpid(), len(n.servers))
	group := kerneltest.CgroupDir(name)
	require.NoError(t, kerneltest.CreateCgroup(group))
	t.Cleanup(func() {
		assert.Eventually(t, func() bool { return kerneltest.RemoveCgroup(group) == nil }, time.Minute, 50*time.Millisecond)
		assert.NoError(t, os.RemoveAll("/tmp/"+name))
	})
	db, err := dbserver.StartRedis(t.Context(), dbserver.Options{
		Dir: "/tmp/" + name, Address: "127.0.0.1", Port: 7400 + len(n.servers), Cgroup: group,
	})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, db.Stop()) })
	n.servers = append(n.servers, db)
}

func (n *largeNode) next() *state.Snapshot {
	n.ticking.Lock()
	defer n.ticking.Unlock()
	n.tick(context.Background())
	return n.Snapshot()
}

func awaitTicks(t *testing.T, check func(c *assert.CollectT)) {
	t.Helper()
	require.EventuallyWithT(t, check, time.Minute, 100*time.Millisecond)
}

// idleTickIsCheap takes the cheapest ticks, because some end a step, and other goroutines allocate too.
func (n *largeNode) idleTickIsCheap(t *testing.T) {
	calls := math.MaxInt
	allocations := math.MaxInt
	awaitTicks(t, func(c *assert.CollectT) {
		calls = min(calls, countSystemCalls(c, func() { n.next() }))
		allocations = min(allocations, int(testing.AllocsPerRun(1, func() { n.next() })))
		assert.LessOrEqual(c, calls, idleSystemCalls+idleSystemCallsEach*len(n.servers))
		assert.LessOrEqual(c, allocations, idleAllocations+idleAllocationsEach*len(n.servers))
	})
	assert.Greater(t, calls, len(n.servers))
	t.Logf("%d system calls and %d allocations for %d instances", calls, allocations, len(n.servers))
}

// countSystemCalls omits the reading of clocks, which needs a system call only on some machines.
func countSystemCalls(t require.TestingT, f func()) int {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	text, err := os.ReadFile("/sys/kernel/tracing/events/raw_syscalls/sys_enter/id")
	require.NoError(t, err)
	attr := unix.PerfEventAttr{Type: unix.PERF_TYPE_TRACEPOINT}
	attr.Config, err = strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64)
	require.NoError(t, err)
	fd, err := unix.PerfEventOpen(&attr, 0, -1, -1, unix.PERF_FLAG_FD_CLOEXEC)
	require.NoError(t, err)
	defer unix.Close(fd)
	filter := fmt.Appendf(nil, "id != %d\x00", unix.SYS_CLOCK_GETTIME)
	_, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), unix.PERF_EVENT_IOC_SET_FILTER, uintptr(unsafe.Pointer(&filter[0])))
	require.Zero(t, errno)
	f()
	var count [8]byte
	_, err = unix.Read(fd, count[:])
	require.NoError(t, err)
	return int(binary.NativeEndian.Uint64(count[:]))
}

// digestTotals returns the calls and the load of all digests.
func digestTotals(s *state.Statements) (calls uint64, load time.Duration) {
	for _, d := range s.Digests {
		calls += d.Calls()
		load += d.Load.Total()
	}
	return calls, load
}

func (n *largeNode) digestsAreDeferred(t *testing.T) {
	sent := uint64(1)
	sendUntilDeferred := func() {
		awaitTicks(t, func(c *assert.CollectT) {
			n.next()
			_, err := n.clients[0].Do("GET", "k")
			require.NoError(c, err)
			sent++
			time.Sleep(50 * time.Millisecond) // the kernel counts a statement after its reply
			in := n.next().Instances[0]
			calls, _ := digestTotals(in.Statements)
			assert.True(c, in.Deferred)
			assert.Less(c, calls, sent)
			assert.Equal(c, sent, in.Statements.Traffic.Requests)
			assert.EqualValues(c, 1, in.Interval.Calls)
			assert.Positive(c, in.Interval.Time.Total())
		})
	}

	// The kernel counts a new text by way of an event.
	sendUntilDeferred()
	awaitTicks(t, func(c *assert.CollectT) {
		calls, _ := digestTotals(n.next().Instances[0].Statements)
		assert.Equal(c, sent, calls, "the end of a step reads the digests")
	})

	sendUntilDeferred()
	in := n.CompleteSnapshot().Instances[0]
	calls, load := digestTotals(in.Statements)
	assert.False(t, in.Deferred)
	assert.Equal(t, sent, calls)
	assert.Equal(t, in.Statements.Load.Total(), load)
	assert.Equal(t, in.Statements.Time.Total(), load)
	assert.Zero(t, in.Interval.Time.Total(), "deferred time does not count twice")
}

func (n *largeNode) limitsAreNotDeferred(t *testing.T) {
	quota := "cpu.max"
	memory := "memory.max"
	if kerneltest.CgroupV1() {
		quota = "cpu.cfs_quota_us"
		memory = "memory.limit_in_bytes"
	}
	write := func(server int, file, value string) state.Resources {
		fakenode.Write(t, kerneltest.CgroupFile(n.servers[server].Cgroup, file), value)
		return n.next().Instances[server].Resources
	}
	assert.EqualValues(t, 700, write(1, quota, "70000").CPUMillicores)
	assert.EqualValues(t, 1<<28, write(2, memory, "256M").MemoryLimitBytes)
	assert.Equal(t, "0", write(3, "cpuset.cpus", "0").CPUs)
	assert.EqualValues(t, 800, write(1, quota, "80000").CPUMillicores, "the watch outlasts a change")

	const grown = 32 << 20
	before := n.next().Instances[4].Resources
	_, err := n.clients[4].Do("SETRANGE", "k", grown, "v")
	require.NoError(t, err)
	after := n.next().Instances[4].Resources
	assert.Greater(t, after.MemoryInUseBytes, before.MemoryInUseBytes+grown/2)
	assert.Greater(t, after.CPUUsage, before.CPUUsage)
}
