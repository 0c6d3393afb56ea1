package collect

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

const (
	// TickedFile is an empty state file. Its modification time is the time of a recent tick.
	TickedFile = "ticked"
	// TickSaveInterval is how often TickedFile is updated. After a crash, the reported downtime can be
	// too long by this much.
	TickSaveInterval = 10 * time.Second
)

// Gap measures how long the node had no running agent.
type Gap struct {
	path string
	// savedAt is when this agent last updated the file.
	savedAt time.Time
	before  *time.Duration
}

// NewGap returns a Gap that records the agent's activity in stateDir.
func NewGap(stateDir string) *Gap { return &Gap{path: filepath.Join(stateDir, TickedFile)} }

// LastTick returns the time of the previous agent's last tick, or zero. It is valid until the first Tick.
func (g *Gap) LastTick() time.Time {
	info, err := os.Stat(g.path)
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

// Tick returns the time between the previous agent's last tick and this agent's first, or nil if there was no previous
// agent. It calls Save periodically.
func (g *Gap) Tick(now time.Time) (*time.Duration, error) {
	if g.savedAt.IsZero() {
		switch info, err := os.Stat(g.path); {
		case err == nil:
			before := max(0, now.Sub(info.ModTime()))
			g.before = &before
		case !errors.Is(err, fs.ErrNotExist):
			return nil, fmt.Errorf("read the agent's last activity time: %w", err)
		}
	}
	if now.Sub(g.savedAt) < TickSaveInterval {
		return g.before, nil
	}
	return g.before, g.Save(now)
}

// Save records now as the time of the last tick.
func (g *Gap) Save(now time.Time) error {
	g.savedAt = now
	f, err := os.OpenFile(g.path, os.O_WRONLY|os.O_CREATE, 0o600)
	if err == nil {
		err = errors.Join(f.Close(), os.Chtimes(g.path, now, now))
	}
	if err != nil {
		return fmt.Errorf("save the agent's activity time: %w", err)
	}
	return nil
}
