package canary

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/operators"
	"github.com/mooring-dev/mooring/controller/faults"
	"github.com/mooring-dev/mooring/controller/internal/inventory"
	"github.com/mooring-dev/mooring/controller/internal/kube"
	"github.com/mooring-dev/mooring/controller/internal/lifecycle"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

const defaultRecoveryTimeout = 5 * time.Minute

var errNotStarted = errors.New("the experiment ended before its fault started, so nothing was measured")

// A measurement is a run from its first write to its results.
type measurement struct {
	*run
	ledger  *ledger
	history *history
	// healthy is the number of instances that were ready and had current data before the fault.
	healthy int
	// pods has the name of every instance that was seen.
	pods  map[string]bool
	fault injection
}

// An injection records when a fault was active, and on which pods.
type injection struct {
	span
	targets []string
}

// measure writes until the database has recovered from the fault, and returns the status Completed.
func (r *run) measure(ctx context.Context) (*v1alpha1.CanaryStatus, error) {
	spec := &r.experiment.Spec
	recoveryTimeout, err := spec.Canary.RecoveryTimeout.Or(defaultRecoveryTimeout)
	if err != nil {
		return nil, fmt.Errorf("spec.canary.recoveryTimeout: %w", err)
	}
	if spec.Duration.Duration > maxDuration {
		return nil, fmt.Errorf("the canary measures faults of at most %s: shorten spec.duration", maxDuration)
	}
	if err := retry(ctx, r.timing.setup, r.checkAccess); err != nil {
		return nil, fmt.Errorf("cannot write through Service %q: %w; check the Secret %q, the login's privileges "+
			"(deploy/canary) and network policies", spec.Canary.Service, err, spec.Canary.SecretRef.Name)
	}

	m := &measurement{run: r, ledger: newLedger(), history: newHistory(), pods: map[string]bool{}}
	m.history.multiPrimary = slices.ContainsFunc(r.route.members(), func(m inventory.Member) bool {
		return operators.Of(m.Pod).Topology != ""
	})
	o := &observer{route: r.route, ledger: m.ledger, history: m.history, refusalIsDown: !canRefuse(&spec.Fault)}
	stopObserver := background(ctx, o.run)
	defer stopObserver()
	stopWriter := background(ctx, func(ctx context.Context) { write(ctx, r.route.connect, m.ledger) })
	defer stopWriter()

	if err := m.awaitBaseline(ctx); err != nil {
		return nil, err
	}
	if err := m.awaitFault(ctx); err != nil {
		return nil, err
	}
	status := &v1alpha1.CanaryStatus{Phase: v1alpha1.CanaryCompleted}
	obstacle, err := m.awaitRecovery(ctx, recoveryTimeout)
	if err != nil {
		return nil, err
	}
	if obstacle != "" {
		status.Unrecovered = true
		addNote(status, "%s after the fault, %s", recoveryTimeout, obstacle)
	}
	stopWriter()
	present, err := m.readBack(ctx)
	if err != nil {
		addNote(status, "lost commits are unknown: %v", err)
	}
	stopObserver()
	summarize(status, m.ledger, m.history, m.fault, present)
	return status, nil
}

// canRefuse reports whether a fault can refuse connections to a server that keeps running.
func canRefuse(f *v1alpha1.Fault) bool {
	kind, _ := faults.Of(f)
	return strings.HasPrefix(kind, "net-") || kind == "node-isolate"
}

// checkAccess tries each kind of statement once, so that a wrong login causes one failure instead of ten a second.
func (r *run) checkAccess(ctx context.Context) error {
	return r.route.use(ctx, func(s session) error {
		if checker, ok := s.(loginChecker); ok {
			if err := checker.checkLogin(ctx); err != nil {
				return err
			}
		}
		// Remove any data left by a canary that crashed while it measured the baseline.
		if err := s.remove(ctx); err != nil {
			return err
		}
		r.wrote = true
		if err := s.write(ctx, 1); err != nil {
			return err
		}
		if err := s.read(ctx, func(int64) {}); err != nil {
			return err
		}
		return s.remove(ctx)
	})
}

