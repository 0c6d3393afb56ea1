package inspection

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/advisor/rules"
	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/database/budget"
	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/system/panics"
)

const (
	inspectEvery = 24 * time.Hour
	pollEvery    = time.Minute
	saveEvery    = time.Hour
	// An inspection is cut after inspectTime. The next may start after as long as it took.
	inspectTime = 10 * time.Minute
	pollTime    = 10 * time.Second
	// A request waits retryAfter after a failed login. deniedPause is long, because each denial counts as an error of the instance.
	retryAfter  = 5 * time.Second
	deniedPause = time.Hour
)

type job int

const (
	noJob job = iota
	pollJob
	inspectJob
)

// basis is all in a declaration that a result depends on.
type basis struct {
	PodUID                          string
	Policy                          state.InspectionPolicy
	Grade                           state.Grade
	ExpectedUsers, ExpectedNetworks string
}

func basisOf(d *state.Declared) basis {
	return basis{d.PodUID, d.Inspection, d.Alerting.Grade, d.Sessions.ExpectedUsers, d.Sessions.ExpectedNetworks}
}

// instance has the inspections of one server.
type instance struct {
	cfg    *Config
	id     string
	loaded sync.Once

	mu sync.Mutex
	record
	// declared is the latest basis, and policy is its read-only Policy.
	declared basis
	policy   *agentpb.InspectionPolicy
	engine   state.Engine
	logins   *loginLog
	workload workload
	// latest has the measurements of the last tick, and atReading the counters from just before the result was read.
	latest    *state.InstanceStatus
	atReading *trend.Sample
	// unreported are the changes that no snapshot has yet.
	unreported []state.Change
	// restored is true once the record is loaded, busy while a job runs, and requested until one for a user starts.
	restored, busy, requested bool
	// listsChanges is true if that user gets the changes since the last inspection, unlike one who reads the index plan.
	listsChanges bool
	// finished is closed when the next inspection ends. It is nil while none is due.
	finished chan struct{}
	// failure is why the latest inspection has no result, or "".
	failure                       string
	notBefore, nextPoll, nextSave time.Time
}

func newInstance(cfg *Config, id string, now time.Time) *instance {
	x := &instance{cfg: cfg, id: id, policy: rules.WithDefaults(&agentpb.InspectionPolicy{})}
	x.reset(now)
	return x
}

// reset forgets all observations and results. The caller must hold mu.
func (x *instance) reset(now time.Time) {
	x.record = record{Created: now, Watched: now}
	x.logins = newLoginLog(now)
	x.workload = workload{since: now}
}

func (x *instance) declare(in *state.Instance) {
	x.engine = in.Engine.Catalog()
	if b := basisOf(in.Declared); b != x.declared {
		p := &agentpb.InspectionPolicy{}
		_ = json.Unmarshal([]byte(b.Policy), p) // it is empty, or the agent has encoded it
		x.declared = b
		x.policy = rules.WithDefaults(p)
	}
}

func (x *instance) isDue(now time.Time) bool {
	if x.failure != "" {
		return x.requested || !now.Before(x.nextPoll)
	}
	age := now.Sub(x.Result.GetTime().AsTime())
	return x.requested || x.Result == nil || x.Basis != x.declared || age >= inspectEvery || age < -time.Hour
}

// observe takes a tick's measurements. If it returns a job, the caller must call release.
func (x *instance) observe(in *state.InstanceStatus, now time.Time) job {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.declare(&in.Instance)
	x.Watched = now
	x.latest = in
	x.logins.observeProbe(in.Statements, now)
	if now.Sub(x.workload.sampled) >= pollEvery {
		x.workload.sample(in, x.policy, now)
	}

	up := in.Active != nil && in.Active.Up != nil && *in.Active.Up
	switch {
	case x.busy, now.Before(x.notBefore):
		return noJob
	case !up:
		if x.finished != nil {
			x.finish("the server does not answer the probe")
		}
		return noJob
	case x.restored && x.isDue(now):
		x.busy = true
		x.await()
		return inspectJob
	case !x.restored || !now.Before(x.nextPoll):
		x.busy = true
		return pollJob
	}
	return noJob
}

func (x *instance) release() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.busy = false
}

