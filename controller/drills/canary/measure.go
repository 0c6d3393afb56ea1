package canary

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/system/sleep"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

const defaultRecoveryTimeout = 5 * time.Minute

var errNotStarted = errors.New("the experiment ended before its fault started, so nothing was measured")

// A measurement is a run from its first write to its results.
type measurement struct {
	*run
	ledger  *ledger
	history *history
	burst   *burst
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
	kind    string
	// blocked has the ready pods that refused the canary's connections before the fault, as a network policy can.
	blocked []string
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
	switch err := retry(ctx, r.timing.setup, r.checkAccess); {
	case errors.Is(err, errOtherShard):
		return nil, err
	case err != nil:
		return nil, fmt.Errorf("cannot write through Service %q: %w; check the Secret %q, the login's privileges "+
			"(deploy/canary) and network policies", spec.Canary.Service, err, spec.Canary.SecretRef.Name)
	}

	m := &measurement{run: r, ledger: newLedger(), history: newHistory(), burst: newBurst(spec.Canary), pods: map[string]bool{}}
	m.ledger.limit += m.burst.left
	m.burst.active.Store(wantsBurst(r.experiment))
	m.fault.kind, _ = faultspec.Of(&spec.Fault)
	m.history.multiPrimary = slices.ContainsFunc(r.route.members(), func(m inventory.Member) bool {
		topology := operators.Of(m.Pod).Topology
		return topology == operators.MultiPrimary || topology == operators.Sharded && r.experiment.Status.CanaryShard == ""
	})
	o := &observer{route: r.route, ledger: m.ledger, history: m.history}
	stopObserver := background(ctx, o.run)
	defer stopObserver()
	stopWriter := background(ctx, func(ctx context.Context) { write(ctx, r.route.connect, m.ledger, m.burst) })
	defer stopWriter()
	stopLogins := background(ctx, func(ctx context.Context) { testLogins(ctx, r.route.connect, m.ledger) })
	defer stopLogins()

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
	stopLogins()
	stopWriter()
	present, err := m.readBack(ctx)
	if err != nil {
		addNote(status, "lost commits are unknown: %v", err)
	}
	stopObserver()
	summarize(status, m.ledger, m.history, m.fault, present)
	if lost := status.LostCommits; lost != nil {
		lost.Replication = r.durability.mode
		lost.Evidence = kube.Truncate(r.durability.evidence, 256)
	}
	if d := status.Downtime; d != nil && d.Ongoing && errors.Is(m.ledger.progress().lastErr, errStoppedReplica) {
		status.Downtime = nil
		status.ConnectDowntime = nil
		addNote(status, "downtime is unknown, because applications may have written where the canary must not")
	}
	if n := r.route.replicaLogins.Load(); n > 0 {
		addNote(status, "the Service led to a replica in %d of the canary's logins, and the canary did not write there", n)
	}
	return status, nil
}

