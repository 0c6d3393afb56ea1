//go:build kernel

package probe

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// waitLab is a server whose only session runs on the test's thread.
type waitLab struct {
	*hostileLab
	heard *listener
	conn  *wire.Conn
	id    string
	count int
	// file is on a disk if onDisk is true, as in the virtual machine, and otherwise in memory.
	file   *os.File
	onDisk bool
}

const longWait = 200 * time.Millisecond

func TestWaitClasses(t *testing.T) {
	eachFullTimer(t, func(t *testing.T, timer *Statements, heard *listener) {
		require.NoError(t, timer.TimeDiskWaits())
		server := hostileLabOf(t, timer)
		for name, test := range map[string]func(*waitLab, *testing.T){
			"a request that is read late":   (*waitLab).readLate,
			"a request behind another":      (*waitLab).pipelined,
			"a commit through a log writer": (*waitLab).logWriter,
			"a lock wait during a flush":    (*waitLab).lockAndFlush,
			"a read through an I/O worker":  (*waitLab).ioWorker,
			"statements in progress":        (*waitLab).inProgress,
		} {
			t.Run(name, func(t *testing.T) {
				runtime.LockOSThread()
				defer runtime.UnlockOSThread()
				test(newWaitLab(t, server, heard), t)
			})
		}
	})
}

func newWaitLab(t *testing.T, server *hostileLab, heard *listener) *waitLab {
	server.names++
	w := server.watched(ProtocolPostgres)
	w.Slow = time.Nanosecond
	require.NoError(t, server.timer.Set([]Watched{w}))
	file, err := os.Create(filepath.Join(dbserver.Dir(t), "data"))
	require.NoError(t, err)
	l := &waitLab{hostileLab: server, heard: heard, conn: server.open(t), id: w.ID, file: file, onDisk: os.Getenv("VMTEST") != ""}
	t.Cleanup(func() {
		require.NoError(t, file.Close())
		require.NoError(t, l.conn.Abandon())
	})
	return l
}

func (l *waitLab) send(t *testing.T, sql string) {
	_, err := l.conn.Client.Write(pgAsk(sql))
	require.NoError(t, err)
}

// serve reads a request, does its work, and replies with a transaction status.
func (l *waitLab) serve(t *testing.T, sql, status string, work func()) Record {
	_, err := io.ReadFull(l.conn.Server, pgAsk(sql))
	require.NoError(t, err)
	work()
	require.NoError(t, l.conn.Reply(append(wire.PG('C', "SELECT 1\x00"), wire.PG('Z', status)...)))
	l.count++
	r := l.heard.slowRecords(t, l.id, l.count)[l.count-1]
	require.Equal(t, r.Duration, r.Time.sum(), "%+v", r.Time)
	return r
}

// repeat runs a statement until its split is the wanted one, because a busy machine can delay any thread.
func (l *waitLab) repeat(t *testing.T, sql, status string, work func(), wanted func(TimeSplit) bool) {
	for deadline := time.Now().Add(time.Minute); ; {
		l.send(t, sql)
		split := l.serve(t, sql, status, work).Time
		if wanted(split) {
			t.Logf("statement %d: %+v", l.count, split)
			return
		}
		require.True(t, time.Now().Before(deadline), "%+v", split)
	}
}

// onAnotherThread sleeps until f has returned.
func onAnotherThread(t *testing.T, f func() error) {
	done := make(chan error)
	go func() { done <- f() }()
	require.NoError(t, <-done)
}

func (l *waitLab) flush() error {
	if _, err := l.file.WriteAt(make([]byte, 8192), 0); err != nil {
		return err
	}
	return l.file.Sync()
}

func (l *waitLab) readLate(t *testing.T) {
	time.Sleep(2 * longWait) // an idle connection has no queue
	sent := time.Now()
	l.send(t, "SELECT 1")
	time.Sleep(longWait)
	r := l.serve(t, "SELECT 1", "I", func() {})
	require.Greater(t, r.Time.Queued, longWait/2)
	require.Less(t, r.Duration, time.Since(sent)+longWait/2)
}

