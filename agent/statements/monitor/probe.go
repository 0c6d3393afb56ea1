package monitor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/statements/digest"
	"github.com/mooring-dev/mooring/agent/statements/session"
	"github.com/mooring-dev/mooring/bpf/probe"
)

// probeTimeout bounds the verification of an attached probe.
const probeTimeout = 30 * time.Second

// Probe owns the eBPF statement probe and its digest table. After Open returns, it is safe for concurrent use.
type Probe struct {
	// timer and digests are nil while the probe is off.
	timer    *probe.Statements
	digests  *digest.Table
	status   state.Probe
	capacity probe.Capacity
	backups  session.Backups
	// log is that of the Monitor, if there is one.
	log *slog.Logger
}

// NewProbe returns a Probe that is off.
func NewProbe() *Probe {
	return &Probe{
		status: state.Probe{Mode: "off", Detail: "not started"}, capacity: probe.CapacityFor(0), log: slog.New(slog.DiscardHandler),
	}
}

// Status returns the mode of the probe and the reason for it.
func (pr *Probe) Status() state.Probe { return pr.status }

// Timer returns the kernel side of the probe, or nil while the probe is off.
func (pr *Probe) Timer() *probe.Statements { return pr.timer }

// Digests returns the digest table, or nil while the probe is off.
func (pr *Probe) Digests() *digest.Table { return pr.digests }

// Backups lists the sessions of an instance that have a backup open. followed is false if the probe cannot tell.
func (pr *Probe) Backups(id string) (open []session.Backup, followed bool) {
	return pr.backups.Of(id), pr.timer != nil && !pr.timer.UsesSystemCalls()
}

// Executions lists the prepared statements of an instance whose normalized text matches.
func (pr *Probe) Executions(id string, match func(text string) bool) ([]probe.Execution, error) {
	if pr.timer == nil {
		return nil, nil
	}
	numbers := pr.digests.Numbers(id, match)
	if len(numbers) == 0 {
		return nil, nil
	}
	return pr.timer.Prepared(id, numbers)
}

// Folds reports whether a statement shares its digest with those on other numbered tables.
func (pr *Probe) Folds(id, statement string) bool {
	return pr.digests != nil && pr.digests.Folds(id, statement)
}

// Close detaches the probe.
func (pr *Probe) Close() error {
	if pr.timer == nil {
		return nil
	}
	return pr.timer.Close()
}

const switchedOff = "switched off by --probe=off"

// Open attaches the best probe that mode allows and that produces events. It returns a capability for each attempt.
func (pr *Probe) Open(ctx context.Context, mode string) []state.Capability {
	modes := []probe.Mode{probe.ModeFentry, probe.ModeTracepoint}
	switch mode {
	case "off":
		pr.status = state.Probe{Mode: "off", Detail: switchedOff}
		return []state.Capability{{Name: "statements", Detail: pr.status.Detail}}
	case "fentry", "tracepoint":
		modes = []probe.Mode{probe.Mode(mode)}
	}

	var caps []state.Capability
	var tried []error
	for _, m := range modes {
		name := "statements-" + string(m)
		if pr.timer != nil {
			break // a better mode is already attached
		}

		s, err := openVerified(ctx, m, pr.capacity)
		if err != nil {
			// The message has only the next step. A bug report needs the cause.
			pr.log.Info("statement probe is unavailable", "mode", m, "cause", cmp.Or(errors.Unwrap(err), err))
			tried = append(tried, fmt.Errorf("%s: %w", m, err))
			caps = append(caps, state.Capability{Name: name, Detail: units.OneLine(err)})
			continue
		}

		pr.timer = s
		pr.digests = digest.New(kernelDigests{s}, digest.WithCapacity(pr.capacity.Digests()))
		detail := "attached and verified"
		if s.UsesSystemCalls() {
			detail += " in system call mode"
		}
		if err := s.WaitsUnseen(); err != nil {
			detail += "; cannot detect slow clients of servers that use blocking sockets: " + units.OneLine(err)
		}

		if limits := s.TimeSplitLimits(); limits != "" {
			detail += "; time split: " + limits
		}

		pr.status = state.Probe{Mode: string(m), Detail: detail}
		if len(tried) > 0 {
			pr.status.Detail += "; " + units.OneLine(errors.Join(tried...))
		}
		caps = append(caps, state.Capability{Name: name, OK: true, Detail: detail}, pr.followConnections())
	}

	if pr.timer == nil {
		pr.status = state.Probe{Mode: "off", Detail: units.OneLine(errors.Join(tried...))}
	}
	return caps
}

// openVerified attaches a statement probe and keeps it only if it fires.
func openVerified(ctx context.Context, m probe.Mode, c probe.Capacity) (*probe.Statements, error) {
	s, err := probe.OpenStatementsFor(m, c)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if err := s.Verify(ctx); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}