// checkAccess tries each kind of statement once, so that a wrong login causes one failure instead of ten a second.
func (r *run) checkAccess(ctx context.Context) error {
	return r.route.use(ctx, func(s session) error {
		if checker, ok := s.(loginChecker); ok {
			if err := checker.checkLogin(ctx); err != nil {
				return err
			}
		}

		var err error
		r.durability, err = s.durability(ctx)
		switch {
		case errors.Is(err, errDenied):
			r.durability = durability{v1alpha1.ReplicationUnknown, "the login may not read the settings; see deploy/canary"}
		case err != nil:
			r.durability = durability{v1alpha1.ReplicationUnknown, "cannot read the settings: " + err.Error()}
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
		if err := r.route.checkShard(ctx); err != nil {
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
		case m.ledger.progress().attempts >= m.ledger.limit:
			return fmt.Errorf("the canary reached its limit of %d writes: shorten the experiment or its wait", m.ledger.limit)
		}

		for _, member := range m.route.members() {
			m.pods[member.Pod.Name] = true
		}
		if done, err := step(e); done || err != nil {
			return err
		}
		if !sleep.For(ctx, interval) {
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

// awaitBaseline reports Writing once writes and logins succeed and every instance has been probed.
func (m *measurement) awaitBaseline(ctx context.Context) error {
	err := m.poll(ctx, func(e *v1alpha1.ChaosExperiment) (bool, error) {
		o := m.history.overview(m.ledger.now())
		progress := m.ledger.progress()
		m.healthy = max(m.healthy, m.countHealthy(o))
		late := m.ledger.now() > m.timing.baseline+m.timing.setup
		steady := m.steadyFor(0) >= m.timing.baseline
		rejected := m.rejectedLogin(o)
		switch {
		case lifecycle.Finished(e.Status.Phase):
			return false, errNotStarted
		case len(o.writable) > 1:
			return false, fmt.Errorf("the pods %s all accept writes before the fault: repair the cluster first, or set "+
				"clusterLabel in the policy if they belong to different clusters", strings.Join(o.writable, ", "))
		case steady && rejected != nil:
			// A new login or table can take a moment to replicate.
			if late || errors.Is(rejected, errDenied) {
				return false, rejected
			}
		case steady && (o.allProbed && progress.logins > 0 && progress.loginErr == nil || late):
			for _, member := range m.route.members() {
				if kube.PodReady(member.Pod) && errors.Is(o.errs[member.Pod.Name], syscall.ECONNREFUSED) {
					m.fault.blocked = append(m.fault.blocked, member.Pod.Name)
				}
			}
			return true, nil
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

// rejectedLogin returns an error if a ready instance rejects the canary. A failover to that instance would look like
// an outage, and a split brain would go unnoticed.
func (m *measurement) rejectedLogin(o overview) error {
	for _, member := range m.route.members() {
		err := o.errs[member.Pod.Name]
		if kube.PodReady(member.Pod) && errors.Is(err, errRejected) && !errors.Is(err, errNotServing) {
			return fmt.Errorf("pod %q rejects the canary: %w; set up the login on every instance, as in deploy/canary",
				member.Pod.Name, err)
		}
	}
	return nil
}

// paceBurst ends the burst after the failover: when writes are steady on another server after an outage, or
// after the fault. A stall on one server is not enough: it often ends because replication has become asynchronous.
// end is the end of the fault, or zero while it is active.
func (m *measurement) paceBurst(e *v1alpha1.ChaosExperiment, end time.Duration) {
	p := m.ledger.progress()
	over := p.servers > 1 && p.steady.start > m.fault.start && m.steadyFor(0) >= m.timing.steady ||
		end != 0 && m.steadyFor(end) >= m.timing.steady
	m.burst.active.Store(!over && wantsBurst(e))
}

// awaitFault returns when the experiment has ended, and sets m.fault.
func (m *measurement) awaitFault(ctx context.Context) error {
	// The timestamps in the status come from other machines' clocks, so clamp them to the period that
	// the canary observed.
	earliest := m.ledger.progress().steady.start
	ready := m.ledger.now()
	started := false
	local := func(t time.Time) time.Duration { return min(max(t.Sub(m.ledger.start), earliest), m.ledger.now()) }
	suspended := func(e *v1alpha1.ChaosExperiment) bool {
		return e.Spec.Suspend && isWriting(e) && !lifecycle.Admitted(e) && !lifecycle.Finished(e.Status.Phase)
	}
	return m.poll(ctx, func(e *v1alpha1.ChaosExperiment) (bool, error) {
		if e.Status.StartedAt == nil {
			m.healthy = max(m.healthy, m.countHealthy(m.history.overview(m.ledger.now())))
			// A fault that is delayed must not use up the budget.
			m.burst.active.Store(m.ledger.now()-ready < m.timing.setup && wantsBurst(e))
		} else {
			if !started {
				m.fault.start = local(e.Status.StartedAt.Time)
				started = true
			}
			m.paceBurst(e, 0)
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
	err = m.poll(ctx, func(e *v1alpha1.ChaosExperiment) (bool, error) {
		m.paceBurst(e, from)
		now := m.ledger.now()
		loginErr := m.ledger.progress().loginErr
		o := m.history.overview(now)
		steady := m.steadyFor(from)
		switch healthy := m.countHealthy(o); {
		case steady < min(m.timing.steady, timeout/2):
			obstacle = "writes did not succeed steadily"
			if err := m.ledger.progress().lastErr; err != nil {
				obstacle += fmt.Sprintf(" (last error: %v)", err)
			}
		case loginErr != nil:
			obstacle = fmt.Sprintf("new clients could not connect (last error: %v)", loginErr)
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
