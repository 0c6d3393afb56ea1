package placement

import (
	"cmp"
	"fmt"
	"log/slog"
	"math"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/resources/writer"
)

const (
	// MovesFile is the state file of the last rebalancing move and of failed moves. It preserves their
	// cooldowns across agent restarts.
	MovesFile = "moved.json"
	// minMoveInterval is the minimum interval between two moves on a node.
	minMoveInterval = time.Hour
	// firstCooldown is an instance's cooldown after one failed move, and repeatCooldown after repeated
	// failures.
	firstCooldown  = 24 * time.Hour
	repeatCooldown = 7 * firstCooldown
)

// moveRecord is the content of MovesFile. A stored record is never modified, only replaced.
type moveRecord struct {
	Instance string       `json:"instance"`
	Cgroup   state.Cgroup `json:"cgroup"`
	From     int          `json:"from"`
	To       int          `json:"to"`
	Began    time.Time    `json:"began"`
	// Moving is set until the result is known. Err is why the move failed.
	Moving bool   `json:"moving,omitempty"`
	Err    string `json:"err,omitempty"`
	// Failed holds the instances whose last move failed or was rejected, by ID.
	Failed map[string]failure `json:"failed,omitempty"`
	// Pace is the rate of the last large migration, in bytes per second. It is stored, but not used.
	Pace int64 `json:"pace,omitempty"`
	// Slowdown is how many times longer migrations take on this machine than their pages and processes explain.
	Slowdown float64 `json:"slowdown,omitempty"`
}

// moveLog saves the last rebalancing move. The shared node lock (package writer) serializes changes.
type moveLog struct {
	host   *host.Host
	writer *writer.Writer
	log    *slog.Logger

	last atomic.Pointer[moveRecord]
}

// failure counts an instance's consecutive failed moves, with the time and error of the last one.
type failure struct {
	Times int       `json:"times"`
	Last  time.Time `json:"last"`
	Why   string    `json:"why"`
}

// cooldown describes an instance's cooldown after a failed move, or returns "" if it can move.
func (m *moveRecord) cooldown(id string, now time.Time) string {
	f := m.Failed[id]
	pause := firstCooldown
	if f.Times > 1 {
		pause = repeatCooldown
	}
	// Use the absolute value, so that setting the clock back cannot extend the cooldown without bound.
	if now.Sub(f.Last).Abs() >= pause {
		return ""
	}
	return fmt.Sprintf("moves are suspended until %s because its last move failed: %s",
		f.Last.Add(pause).UTC().Format("2006-01-02 15:04 UTC"), f.Why)
}

func (ml *moveLog) path() string { return filepath.Join(ml.host.StateDir(), MovesFile) }

// load reads the last move. If the file is unreadable, the interval between moves restarts.
func (ml *moveLog) load() {
	m, err := host.LoadState[moveRecord]("the record of the last move", ml.path())
	if err != nil {
		ml.log.Warn("cannot load the time of the last NodePool move", "component", "agent", "err", err)
		m = moveRecord{Began: time.Now(), Err: "cannot read the record of the move"}
	}

	ml.last.Store(&m)
}

func (ml *moveLog) save(m *moveRecord) error {
	return host.SaveState(ml.path(), m)
}

// begin saves a move before it starts. The caller holds the node lock.
func (ml *moveLog) begin(m *moveRecord) error {
	if err := ml.save(m); err != nil {
		return reject.Refused(fmt.Errorf("move %q to node %d: save the move (nothing was changed): %w", m.Instance, m.To, err))
	}
	ml.last.Store(m)
	return nil
}

// end records the result of an instance's move; why is nil on success. A rejected move counts as a
// failure, but does not replace the last move. The caller holds the node lock.
func (ml *moveLog) end(id string, why error) {
	m := *ml.last.Load()
	now := time.Now()
	if m.Moving {
		m.Moving = false
		m.Err = units.OneLine(why)
	}

	failed := map[string]failure{}
	for other, f := range m.Failed {
		if now.Sub(f.Last).Abs() < 2*repeatCooldown {
			failed[other] = f
		}
	}
	if why == nil {
		delete(failed, id)
	} else {
		failed[id] = failure{Times: failed[id].Times + 1, Last: now, Why: units.OneLine(why)}
	}

	m.Failed = failed
	ml.last.Store(&m)
	if err := ml.save(&m); err != nil {
		ml.log.Warn("cannot save the result of a move", "component", "agent", "instance", id, "err", err)
	}
}

// recordDuration corrects later estimates by the duration of a migration. Load and pauses vary, so it goes only halfway.
func (ml *moveLog) recordDuration(e estimate, took time.Duration) {
	const (
		minSlowdown = 0.25
		maxSlowdown = 8
	)
	if e.bytes < maxSyncBytes || e.takes <= 0 {
		return
	}

	tx := ml.writer.Lock()
	defer tx.Unlock()
	m := *ml.last.Load()
	m.Pace = int64(float64(e.bytes) / took.Seconds())
	m.Slowdown = min(max(cmp.Or(m.Slowdown, 1)*math.Sqrt(took.Seconds()/e.takes.Seconds()), minSlowdown), maxSlowdown)
	ml.last.Store(&m)
	if err := ml.save(&m); err != nil {
		ml.log.Warn("cannot save the measured memory migration rate", "component", "agent", "err", err)
	}
}
