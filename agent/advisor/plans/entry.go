package plans

import (
	"slices"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/advisor/planner"
	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

const (
	// MaxPlans limits the plans of one statement in memory and in a reply.
	MaxPlans = 5
	// A statement is planned again after these times: one that a finding names, a heavy one, and any other.
	namedPeriod = 30 * time.Second
	heavyPeriod = 5 * time.Minute
	lightPeriod = time.Hour
	// ddlPeriod limits the plans after DDL, which some applications run all the time.
	ddlPeriod = time.Minute
	// speedFactor is the change of a statement's mean time that suggests another plan.
	speedFactor = 2
	// A failure that can pass is retried after a pause that doubles. Others are retried after maxRetry.
	minRetry = 15 * time.Second
	maxRetry = time.Hour
	// requestedRetry is how soon a user, who may have fixed the cause, can have a failure retried.
	requestedRetry = 30 * time.Second
)

// reason is why a statement is planned, in ascending order of urgency.
type reason uint8

const (
	notDue reason = iota
	periodic
	firstSeen
	afterDDL
	changedSpeed
	namedByFinding
)

// entry has the plans of one digest. instance.mu guards it.
type entry struct {
	digest string
	// plans has the latest first. Its elements are never modified.
	plans []*agentpb.ExecutionPlan
	// result is that of the latest success, and advised is true if it includes advice. sampled is the time of its values.
	result  *planner.Result
	advised bool
	sampled time.Time
	// failure is that of the latest attempt, or nil. pause is the time until the next one.
	failure *planner.Failure
	pause   time.Duration
	// lackedSample is true if that attempt had only the normalized text.
	lackedSample bool

	attempted, used, named time.Time
	// mean is the time of a call at the latest attempt.
	mean time.Duration
	// heavy is true once it was among the heaviest of a step.
	heavy bool
	// user is that of the result. tenants has the busiest first, and crowded is true if there are more.
	user    string
	tenants []tenantUse
	crowded bool
}

func (e *entry) isNamed(now time.Time) bool { return now.Sub(e.named) < 2*trend.Step }

// reasonToPlan takes the statement's mean time in the last step, which is 0 if it is unknown.
func (e *entry) reasonToPlan(now time.Time, mean time.Duration, heavy bool, ddl time.Time) reason {
	if e.mean == 0 {
		e.mean = mean
	}

	age := now.Sub(e.attempted)
	slower := mean > speedFactor*e.mean
	switch {
	case e.failure != nil && (age < e.pause || e.failure.Kind == planner.Permanent) && !(e.mayPass() && slower && age > minRetry):
		return notDue
	case e.isNamed(now) && (age >= namedPeriod || !e.advised):
		return namedByFinding
	case e.attempted.IsZero():
		return firstSeen
	case slower, mean > 0 && speedFactor*mean < e.mean:
		return changedSpeed
	case heavy && ddl.After(e.attempted) && age >= ddlPeriod:
		return afterDDL
	case e.failure != nil, heavy && age >= heavyPeriod, age >= lightPeriod:
		return periodic
	}
	return notDue
}

func (e *entry) mayPass() bool {
	return e.failure.Kind == planner.Passing || e.failure.Kind == planner.Unreachable
}

func (e *entry) failed(f *planner.Failure, now time.Time) {
	e.failure = f
	e.attempted = now

	e.pause = min(max(minRetry, 2*e.pause), maxRetry)
	if !e.mayPass() {
		e.pause = maxRetry
	}
}

// succeeded reports whether the plan has changed.
func (e *entry) succeeded(r *planner.Result, advised bool, now time.Time) (changed bool) {
	plan := proto.CloneOf(r.Plan)
	plan.Digest = e.digest
	plan.FirstSeen = timestamppb.New(now)
	plan.LastSeen = timestamppb.New(now)
	if len(e.plans) > 0 {
		last := e.plans[0]
		// Executed and estimated plans differ in details, such as parallel workers.
		same := last.Fingerprint == plan.Fingerprint || last.Basis != plan.Basis && slices.Equal(readsOf(last), readsOf(plan))

		changed = !same && last.PodUid == plan.PodUid
		if same {
			plan.FirstSeen = last.FirstSeen
			e.plans = e.plans[1:]
		}
	}
	e.push(plan)
	e.result = r
	e.advised = advised
	e.failure = nil
	e.pause = 0
	e.attempted = now
	return changed
}

func (e *entry) push(p *agentpb.ExecutionPlan) {
	e.plans = append([]*agentpb.ExecutionPlan{p}, e.plans[:min(len(e.plans), MaxPlans-1)]...)
}

func readsOf(p *agentpb.ExecutionPlan) (reads []string) {
	for n := range p.GetRoot().All() {
		if n.GetAccess() != "" {
			reads = append(reads, n.GetTable()+" "+n.GetIndex())
		}
	}
	slices.Sort(reads)
	return reads
}
