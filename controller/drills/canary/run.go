package canary

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/system/sleep"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const (
	// maxDuration is the longest fault that the canary measures. It leaves enough of maxWrites for the
	// periods before and after the fault.
	maxDuration = 6 * time.Hour
	// removalTimeout is how long the canary keeps trying to remove its data from a database that is down.
	removalTimeout = 10 * time.Minute
	// shutdownGrace is the time to remove the data after SIGTERM. It is within the pod's grace period.
	shutdownGrace = 20 * time.Second
)

// errWithdrawn means that the experiment was suspended. The canary starts again when it is resumed.
var errWithdrawn = errors.New("the experiment was suspended")

// A run is the canary's work for one experiment.
type run struct {
	*canary
	experiment *v1alpha1.ChaosExperiment
	log        *slog.Logger
	route      *route
	durability durability
	// wrote is true once the database may contain data of this run.
	wrote bool
	// announced is true once the controller may start the fault.
	announced atomic.Bool
}

// handle measures one experiment, reports the final canary status, and removes the canary's data from
// the database.
func (c *canary) handle(ctx context.Context, e *v1alpha1.ChaosExperiment) {
	r := &run{canary: c, experiment: e, log: c.log.With("experiment", client.ObjectKeyFromObject(e).String())}
	closing, cancel := lingering(ctx, shutdownGrace)
	defer cancel()
	if isWriting(e) {
		r.abandon(ctx)
		return
	}
	select {
	case c.slots <- struct{}{}:
		defer func() { <-c.slots }()
	default:
		err := fmt.Errorf("the canary is already measuring %d experiments: run this one later", maxExperiments)
		_ = r.report(ctx, failed(err), wantsCanary) // no cleanup is needed, even if the report fails
		return
	}

	route, err := c.resolve(closing, e)
	var status *v1alpha1.CanaryStatus
	if err == nil {
		guarded, stop := context.WithCancelCause(ctx)
		defer stop(nil)
		r.useRoute(route, stop)
		status, err = r.measure(guarded)
		err = cmp.Or(context.Cause(guarded), err)
	}
	if ctx.Err() != nil {
		err = errors.New("the canary pod was stopped during the experiment, so the results are unknown")
	}
	if err != nil {
		status = failed(err)
	}
	// A failure is reported first, because the controller must not start the fault while the data is being removed.
	if err != nil && !errors.Is(err, errWithdrawn) && !errors.Is(err, errSuperseded) {
		_ = r.report(closing, status, unfinished) // the data is removed even if the report fails
	}
	if err == nil {
		if err := r.removeData(closing, c.timing.finish); err != nil {
			addNote(status, "the canary's data is not removed yet, and it keeps trying for %s: %v", removalTimeout, err)
		}
		_ = r.report(closing, status, unfinished)
	}
	r.removeDataOrLog(closing)
}

// abandon fails a measurement that a previous canary process started, and removes its data. The record
// of the writes was lost with that process.
func (r *run) abandon(ctx context.Context) {
	status := failed(errors.New("the canary restarted during the experiment, so the results are unknown: " +
		"run the experiment again"))
	if r.report(ctx, status, isWriting) != nil {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, removalTimeout)
	defer cancel()
	// Retry, because the Service selects no pod during a failover.
	for {
		watching, stop := context.WithCancel(ctx)
		route, err := r.resolve(watching, r.experiment)
		if err == nil {
			r.useRoute(route, func(error) {})
			r.wrote = true
			r.removeDataOrLog(ctx)
		}

		stop()
		if err == nil {
			return
		}
		if errors.Is(err, errDenied) || !sleep.For(ctx, 5*time.Second) {
			r.logLeftover(err)
			return
		}
	}
}

func (r *run) removeData(ctx context.Context, timeout time.Duration) error {
	if !r.wrote {
		return nil
	}
	err := retry(ctx, timeout, func(ctx context.Context) error {
		return r.route.use(ctx, func(s session) error { return s.remove(ctx) })
	})
	r.wrote = err != nil
	return err
}

func (r *run) removeDataOrLog(ctx context.Context) {
	if err := r.removeData(ctx, removalTimeout); err != nil {
		r.logLeftover(err)
	}
}

func (r *run) logLeftover(err error) {
	r.log.Error("cannot remove the canary's data; delete the rows or keys with this UID", "uid", r.experiment.UID, "error", err)
}

// addNote appends to the message of a status.
func addNote(status *v1alpha1.CanaryStatus, format string, args ...any) {
	if status.Message != "" {
		status.Message += "; "
	}
	status.Message += fmt.Sprintf(format, args...)
}
