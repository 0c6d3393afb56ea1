package collect

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	// TickedFile is an empty state file. Its modification time is the time of a recent tick.
	TickedFile = "ticked"
	// TickSaveInterval is how often TickedFile is updated. After a crash, the reported downtime can be
	// too long by this much.
	TickSaveInterval = 10 * time.Second
)

// Gap measures how long the node had no running agent. It is safe for concurrent use.
type Gap struct {
	path string
	// previous is the last tick of the previous agent, or zero. unread is the reason if that is unknown.
	previous time.Time
	unread   error

	mu     sync.Mutex
	before *time.Duration
	// savedAt is the tick of the latest update, and unsaved is its error.
	savedAt time.Time
	unsaved error
}

// NewGap returns a Gap that records the agent's activity in stateDir.
func NewGap(stateDir string) *Gap {
	g := &Gap{path: filepath.Join(stateDir, TickedFile)}

	info, err := os.Stat(g.path)
	switch {
	case err == nil:
		g.previous = info.ModTime()
	case !errors.Is(err, fs.ErrNotExist):
		g.unread = fmt.Errorf("read the agent's last activity time: %w", err)
	}
	return g
}

// LastTick returns the time of the previous agent's last tick, or zero.
func (g *Gap) LastTick() time.Time { return g.previous }

// Tick returns the time between the previous agent's last tick and this agent's first, or nil if there was no previous
// agent. It does not touch the disk.
func (g *Gap) Tick(now time.Time) (*time.Duration, error) {
	g.mu.Lock()
	defer g.mu.Unlock()

	if g.before == nil && !g.previous.IsZero() {
		g.before = new(max(0, now.Sub(g.previous)))
	}

	return g.before, errors.Join(g.unread, g.unsaved)
}

// Keep saves the time of a snapshot once in each TickSaveInterval. It can block, so it runs beside the tick.
func (g *Gap) Keep(_ context.Context, s *state.Snapshot) {
	g.mu.Lock()
	if s.Time.Sub(g.savedAt) < TickSaveInterval {
		g.mu.Unlock()
		return
	}
	g.savedAt = s.Time
	g.mu.Unlock()

	err := g.Save(s.Time)

	g.mu.Lock()
	defer g.mu.Unlock()
	g.unsaved = err
}

// Save records now as the time of the last tick.
func (g *Gap) Save(now time.Time) error {
	f, err := os.OpenFile(g.path, os.O_WRONLY|os.O_CREATE, 0o600)
	if err == nil {
		err = errors.Join(f.Close(), os.Chtimes(g.path, now, now))
	}
	if err != nil {
		return fmt.Errorf("save the agent's activity time: %w", err)
	}
	return nil
}