func (l *waitLab) pipelined(t *testing.T) {
	l.send(t, "SELECT 1")
	var replied time.Time
	l.serve(t, "SELECT 1", "I", func() {
		l.send(t, "SELECT 2")
		time.Sleep(longWait)
		replied = time.Now()
	})
	r := l.serve(t, "SELECT 2", "I", func() {})
	require.Less(t, r.Duration, time.Since(replied))
}

func (l *waitLab) logWriter(t *testing.T) {
	wait := func() { onAnotherThread(t, l.flush) }
	l.repeat(t, "COMMIT", "I", wait, func(s TimeSplit) bool {
		return s.Asleep == 0 && (s.Disk > 0 || !l.onDisk && s.Unattributed > 0)
	})
	l.repeat(t, "SELECT transfer()", "I", wait, func(s TimeSplit) bool { return s.Disk == 0 && (s.Asleep == 0 || !l.onDisk) })
}

func (l *waitLab) lockAndFlush(t *testing.T) {
	flush := func() { onAnotherThread(t, l.flush) }
	onlyAsleep := func(s TimeSplit) bool { return s.Asleep > 0 && s.Disk+s.Unattributed == 0 }
	// A wait for a replica: after the commit's own flush, or for longer than a commit takes.
	l.repeat(t, "COMMIT", "I", func() { require.NoError(t, l.flush()); flush() }, func(s TimeSplit) bool {
		return s.Asleep > 0 || !l.onDisk
	})
	l.repeat(t, "COMMIT", "I", func() { flush(); flush(); flush() }, func(s TimeSplit) bool { return s.Disk == 0 })
	l.repeat(t, "DELETE FROM t", "T", flush, onlyAsleep)
	l.repeat(t, "DELETE FROM t", "I", func() { flush(); time.Sleep(longWait) }, onlyAsleep)
	l.repeat(t, "DELETE FROM t", "I", func() { time.Sleep(longWait); flush() }, func(s TimeSplit) bool { return s.Asleep > longWait/2 })
}

func (l *waitLab) ioWorker(t *testing.T) {
	require.NoError(t, l.flush())
	wokenBy := func(title string) func() {
		return func() {
			require.NoError(t, unix.Fadvise(int(l.file.Fd()), 0, 0, unix.FADV_DONTNEED))
			worker := exec.Command("sh", "-c", fmt.Sprintf("read line <%s; kill -URG %d", l.file.Name(), unix.Gettid()))
			worker.Args[0] = title
			onAnotherThread(t, worker.Run)
		}
	}
	// The shell calls read, which only the fentry programs time.
	timed := l.onDisk && l.timer.mode == ModeFentry
	l.repeat(t, "SELECT 1", "I", wokenBy("postgres: main: io worker 0"), func(s TimeSplit) bool {
		return s.Asleep == 0 && s.Unattributed > 0 && (s.Disk > 0 || !timed)
	})
	l.repeat(t, "SELECT 1", "I", wokenBy("postgres: app shop [local] COMMIT"), func(s TimeSplit) bool {
		return s.Asleep > 0 && s.Disk == 0
	})
}

func (l *waitLab) inProgress(t *testing.T) {
	sample := func() TimeSplit {
		if running, err := l.timer.Running(0); err == nil && len(running[l.id]) == 1 {
			return running[l.id][0].Waits
		}
		return TimeSplit{}
	}
	l.send(t, "SELECT 1")
	l.serve(t, "SELECT 1", "I", func() {
		own := sample()
		require.Positive(t, own.CPU+own.RunQueue, "%+v", own)
		// Eventually samples on another thread while this one sleeps.
		require.Eventually(t, func() bool { return sample().Asleep > 0 }, time.Minute, 10*time.Millisecond)
	})
}
