package plans

import (
	"context"
	"time"

	"github.com/mooring-dev/mooring/agent/advisor/planner"
	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	// maxExamined leaves some entries to the statements that users request.
	maxExamined = maxEntries - 20
	// adviceFor is how long the advice for a statement counts in a workload.
	adviceFor = 10 * time.Minute
	// An examination ends after examinationTime, or after maxExaminationFailures, each of which is an error of the instance.
	examinationTime        = 10 * time.Minute
	maxExaminationFailures = 20
	// turnTime is how long an examination keeps the connection from rounds and users.
	turnTime = time.Second
)

// examination plans all statements of a workload with advice. instance.mu guards it.
type examination struct {
	// done is closed when it ends. It is nil while none is requested or running.
	done    chan struct{}
	running bool
	// refreshed is when a user last asked for new advice, and ended when the last examination did.
	refreshed time.Time
	ended     time.Time
}

// requestExamination returns nil if none is running or due.
func (x *instance) requestExamination(digests []string, refresh bool) <-chan struct{} {
	x.mu.Lock()
	defer x.mu.Unlock()

	now := time.Now()
	if refresh && now.Sub(x.examination.refreshed) >= minRetry {
		x.examination.refreshed = now
		x.paused = time.Time{} // the user may have added the grants
	} else if now.Sub(x.examination.ended) < minRetry {
		return x.examination.done
	}

	if x.examination.done == nil && x.nextToExamine(digests, now) != "" {
		x.examination.done = make(chan struct{})
	}
	return x.examination.done
}

// nextToExamine returns "" if no statement is due. The caller must hold mu.
func (x *instance) nextToExamine(digests []string, now time.Time) string {
	if now.Before(x.paused) {
		return ""
	}

	lacksAdvice := func(use tenantUse) bool { return x.isStale(use.planned, now) }
	for _, digest := range digests {
		e := x.entries[digest]
		if e == nil || x.needsAdvice(e, now) || x.dueTenant(e, lacksAdvice) != nil {
			return digest
		}
	}
	return ""
}

func (x *instance) needsAdvice(e *entry, now time.Time) bool {
	if e.failure == nil {
		return !e.advised || x.isStale(e.attempted, now)
	}

	age := now.Sub(e.attempted)
	isRefreshed := e.attempted.Before(x.examination.refreshed)
	return e.failure.Kind != planner.Permanent && (age >= e.pause || isRefreshed && age >= requestedRetry)
}

// isStale reports whether advice of some time no longer counts.
func (x *instance) isStale(advised, now time.Time) bool {
	age := now.Sub(advised)
	return advised.Before(x.examination.refreshed) || age >= adviceFor || advised.Before(x.ddl) && age >= minRetry
}

// startExamination reports whether one is requested. The caller must then call examine.
func (x *instance) startExamination(in *state.InstanceStatus, now time.Time) bool {
	x.mu.Lock()
	defer x.mu.Unlock()

	x.baselines.advance(in, now)
	if x.examination.done == nil || x.examination.running {
		return false
	}
	x.examination.running = true
	return true
}

// examine plans the due statements in turns. It leaves a part of the budget to incidents and users.
func (x *instance) examine(ctx context.Context, in *state.InstanceStatus, slots chan struct{}) {
	defer x.endExamination()
	ctx, cancel := context.WithTimeout(ctx, examinationTime)
	defer cancel()

	statements, _ := x.statementsOf(in, time.Now())
	job := examinationJob{digests: digestsToExamine(statements)}
	for job.continues() {
		err := x.cfg.Budgets.Of(x.id).Wait(ctx, routineReserve)
		if err != nil || ctx.Err() != nil {
			return
		}

		// A round holds busy while it waits for a slot.
		withSlot(ctx, x.busy, func() {
			withSlot(ctx, slots, func() { x.examineSome(ctx, &in.Instance, &job) })
		})
	}
}

func withSlot(ctx context.Context, slots chan struct{}, do func()) {
	select {
	case slots <- struct{}{}:
		defer func() { <-slots }()
		do()
	case <-ctx.Done():
	}
}

// examinationJob has the statements that an examination has not reached.
type examinationJob struct {
	digests []string
	// tenant is the next for which the current statement is planned, or nil. began is when its first plan did.
	current  *entry
	tenant   *tenantUse
	began    time.Time
	failures int
}

func (job *examinationJob) continues() bool {
	return (len(job.digests) > 0 || job.tenant != nil) && job.failures < maxExaminationFailures
}

// examineSome takes one turn. The caller must hold busy.
func (x *instance) examineSome(ctx context.Context, in *state.Instance, job *examinationJob) {
	x.restore(ctx)
	p := x.cfg.Open(ctx, in)
	defer p.Close()

	start := time.Now()
	for job.continues() && ctx.Err() == nil {
		failure := x.examineNext(p, job)
		if failure != nil && failure.Kind != planner.Permanent {
			job.failures++
		}
		if time.Since(start) >= turnTime || x.cfg.Budgets.Of(x.id).Afford(routineReserve) != nil {
			return
		}
	}
}

// examineNext makes at most one plan.
func (x *instance) examineNext(p Planner, job *examinationJob) (failure *planner.Failure) {
	if job.tenant != nil {
		failure = x.planElsewhere(p, job.current, *job.tenant)
		x.selectTenant(job)
		return failure
	}

	e, needsAdvice := x.dueEntry(job.digests[:1])
	job.digests = job.digests[1:]
	if e == nil {
		return nil
	}
	if needsAdvice {
		failure = x.plan(p, e, true, 0)
	}

	job.current = e
	job.began = time.Now()
	x.selectTenant(job)
	return failure
}

// selectTenant chooses each tenant of the current statement at most once.
func (x *instance) selectTenant(job *examinationJob) {
	x.mu.Lock()
	defer x.mu.Unlock()

	now := time.Now()
	job.tenant = x.dueTenant(job.current, func(use tenantUse) bool { return use.planned.Before(job.began) && x.isStale(use.planned, now) })
}

// dueEntry returns nil if none of the digests is due.
func (x *instance) dueEntry(digests []string) (e *entry, needsAdvice bool) {
	x.mu.Lock()
	defer x.mu.Unlock()

	now := time.Now()
	digest := x.nextToExamine(digests, now)
	if digest == "" {
		return nil, false
	}

	e = x.entry(digest, now)
	return e, x.needsAdvice(e, now)
}

func (x *instance) endExamination() {
	x.mu.Lock()
	defer x.mu.Unlock()

	close(x.examination.done)
	x.examination.done = nil
	x.examination.running = false
	x.examination.ended = time.Now()
}
