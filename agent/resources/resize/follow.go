package resize

import (
	"context"
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/api/guard"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/servercache"
)

// Some servers limit themselves to a share of their memory limit, which they reread only after a delay. Until then, a
// limit below that share would get them OOM-killed instead of canceling a statement.

// followInterval is how often such a server is asked during a decrease.
const followInterval = 3 * time.Second

// ownLimit asks the server. If that is not possible, it returns the engine's default share and false.
func (si *serverInspector) ownLimit(ctx context.Context, in *state.Instance) (servercache.OwnLimit, bool) {
	sizing := in.Engine.Sizing()
	assumed := servercache.OwnLimit{Percent: sizing.MemoryPercent}
	if sizing.MemoryDelay == 0 || !si.canLogIn(in) {
		return assumed, false
	}

	server, err := si.session(ctx, in)
	if err != nil {
		return assumed, false
	}
	defer server.Close()
	own, err := servercache.ReadOwnLimit(server)
	if err != nil {
		return assumed, false
	}
	return own, true
}

// memoryStep returns by how many percent a memory limit may drop in one step. 0 means any.
func (si *serverInspector) memoryStep(ctx context.Context, in *state.Instance) int32 {
	own, _ := si.ownLimit(ctx, in)
	return guard.MemoryStep(own.Percent)
}

// awaitFollowed delays a shrink until the server has adjusted to its current limit.
func (ft *fitter) awaitFollowed(ctx context.Context, f *fitAttempt, in *state.Instance, limit int64) error {
	delay := in.Engine.Sizing().MemoryDelay
	if delay == 0 || !shrinks(f.want.MemoryBytes, limit) {
		return nil
	}

	for {
		own, known := ft.servers.ownLimit(ctx, in)
		waited := time.Since(ft.memoryLowered(in.ID))
		switch {
		case known && own.Follows(limit), !known && waited > delay:
			return nil
		case known && waited > 2*delay:
			return fmt.Errorf("the server still allows itself %dMi at a limit of %dMi, so it does not follow its cgroup: "+
				"restart it with the lower limit", own.Bytes>>20, limit>>20)
		}

		f.update(func(n *Fitting) {
			n.Step = fmt.Sprintf("waiting for the server to notice its limit of %dMi", limit>>20)
		})
		select {
		case <-ctx.Done():
			return fmt.Errorf("stopped waiting for the server to notice its limit: %w", context.Cause(ctx))
		case <-time.After(followInterval):
		}
	}
}