// poll repeatedly calls step with the latest state of the experiment, until step returns true or an
// error.
func (m *measurement) poll(ctx context.Context, step func(*v1alpha1.ChaosExperiment) (done bool, err error)) error {
	for {
		e := m.latest(client.ObjectKeyFromObject(m.experiment), m.experiment.UID)
		switch {
		case e == nil:
			return errSuperseded
		case m.ledger.progress().attempts >= maxWrites:
			return fmt.Errorf("the canary reached its limit of %d writes: shorten the experiment or its wait", maxWrites)
		}
		for _, member := range m.route.members() {
			m.pods[member.Pod.Name] = true
		}
		if done, err := step(e); done || err != nil {
			return err
		}
		if !sleep(ctx, interval) {
			return ctx.Err()
		}
	}
}

// steadyFor returns for how long writes have succeeded without a stall, not counting the time before from.
func (m *measurement) steadyFor(from time.Duration) time.Duration {
	steady := m.ledger.progress().steady
	if m.ledger.now()-steady.end >= suspectAfter {
		return 0
	}
	return steady.end - max(steady.start, from)
}

func (m *measurement) countHealthy(o overview) (n int) {
	for _, member := range m.route.members() {
		if kube.PodReady(member.Pod) && slices.Contains(o.current, member.Pod.Name) {
			n++
		}
	}
	return n
}

// awaitBaseline reports Writing once writes succeed and every instance has been probed.
func (m *measurement) awaitBaseline(ctx context.Context) error {
	err := m.poll(ctx, func(e *v1alpha1.ChaosExperiment) (bool, error) {
		o, progress := m.history.overview(m.ledger.now()), m.ledger.progress()
		m.healthy = max(m.healthy, m.countHealthy(o))
		late := m.ledger.now() > m.timing.baseline+m.timing.setup
		switch {
		case lifecycle.Finished(e.Status.Phase):
			return false, errNotStarted
		case m.steadyFor(0) >= m.timing.baseline && (o.allProbed || late):
			return true, deniedEverywhere(o)
		case late:
			return false, fmt.Errorf("writes through Service %q did not succeed for %s in a row: %w; check the database",
				e.Spec.Canary.Service, m.timing.baseline, cmp.Or(progress.lastErr, errors.New("commits are too slow")))
		}
		return false, nil
	})
	if err != nil {
		return err
	}
	// If the response to an earlier status update was lost, the stored phase is already Writing.
	return m.report(ctx, &v1alpha1.CanaryStatus{Phase: v1alpha1.CanaryWriting}, func(e *v1alpha1.ChaosExperiment) bool {
		return wantsCanary(e) || isWriting(e) && e.Status.Canary.Pod == m.pod
	})
}

// deniedEverywhere returns an error if missing privileges keep the canary from seeing any primary.
func deniedEverywhere(o overview) error {
	for _, pod := range slices.Sorted(maps.Keys(o.errs)) {
		if err := o.errs[pod]; len(o.writable) == 0 && errors.Is(err, errDenied) {
			return fmt.Errorf("cannot check pod %q directly: %w; grant the privileges in deploy/canary", pod, err)
		}
	}
	return nil
}

