// Package pgfiles reads the role of a PostgreSQL server and its rule for commits from its files. They are the evidence
// for a fault on a replica where the policy has no login.
package pgfiles

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

const (
	period       = 5 * time.Second
	listTimeout  = 2 * time.Second
	maxFileBytes = 1 << 20
)

// Monitor keeps what the files of declared servers say. It is safe for concurrent use.
type Monitor struct {
	procRoot string
	files    safefile.Files

	mu sync.Mutex
	// readings is by instance ID. Update replaces it as a whole.
	readings map[string]reading
}

type reading struct {
	// configured is nil if the files cannot be read.
	configured *state.Configured
	pid        int
	at         time.Time
}

// NewMonitor returns a Monitor that has read nothing.
func NewMonitor(procRoot string) *Monitor { return &Monitor{procRoot: procRoot} }

// Update reads the files that are due. It can wait for a volume, so it must not run in the tick.
func (m *Monitor) Update(_ context.Context, snap *state.Snapshot) {
	before := m.latest()
	readings := map[string]reading{}
	for i := range snap.Instances {
		in := &snap.Instances[i]
		probed := in.Active != nil && in.Active.Role != ""
		if in.Engine != state.PostgreSQL || in.Declared == nil || in.DataDir == "" || probed {
			continue
		}
		r := before[in.ID]
		if r.pid != in.MainPID || snap.Time.Sub(r.at) >= period {
			r = reading{server{m, in.MainPID}.configured(in.DataDir), in.MainPID, snap.Time}
		}
		readings[in.ID] = r
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	m.readings = readings
}

// Report adds the readings to a snapshot. It does not block.
func (m *Monitor) Report(next *state.Snapshot) {
	readings := m.latest()
	for i := range next.Instances {
		in := &next.Instances[i]
		in.Configured = nil
		if r := readings[in.ID]; r.pid == in.MainPID {
			in.Configured = r.configured
		}
	}
}

func (m *Monitor) latest() map[string]reading {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.readings
}

// server implements files for a process.
type server struct {
	*Monitor
	pid int
}

// configured returns nil if the role is unknown. A promotion removes the file that makes a server a standby.
func (s server) configured(dataDir string) *state.Configured {
	if _, err := s.files.Stat(s.procRoot, s.pid, path.Join(dataDir, "PG_VERSION")); err != nil {
		return nil
	}
	for _, name := range []string{"standby.signal", "recovery.conf"} {
		_, err := s.files.Stat(s.procRoot, s.pid, path.Join(dataDir, name))
		if err == nil {
			return &state.Configured{Role: state.RoleReplica}
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return nil
		}
	}

	primary := &state.Configured{Role: state.RolePrimary}
	args, err := s.arguments()
	if err != nil {
		return primary
	}
	names, err := standbyNames(s, dataDir, args)
	if err != nil {
		return primary
	}
	primary.Needed = new(NeededStandbys(names))
	return primary
}

func (s server) arguments() ([]string, error) {
	line, err := safefile.Head(filepath.Join(s.procRoot, strconv.Itoa(s.pid), "cmdline"), maxFileBytes)
	return strings.Split(string(line), "\x00"), err
}

func (s server) read(name string) ([]byte, error) {
	text, err := s.files.Read(s.procRoot, s.pid, name, maxFileBytes)
	if len(text) == maxFileBytes {
		return nil, fmt.Errorf("read %q: it has more than %d bytes", name, maxFileBytes)
	}
	return text, err
}

func (s server) list(dir string) ([]string, error) {
	return safefile.Await(&s.files, listTimeout, fmt.Sprint("list ", s.pid, " ", dir), func() ([]string, error) {
		return safefile.List(s.procRoot, s.pid, dir)
	})
}
