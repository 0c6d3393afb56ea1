// Package errorlog follows the error logs of running servers, and counts their lines by class. No text of a line leaves
// the package. classes.go has one table for each engine.
package errorlog

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

const (
	pollInterval = 5 * time.Second
	// searchInterval is how often the agent checks whether a server has begun to write elsewhere.
	searchInterval = 30 * time.Second
	timeout        = 2 * time.Second

	// A log is busy if a poll reads more than quietBytes. The busy logs of a node share the quota of a poll.
	quietBytes = 256 << 10
	busyBytes  = 64 << 20
	busyLines  = 300_000
	// busyPolls is how many polls a log counts as busy, so that a rotation does not end that.
	busyPolls = 3

	notFound   = "the agent finds none of a known format in the container's output or among the server's files"
	notEnglish = "its messages are not in English: set lc_messages to C"
)

// Monitor is safe for concurrent use, except that only one goroutine may call Update.
type Monitor struct {
	procRoot string
	files    safefile.Files
	polled   time.Time
	// followed is by instance ID.
	followed map[string]*follower
	// busy is the number of busy logs, and readTime limits the duration of one read.
	busy     int64
	readTime time.Duration

	mu sync.Mutex
	// unreported is what Report has not taken yet.
	unreported map[string]state.ErrorLog
	// dumped has the IDs of the instances to which a dump tool is connected.
	dumped map[string]bool
	// locked has the IDs of those that hold a backupLock.
	locked map[string]bool
}

type follower struct {
	// position is zero while no log is known.
	position
	pid      int
	searched time.Time
	// container is its name at the last search. A server that is found by its process gets the name later.
	container string
	// translated is as in the last reading that had a line of the server.
	translated bool
	// busyFor is the number of further polls for which the log counts as busy.
	busyFor int
	// dumpClients are the open connections of dump tools.
	dumpClients []netip.AddrPort
	locks       backupLocks
}

func (f *follower) advance(r reading) state.ErrorLog {
	f.position = r.position
	f.dumpClients = addDumpClients(f.dumpClients, r.dumpClients...)
	f.locks = f.locks.with(r.locks)
	if r.recognized {
		f.translated = r.translated
	}

	if r.bytes > quietBytes || r.backlog > 0 {
		f.busyFor = busyPolls
	}
	return r.log
}

// NewMonitor returns a Monitor that has not read anything.
func NewMonitor(procRoot string) *Monitor {
	return &Monitor{procRoot: procRoot, readTime: timeout / 2, unreported: map[string]state.ErrorLog{}}
}

// Update reads the new lines of the instances in a snapshot, if that is due.
func (m *Monitor) Update(ctx context.Context, snap *state.Snapshot) {
	if snap.Time.Sub(m.polled).Abs() < pollInterval {
		return
	}
	before := m.followed
	m.busy = 0
	for _, f := range before {
		if f.busyFor > 0 {
			m.busy++
		}
	}

	dumped := map[string]bool{}
	locked := map[string]bool{}
	m.followed = make(map[string]*follower, len(snap.Instances))
	m.polled = snap.Time
	for i := range snap.Instances {
		in := &snap.Instances[i].Instance
		t := tableOf(in.Engine)
		if t == nil || ctx.Err() != nil {
			continue
		}
		f := before[in.ID]
		if f == nil {
			f = &follower{}
		}
		m.followed[in.ID] = f
		log := m.poll(t, in, f, snap.Time)
		f.forgetEndedDumps(m.procRoot)
		if len(f.dumpClients) > 0 {
			dumped[in.ID] = true
		}
		if f.locks.anyHeld() {
			locked[in.ID] = true
		}

		m.mu.Lock()
		m.unreported[in.ID] = withStatusOf(m.unreported[in.ID].Plus(log), log)
		m.mu.Unlock()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.dumped = dumped
	m.locked = locked
	for id := range m.unreported {
		if m.followed[id] == nil {
			delete(m.unreported, id)
		}
	}
}

func withStatusOf(log, latest state.ErrorLog) state.ErrorLog {
	log.Read = latest.Read
	log.Unread = latest.Unread
	return log
}

// poll reads the known log to its end, and then checks whether another has replaced it.
func (m *Monitor) poll(t *table, in *state.Instance, f *follower, now time.Time) (log state.ErrorLog) {
	restarted := f.pid != in.MainPID
	failed := false
	if f.pid != 0 && f.position.pid == f.pid {
		f.position.pid = in.MainPID // a file on a volume continues
	}
	f.pid = in.MainPID
	f.busyFor = max(0, f.busyFor-1)
	if f.path != "" {
		r, err := m.read(t, f.position)

		failed = err != nil
		if !failed {
			log = f.advance(r)
		}
	}
	if restarted {
		f.locks = nil
	}
	// A busy server can fill a file and start the next within searchInterval.
	due := f.busyFor > 0 || now.Sub(f.searched).Abs() >= searchInterval
	if due || restarted || failed || f.container != in.Container {
		f.searched = now
		f.container = in.Container
		log = log.Plus(m.search(t, in, f, failed, restarted))
	}
	switch {
	case f.path == "":
		log.Unread = notFound
	case f.translated:
		log.Unread = notEnglish
	default:
		log.Read = true
	}
	return log
}

// search moves to the first source that has the engine's format. It counts what a successor of the known log has already.
func (m *Monitor) search(t *table, in *state.Instance, f *follower, failed, restarted bool) (log state.ErrorLog) {
	for _, s := range m.sourcesOf(in) {
		if s == f.source && !failed {
			return log
		}

		r, err := m.read(t, position{source: s, offset: -1})
		if err != nil || !r.recognized {
			continue
		}

		// While a rotated file is still empty, the container's output takes its place. Its lines are old.
		isOld := s.pid == hostPID && f.source.pid != hostPID && !restarted
		// A file that is larger than the server can have written has the lines of an earlier time.
		isNew := r.offset <= quietBytes || f.busyFor > 0 && r.offset <= busyBytes
		if f.path != "" && s != f.source && !isOld && isNew {
			if whole, err := m.read(t, position{source: s}); err == nil {
				r = whole
			}
		}

		r.log.SkippedBytes += uint64(f.backlog)
		return f.advance(r)
	}

	if failed {
		f.position = position{}
	}
	return log
}

func (m *Monitor) read(t *table, from position) (reading, error) {
	what := fmt.Sprint("read the log ", from.pid, " ", from.path, " ", from.offset)
	shares := max(1, m.busy)
	q := quota{bytes: busyBytes / shares, lines: busyLines / shares, until: time.Now().Add(m.readTime)}
	return safefile.Await(&m.files, timeout+m.readTime, what, func() (reading, error) { return t.read(m.procRoot, from, q) })
}

// Report adds the lines since the last call to a snapshot. It does not block.
func (m *Monitor) Report(next *state.Snapshot) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i := range next.Instances {
		in := &next.Instances[i]
		in.DumpConnected = m.dumped[in.ID]
		in.BackupLocked = m.locked[in.ID]
		if log, ok := m.unreported[in.ID]; ok {
			m.unreported[in.ID] = withStatusOf(state.ErrorLog{}, log)
			in.ErrorLog = log
		} else if tableOf(in.Engine) == nil {
			in.ErrorLog.Unread = "the agent does not know the format of this engine"
		}
	}
}