// runSafely lets a parser that fails on a reply or a text cost only this reading.
func (x *instance) runSafely(job func()) {
	var err error
	defer x.locked(func() {
		if err != nil {
			x.notBefore = time.Now().Add(retryAfter)
			x.nextPoll = time.Now().Add(deniedPause)
			x.finish(err.Error())
		}
	})
	defer panics.Recover(&err)
	job()
}

func (x *instance) isGone(now time.Time) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return !x.busy && now.Sub(x.Watched) > forgetAfter
}

// await and finish require mu.
func (x *instance) await() <-chan struct{} {
	if x.finished == nil {
		x.finished = make(chan struct{})
	}
	return x.finished
}

// finish leaves the waiters to the next inspection if one was requested meanwhile.
func (x *instance) finish(failure string) {
	x.failure = failure
	if x.finished != nil && (!x.requested || failure != "") {
		close(x.finished)
		x.finished = nil
		x.requested = false
		x.listsChanges = false
	}
}

// request returns nil unless a newer result is due.
func (x *instance) request(in *state.Instance, r *agentpb.InspectRequest) <-chan struct{} {
	x.mu.Lock()
	defer x.mu.Unlock()
	now := time.Now()
	if x.Created.Before(r.GetNotBefore().AsTime()) { // it belongs to a namespace that was deleted
		x.reset(now)
	}
	x.declare(in)

	x.requested = x.requested || r.GetRefresh()
	x.listsChanges = x.listsChanges || r.GetRefresh() && r.GetChangesSince() == nil
	if x.isDue(now) && (x.requested || x.failure == "") {
		return x.await()
	}

	return x.finished
}

func (x *instance) reply(r *agentpb.InspectRequest) *agentpb.InspectReply {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.Result == nil || x.failure != "" {
		return &agentpb.InspectReply{Running: x.finished != nil, Unavailable: cmp.Or(x.failure, "the first inspection is in progress")}
	}
	reply := proto.CloneOf(x.Result)
	reply.Running = x.finished != nil
	x.reconsider(reply, time.Now())

	since := cmp.Or(r.GetChangesSince(), reply.GetPrevious(), reply.GetTime()).AsTime()
	x.addCoverage(reply, since)
	for _, c := range x.Changes {
		if c.GetTime().AsTime().After(since) {
			reply.Changes = append(reply.Changes, c)
		}
	}
	if r.GetNoText() || x.workload.textless {
		removeTexts(reply)
	}
	return reply
}

func removeTexts(reply *agentpb.InspectReply) {
	for _, check := range reply.GetChecks() {
		for _, item := range slices.Concat(check.Items, check.Exempt) {
			item.Text = ""
		}
	}
}

// read also returns the probe's account.
func (x *instance) read(ctx context.Context, in *state.Instance, p *agentpb.InspectionPolicy, brief bool) (*catalog.Facts, string, error) {
	var own string
	survey := catalog.Survey{Budget: x.cfg.Budgets.Of(x.id), Brief: brief, MoreSettings: slices.Sorted(maps.Keys(p.GetExpectedSettings()))}
	survey.Dial = func(database string) (activeprobe.Conn, error) {
		c, user, err := x.cfg.Dial(ctx, in, database)
		own = cmp.Or(user, own)
		return c, err
	}
	for _, feature := range p.GetForbid() {
		survey.Features = append(survey.Features, catalog.Feature(feature))
	}

	facts, err := catalog.Read(ctx, in.Engine, survey)
	return facts, own, err
}

// poll reads the settings and the sessions.
func (x *instance) poll(ctx context.Context, in *state.InstanceStatus) {
	ctx, cancel := context.WithTimeout(ctx, pollTime)
	defer cancel()
	x.mu.Lock()
	policy := x.policy
	x.mu.Unlock()
	facts, _, err := x.read(ctx, &in.Instance, policy, true)

	var due bool
	x.locked(func() {
		now := time.Now()
		x.nextPoll = now.Add(pollEvery)
		if err == nil {
			x.takeBrief(facts, now)
		}
		due = now.After(x.nextSave)
	})
	if due {
		x.save()
	}
}

// locked releases mu even after a panic, because the tick needs it.
func (x *instance) locked(f func()) {
	x.mu.Lock()
	defer x.mu.Unlock()
	f()
}

