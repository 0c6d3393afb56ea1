package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const (
	// The controller renews its own Lease and those of faults at these intervals. A renewal is late after tolerance more.
	leaderRenewal = 500 * time.Millisecond
	faultRenewal  = 5 * time.Second
	tolerance     = 2 * time.Second

	users = 10
	// shortestLoad covers several renewals, even if the first pass is quick.
	shortestLoad = 30 * time.Second
)

// heaviestQueries cover all namespaces.
var heaviestQueries = []string{"capacity", "capacity --without each", "capacity --without zone=each", "inspect"}

// renewals has the times between the renewals of leases. The zero value is ready for use.
type renewals struct {
	mu   sync.Mutex
	last map[string]time.Time
	gaps []time.Duration
}

func (r *renewals) record(lease string) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.last == nil {
		r.last = map[string]time.Time{}
	}
	if last, ok := r.last[lease]; ok {
		r.gaps = append(r.gaps, time.Since(last))
	}
	r.last[lease] = time.Now()
}

// observe records a renewal of the leader's Lease.
func (r *renewals) observe(reply *http.Response) {
	isLease := strings.HasSuffix(reply.Request.URL.Path, "/leases/"+controllerName)
	if isLease && reply.Request.Method == http.MethodPut && reply.StatusCode == http.StatusOK {
		r.record(controllerName)
	}
}

// take returns the gaps, including those that have not ended, and forgets all leases.
func (r *renewals) take() []time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()

	gaps := r.gaps
	for _, last := range r.last {
		gaps = append(gaps, time.Since(last))
	}

	r.gaps = nil
	r.last = nil
	return gaps
}

// leases hands active faults to a new leader that has only its CPU request, as on a full node, while users ask it.
func (m *measurement) leases(ctx context.Context) error {
	next, err := m.standby(ctx, "successor")
	if err != nil {
		return err
	}

	e := m.lag(0)
	e.Name = "leases"
	e.Spec.Duration.Duration = passPatience
	err = m.kube.Create(ctx, e)
	if err != nil {
		return fmt.Errorf("create experiment: %w", err)
	}

	err = until(ctx, patience, func(ctx context.Context) error { return m.stands(ctx, e, v1alpha1.ExperimentActive) })
	if err != nil {
		return err
	}

	err = m.handOverUnderLoad(ctx, next)
	if err != nil {
		return err
	}

	err = m.kube.Patch(ctx, e, client.RawPatch("application/merge-patch+json", []byte(`{"spec":{"abort":true}}`)))
	if err != nil {
		return fmt.Errorf("abort experiment: %w", err)
	}
	return until(ctx, patience, m.noneInForce)
}

func (m *measurement) handOverUnderLoad(ctx context.Context, next *instance) error {
	err := next.limitCPU(m.shipped.Requests.Cpu())
	if err != nil {
		return err
	}

	epoch := m.epoch()
	err = m.leader.Stop(patience)
	if err != nil {
		return err
	}

	// The leases of the faults also count the handover.
	m.leader = next
	m.leaderRenewals.take()
	stopJobs := m.bank.runJobs(ctx)
	stopUsers := m.runUsers(ctx)
	begun := time.Now()

	err = m.awaitAgents(ctx, epoch)
	if err == nil {
		err = m.awaitReconciliations(ctx, len(m.bank.allPolicies()))
	}
	if err == nil {
		err = rest(ctx, shortestLoad-time.Since(begun))
	}

	m.judgeRenewals()
	m.note("queries that were answered meanwhile", float64(stopUsers()), "")
	stopJobs()
	return errors.Join(err, next.limitCPU(m.shipped.Limits.Cpu()))
}

// awaitReconciliations waits until the leader has reconciled that many policies.
func (m *measurement) awaitReconciliations(ctx context.Context, policies int) error {
	return m.await(ctx, func(ctx context.Context) error {
		metrics, err := scrape(ctx, m.leader.metrics)
		if err != nil {
			return err
		}

		done := sum(metrics, "mooring_controller_reconciles_total", `kind="policy"`)
		if done < float64(policies) {
			return fmt.Errorf("%.0f of %d policies are reconciled", done, policies)
		}
		return nil
	})
}

func (m *measurement) judgeRenewals() {
	var ofFaults []time.Duration
	for _, n := range m.nodes {
		ofFaults = append(ofFaults, n.renewals.take()...)
	}

	late := m.countLate("the leader's Lease", m.leaderRenewals.take(), leaderRenewal)
	late += m.countLate("a fault's lease", ofFaults, faultRenewal)

	name := fmt.Sprintf("late renewals during a first pass and %d users' queries, with %s of CPU", users, m.shipped.Requests.Cpu())
	m.most(name, float64(late), "", 0)
}

// countLate counts a lease that was never renewed as one.
func (m *measurement) countLate(lease string, gaps []time.Duration, interval time.Duration) int {
	if len(gaps) == 0 {
		return 1
	}

	late := 0
	var longest time.Duration
	for _, gap := range gaps {
		longest = max(longest, gap)
		if gap > interval+tolerance {
			late++
		}
	}

	m.note("longest time between two renewals of "+lease, longest.Seconds(), "s")
	return late
}

// runUsers has each user repeat a query until stop is called, which returns the number of answers.
func (m *measurement) runUsers(ctx context.Context) (stop func() int64) {
	ctx, cancel := context.WithCancel(ctx)
	var answers atomic.Int64
	var done sync.WaitGroup

	for user := range users {
		query := heaviestQueries[user%len(heaviestQueries)]
		args := append(strings.Fields("kube "+query+" -A -o json"), "--kubeconfig", m.kubeconfig)

		done.Go(func() {
			for rest(ctx, time.Second) == nil {
				// The exit status is also that of a bad verdict.
				out, _ := exec.CommandContext(ctx, filepath.Join(m.bin, "mooringctl"), args...).Output()
				if len(out) > 0 {
					answers.Add(1)
				}
			}
		})
	}

	return func() int64 {
		cancel()
		done.Wait()
		return answers.Load()
	}
}
