package probe

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

func TestWaitClassOfARunningStatement(t *testing.T) {
	unknown := TimeSplit{Unattributed: 1}
	for name, c := range map[string]struct {
		state, io        string
		waits            queryCoreThreadWaits
		previous         threadCounters
		slowDisk, pooled bool
		want             TimeSplit
	}{
		"a lock":                {state: "S", want: TimeSplit{Asleep: 1}},
		"its own read":          {state: "D", waits: queryCoreThreadWaits{Depth: 1}, want: TimeSplit{Disk: 1}},
		"a wait without a hook": {state: "D", want: unknown},
		"a worker":              {state: "S", waits: queryCoreThreadWaits{Delegated: 150}, want: unknown},
		"an I/O worker": {
			state: "S", waits: queryCoreThreadWaits{Assisted: 160, Disk: 40}, previous: threadCounters{150, 500, 30, 0, 0},
			want: TimeSplit{Disk: 40, Unattributed: 10},
		},
		"a lock after an I/O worker": {
			state: "S", waits: queryCoreThreadWaits{Assisted: 110}, previous: threadCounters{at: 150}, want: TimeSplit{Asleep: 1},
		},
		"an asynchronous read": {state: "S", io: "rchar: 0\nread_bytes: 4096\n", want: unknown},
		"a stuck log writer":   {state: "S", slowDisk: true, want: unknown},
		"a pooled thread":      {state: "S", pooled: true, want: unknown},
		"the first sample":     {state: "R", want: TimeSplit{CPU: 70, RunQueue: 30}},
		"a later sample":       {state: "R", previous: threadCounters{150, 490, 10, 0, 0}, want: TimeSplit{CPU: 10, RunQueue: 20}},
		"a starved thread":     {state: "R", previous: threadCounters{150, 500, 30, 0, 0}, want: TimeSplit{RunQueue: 1}},
	} {
		proc := kernel.ProcFS{Root: t.TempDir()}
		writeThread(t, proc, 7, c.state, c.io)
		sampler := threadSampler{
			proc: proc, now: 200, abilities: ruleRunDelay | ruleDiskWaits, slowDisk: map[uint32]bool{0: c.slowDisk},
			waits:    map[uint32]queryCoreThreadWaits{7: c.waits},
			previous: map[uint32]threadReading{7: {threadCounters: c.previous}},
		}
		conn := queryCoreConnection{Started: 100}
		conn.Mark.Thread = 7
		waits, known := waitsWithoutThread(&conn, &Watched{Pooled: c.pooled})
		if !known {
			waits = sampler.sample(new(threadRequestOf(&conn, 0))).waits
		}
		require.Equal(t, c.want, waits, name)
	}
}

func writeThread(t *testing.T, proc kernel.ProcFS, thread int, state, io string) {
	t.Helper()
	dir := proc.Path(thread, "task", strconv.Itoa(thread))
	require.NoError(t, os.MkdirAll(dir, 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "stat"), []byte("7 (a) Z) "+state+" 1\n"), 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "schedstat"), []byte("500 30 9\n"), 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "io"), []byte(io), 0o644))
}

func TestAPileUpIsClassifiedWithinItsShare(t *testing.T) {
	const (
		waiters = 100
		share   = 20
		blocker = 101
	)
	proc := kernel.ProcFS{Root: t.TempDir()}
	var requests []threadRequest
	for thread := 1; thread <= waiters; thread++ {
		writeThread(t, proc, thread, "S", "")
		requests = append(requests, threadRequest{index: len(requests), hash: 1, thread: uint32(thread), started: 100, served: 100})
	}
	writeThread(t, proc, blocker, "R", "")
	requests = append(requests, threadRequest{index: waiters, hash: 2, thread: blocker, started: 100, served: 100})

	var readings map[uint32]threadReading
	for tick := range time.Duration(6) {
		s := threadSampler{
			proc: proc, now: 200 + tick, abilities: ruleRunDelay | ruleDiskWaits, waits: map[uint32]queryCoreThreadWaits{},
			previous: readings, current: map[uint32]threadReading{},
		}
		running := make([]RunningStatement, len(requests))
		s.classify(requests, running, share)
		readings = s.current
		read := 0
		for _, r := range readings {
			read += int(boolean(r.at == s.now))
		}
		require.Equal(t, share, read)
		require.Equal(t, s.now, readings[blocker].at)
		require.Positive(t, running[waiters].Waits.RunQueue)
		for _, r := range running[:waiters] {
			require.Equal(t, TimeSplit{Asleep: 1}, r.Waits)
		}
	}
	require.Len(t, readings, len(requests), "each thread has had its turn")
}

func TestEveryServerHasAShareOfTheThreads(t *testing.T) {
	for servers, want := range map[int]int{1: 200, 10: 200, 50: 40, 128: 16, MaxInstances: 16} {
		require.Equal(t, want, threadShare(servers), servers)
	}
}