// awaitFault returns when the experiment has ended, and sets m.fault.
func (m *measurement) awaitFault(ctx context.Context) error {
	// The timestamps in the status come from other machines' clocks, so clamp them to the period that
	// the canary observed.
	earliest, started := m.ledger.progress().steady.start, false
	local := func(t time.Time) time.Duration { return min(max(t.Sub(m.ledger.start), earliest), m.ledger.now()) }
	suspended := func(e *v1alpha1.ChaosExperiment) bool {
		return e.Spec.Suspend && isWriting(e) && !lifecycle.Admitted(e) && !lifecycle.Finished(e.Status.Phase)
	}
	return m.poll(ctx, func(e *v1alpha1.ChaosExperiment) (bool, error) {
		if e.Status.StartedAt == nil {
			m.healthy = max(m.healthy, m.countHealthy(m.history.overview(m.ledger.now())))
		} else if !started {
			m.fault.start, started = local(e.Status.StartedAt.Time), true
		}
		switch {
		case suspended(e) && m.report(ctx, nil, suspended) == nil:
			return false, errWithdrawn
		case !lifecycle.Finished(e.Status.Phase):
			return false, nil
		case !started:
			return false, errNotStarted
		case !slices.ContainsFunc(e.Status.Targets, func(t v1alpha1.ChaosTargetStatus) bool { return m.pods[t.Pod] }):
			return false, fmt.Errorf("the fault hit no instance of the database cluster behind Service %q: "+
				"set spec.target.cluster", e.Spec.Canary.Service)
		}
		for _, t := range e.Status.Targets {
			m.fault.targets = append(m.fault.targets, t.Pod)
		}
		m.fault.end = m.ledger.now()
		if e.Status.EndedAt != nil {
			m.fault.end = max(m.fault.start, local(e.Status.EndedAt.Time))
		}
		return true, nil
	})
}

// awaitRecovery waits for the database to recover. On timeout, obstacle describes the remaining problem.
func (m *measurement) awaitRecovery(ctx context.Context, timeout time.Duration) (obstacle string, err error) {
	from := m.ledger.now()
	err = m.poll(ctx, func(*v1alpha1.ChaosExperiment) (bool, error) {
		now := m.ledger.now()
		o, steady := m.history.overview(now), m.steadyFor(from)
		switch healthy := m.countHealthy(o); {
		case steady < min(m.timing.steady, timeout/2):
			obstacle = "writes did not succeed steadily"
			if err := m.ledger.progress().lastErr; err != nil {
				obstacle += fmt.Sprintf(" (last error: %v)", err)
			}
		case len(o.writable) > 1:
			obstacle = "several instances still accepted writes"
		case healthy < m.healthy:
			obstacle = fmt.Sprintf("only %d of %d instances were ready and had current data", healthy, m.healthy)
		default:
			obstacle = ""
		}
		return obstacle == "" || now-from >= timeout, nil
	})
	return obstacle, err
}

// readBack reports, by write number, which writes the current primary has. It first commits one more
// write through the Service as a marker. A server without the marker is a stale replica or a previous
// primary.
func (m *measurement) readBack(ctx context.Context) ([]bool, error) {
	fence := int64(m.ledger.progress().attempts)
	var result []bool
	err := retry(ctx, m.timing.finish, func(ctx context.Context) error {
		o := m.history.overview(m.ledger.now())
		writable := o.writable
		switch {
		case len(writable) > 1:
			return deniedf("%s all accept writes, so it is open whose data remains", strings.Join(writable, ", "))
		case o.undecided:
			return errors.New("after a split brain, an instance does not answer, so it is open whose data remains")
		case len(writable) == 0 && !o.multiPrimary:
			return errors.New("no instance accepts a direct write, so the primary is unknown")
		}
		return m.route.use(ctx, func(s session) error {
			fence++
			if err := s.write(ctx, fence); err != nil {
				return fmt.Errorf("find the primary by a write: %w", err)
			}
			for _, member := range m.route.members() {
				if slices.Contains(writable, member.Pod.Name) {
					direct, err := m.route.connectDirectly(ctx, m.route.directAddress(member.Pod))
					if err != nil {
						return fmt.Errorf("log in to pod %q: %w", member.Pod.Name, err)
					}
					defer direct.close()
					s = direct
				}
			}
			present := make([]bool, fence+1)
			err := s.read(ctx, func(number int64) {
				if number > 0 && number <= fence {
					present[number] = true
				}
			})
			if err != nil {
				return fmt.Errorf("read the writes back: %w", err)
			}
			if !present[fence] {
				return errors.New("the Service does not lead to the instance that is the primary")
			}
			result = present
			return nil
		})
	})
	return result, err
}
