package exporter

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// ErrNoSnapshot is returned by Ready and Live before the first tick has ended.
var ErrNoSnapshot = errors.New("no snapshot yet")

// ErrNotReady is returned by Ready while the agent cannot get updates from the API server.
var ErrNotReady = errors.New("not ready")

var errStarting = fmt.Errorf("agent is starting: %w; see its log for what it is waiting for", ErrNoSnapshot)

// Ready returns nil if a snapshot exists and, on Kubernetes, the API server is ready and the node's pods
// have been listed. The error wraps ErrNoSnapshot before the first snapshot, and ErrNotReady afterwards.
// An agent that is not ready misses updates, but still monitors instances, enforces settings and ends
// faults. Ready does not block.
func (e *Exporter) Ready() error {
	snap := e.src.Snapshot()
	if snap == nil {
		return errStarting
	}
	for _, name := range []string{state.CollectorAPIServer, state.CollectorPods} {
		if c, ok := collectorNamed(snap, name); ok && c.Err != "" {
			return fmt.Errorf("%w: %s: %s", ErrNotReady, c.Name, c.Err)
		}
	}
	return nil
}

// Live returns an error if the agent's loop is stuck. The process should then be restarted, which is safe because
// faults expire by themselves.
//
// Before the first snapshot, the error wraps ErrNoSnapshot. Probing the kernel can take minutes on a
// busy node, so use a startup probe to allow for it. Live ignores the API server, because restarting the
// agent would not restore it. Live does not block.
func (e *Exporter) Live() error {
	if e.src.Snapshot() == nil {
		return errStarting
	}
	if e.health == nil {
		return nil
	}
	return e.health.Stuck()
}

func (e *Exporter) stale() bool { return e.health != nil && e.health.Stale() != nil }

// expires reports whether a family is omitted while the snapshot is stale. Frozen measurements would show idle and
// healthy databases. The inventory stays, because DBDown fires when an instance disappears.
func (f family) expires() bool {
	return !slices.Contains([]string{"agent", "collectors", "capabilities", "instances", "alerting", "faults", "advice"}, f.name)
}

// health returns a handler that responds with 200, or with 503 and the reason.
func health(check func() error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		if err := check(); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		// The write fails only if the client has disconnected.
		_, _ = io.WriteString(w, "ok\n")
	})
}