// takeBrief requires mu.
func (x *instance) takeBrief(facts *catalog.Facts, now time.Time) {
	x.nextPoll = now.Add(pollEvery)
	if facts.Gaps[catalog.Settings].Denied || facts.Gaps[catalog.Sessions].Denied {
		x.nextPoll = now.Add(deniedPause)
	}
	x.logins.recordSessions(facts.Sessions, x.policy, now)
	for _, text := range x.takeSettings(facts, now) {
		x.unreported = append(x.unreported, state.Change{Time: now.Round(0), Kind: state.ChangeSetting, Detail: text})
	}
}

func (x *instance) inspect(ctx context.Context) {
	reading, cancel := context.WithTimeout(ctx, inspectTime)
	defer cancel()
	x.mu.Lock()
	start := time.Now()
	policy := x.policy
	basis := x.declared
	requested := x.listsChanges
	x.requested = false
	x.listsChanges = false
	in := x.latest // the job may have waited for its turn
	x.mu.Unlock()

	counters := countersOf(in)
	x.locked(func() { x.workload.sample(in, policy, start) })
	facts, own, err := x.read(reading, &in.Instance, policy, false)
	if err = cmp.Or(err, ctx.Err()); err != nil {
		x.mu.Lock()
		defer x.mu.Unlock()
		x.notBefore = time.Now().Add(retryAfter)
		x.nextPoll = time.Now().Add(pollEvery)
		if _, declined := errors.AsType[*budget.Declined](err); !declined {
			err = fmt.Errorf("the agent cannot log in: %w", err)
		}
		x.finish(units.OneLine(err))
		return
	}

	input := x.inputOf(in, facts, own, policy)
	for i := range input.Workload.Statements {
		s := &input.Workload.Statements[i]
		s.Plan = x.cfg.Plan(x.id, s.Digest)
	}
	input.Indexes = x.surveyIndexes(reading, &in.Instance, input)
	result := &agentpb.InspectReply{
		Indexes: input.Indexes,
		Time:    timestamppb.New(input.Now), Version: facts.Version, Checks: rules.Judge(input), Settings: sharedSettings(in, facts),
	}

	x.locked(func() {
		x.takeResult(result, facts, requested)
		x.atReading = counters
		x.Basis = basis
		x.notBefore = time.Now().Add(time.Since(start))
		x.finish("")
	})
	x.save()
}

// inputOf adds the facts to the observations. The result shares nothing that changes later.
func (x *instance) inputOf(in *state.InstanceStatus, facts *catalog.Facts, own string, p *agentpb.InspectionPolicy) *rules.Input {
	x.mu.Lock()
	defer x.mu.Unlock()
	now := time.Now().Round(0)
	d := in.Declared
	input := &rules.Input{
		Now: now, Grade: d.Alerting.Grade, Role: in.Active.Role, MemoryLimit: in.Resources.MemoryLimitBytes,
		OwnUser: own, Policy: p, Facts: facts, Workload: x.workload.recent(p, now),
		ExpectedUsers: strings.FieldsFunc(d.Sessions.ExpectedUsers, func(r rune) bool { return r == '\n' }),
	}
	for text := range strings.FieldsSeq(d.Sessions.ExpectedNetworks) {
		network, _ := netip.ParsePrefix(text) // the policy is validated
		input.ExpectedNetworks = append(input.ExpectedNetworks, network.Masked())
	}

	x.takeBrief(facts, now)
	rules.MarkIndexes(input)
	x.takeHints(facts, p, now)
	input.Idle = x.takeIndexes(facts, now)
	input.EarlierSequences = x.takeSequences(facts, now)
	x.logins.recordInspection(rules.Listed(input), now)
	input.Access = x.logins.access(now)
	return input
}

// sharedSettings omits a cache that Mooring sizes for each member.
func sharedSettings(in *state.InstanceStatus, facts *catalog.Facts) map[string]string {
	if _, incomplete := facts.Gaps[catalog.Settings]; incomplete {
		return nil
	}
	shared := map[string]string{}
	for name, s := range facts.Settings {
		if !s.Own && (!in.Declared.Autoscale.CacheFollows || name != rules.CacheSetting(facts.Engine)) {
			shared[name] = s.Value
		}
	}
	return shared
}

func (x *instance) login(s state.Session, at time.Time) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.engine == state.Redis { // AUTH needs no name
		s.User = cmp.Or(s.User, "default")
	}
	x.logins.recordLogin(s, x.policy, at)
}
