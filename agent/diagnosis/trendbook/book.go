package trendbook

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

// A history has ten minutes of fine steps and five hours of coarse steps.
const (
	finePoints = 60
	perCoarse  = 30
	coarse     = 60
	// maxMerging is how many steps wait to be merged into a coarse step.
	maxMerging = 6
	// maxClockStep is the largest adjustment of the clock that does not cause a gap.
	maxClockStep = time.Second
	// minSampleAge is the age from which SampleBefore returns the start of the step in progress.
	minSampleAge = 3 * time.Second
	// minLastStep is the shortest step whose rates are meaningful.
	minLastStep = 500 * time.Millisecond
	// maxInstances and absentRetention limit the number and age of histories, so that deleted pods do not leak
	// memory.
	maxInstances    = 256
	absentRetention = time.Hour
)

// ErrUnknown is returned for an instance that has no history yet.
var ErrUnknown = errors.New("no history yet")

// ring is one instance's history.
type ring struct {
	Identity
	last trend.Sample
	// earlier is the sample before last, until last is minSampleAge old.
	earlier *trend.Sample
	seen    time.Time
	high    trend.Gauges
	// texts are those of the digests in the fine steps, and of some older ones. keptTexts is their number after those
	// were last removed.
	texts     map[string]string
	keptTexts int
	// operations and statements come from the latest snapshot.
	operations []state.Operation
	statements *state.Statements
	// readable is the latest status of the step that has statements and limits, and readableAt its time.
	readable   *state.InstanceStatus
	readableAt time.Time
	// peers accumulates until the step ends.
	peers      state.PeerTraffic
	roundTrips roundTrips
	// sessions accumulates in the same way. blocking comes from the latest snapshot.
	sessions trend.SessionSummary
	blocking *state.Blocking
	// load, changes and disturbance accumulate too. A change during a gap is reported by the next step.
	load        []state.NamedLoad
	errorLog    state.ErrorLog
	changes     []state.Change
	disturbance state.Disturbance
	// replaced and killed count the server restarts and the pod's OOM kills during a gap. The next step
	// reports them.
	replaced int
	killed   int64
	roles    roles
	// missed is the time of the latest snapshot without the instance, and podUID is from the latest with it. The next
	// step reports downtime.
	missed   time.Time
	podUID   string
	downtime time.Duration
	// restored, coarse and fine are in chronological order. merging contains the incomplete coarse step, if any,
	// and merged counts the fine steps in it.
	restored, coarse, merging, fine []*trend.PackedStep
	merged                          int
	packer                          trend.Packer
	days                            profile
	// unlisted is the end of the latest state.Unlisted in days.
	unlisted time.Time
}

func (r *ring) push(s trend.Summary) {
	if len(r.fine) == finePoints {
		if r.merged > 0 && !r.merging[len(r.merging)-1].End().Equal(r.fine[0].Start) {
			r.endCoarse() // a step cannot contain a gap
		}
		r.merging = append(r.merging, r.fine[0])
		r.merged++
	}

	r.fine = appendWithin(r.fine, r.packer.Pack(s), finePoints)
	if r.merged == perCoarse {
		r.endCoarse()
	} else if len(r.merging) == maxMerging {
		// Keep extra digests while merging, because one may become heavy in a later step.
		r.merging = []*trend.PackedStep{r.packer.Pack(trend.Merge(trend.AppendUnpacked(nil, r.merging...), 2*trend.StepDigests))}
	}
	r.restored = slices.DeleteFunc(r.restored, func(p *trend.PackedStep) bool { return s.Start.Sub(p.End()) > MemorySpan })
}

func (r *ring) endCoarse() {
	r.coarse = appendWithin(r.coarse, r.packer.Pack(coarseStepOf(trend.AppendUnpacked(nil, r.merging...))), coarse)
	r.merging = nil
	r.merged = 0
}

func coarseStepOf(steps []trend.Summary) trend.Summary {
	s := trend.Merge(steps, trend.Digests)
	s.NamedLoad = nil
	s.Templates = nil
	s.Sessions.Senders = nil // only the history on disk keeps older ones
	return s
}

// forgetAfter keeps the steps in order when the clock is set back to t.
func (r *ring) forgetAfter(t time.Time) {
	if r.merged > 0 {
		r.endCoarse()
	}
	for _, steps := range []*[]*trend.PackedStep{&r.restored, &r.coarse, &r.fine} {
		*steps = slices.DeleteFunc(*steps, func(p *trend.PackedStep) bool { return p.End().After(t) })
	}
}

// appendWithin appends a step and keeps the last n. The capacity never exceeds n.
func appendWithin[T any](steps []T, s T, n int) []T {
	switch len(steps) {
	case n:
		steps = slices.Delete(steps, 0, 1)
	case cap(steps):
		steps = append(make([]T, 0, min(n, 2*len(steps)+1)), steps...)
	}
	return append(steps, s)
}

// History contains the last hours of measurements of one instance.
type History struct {
	ID, Name, Engine string
	// Key is as in Identity.
	Key string
	// Owner identifies what manages the instance's limits.
	Owner Owner
	// Rules are as in Identity.
	Rules state.FindingRules
	// Points are in chronological order and do not overlap. Older points cover longer intervals. There
	// are gaps where the instance was absent or not sampled.
	Points []trend.Summary
	// Baseline is nil unless the diagnosis keeps one. A Book does not set it.
	Baseline *trend.Baseline
	// Days is the daily profile of the last week, oldest first. It is read-only. See Usual, Recurs and Drifts.
	Days []Day
	// Current is the step in progress. It contains only statement metrics and sessions.
	Current trend.Summary
	// Blocking is the chain at the end of Current, or nil.
	Blocking *state.Blocking
	// Roles lists the role changes in chronological order. It is empty without active probe results.
	Roles []RoleStep
	// Texts maps the IDs of counted, running and recent digests to their texts.
	Texts map[string]string
	// TLSShare is as in the latest Sample.
	TLSShare float64
	// TLSText is true if tlsText is on now, even if it does not work.
	TLSText bool
}

// Owner identifies an instance's pod and the policy ("namespace/name") that selects it. Both are empty
// outside Kubernetes.
type Owner struct {
	Namespace, Pod, Policy string
	// Kubelet is true if the kubelet manages, or might manage, the instance's limits.
	Kubelet bool
	// Thresholds are those of the policy.
	Thresholds state.AlertThresholds `json:",omitzero"`
}

func ownerOf(s *state.Snapshot, in *state.InstanceStatus) Owner {
	o := Owner{Namespace: in.Namespace, Pod: in.Pod}
	if in.Declared != nil {
		o.Policy = in.Declared.Policy
		o.Thresholds = in.Declared.Alerting.Thresholds
	}
	// A server that no policy selects can also run in a pod.
	inPod := in.Source == "kubernetes" || s.LimitsWriter != "" && strings.Contains(in.Cgroup.Path, "kubepods")
	o.Kubelet = inPod && s.LimitsWriter != "agent"
	return o
}

// Book keeps the histories of a node's instances. Its methods are safe for
// concurrent use.
type Book struct {
	mu    sync.Mutex
	rings map[string]*ring
}

// NewBook returns an empty book.
func NewBook() *Book { return &Book{rings: map[string]*ring{}} }

// Add records a snapshot. Between step boundaries, it mainly updates the gauges.
func (b *Book) Add(s *state.Snapshot) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range s.Instances {
		b.add(s, withoutExcused(&s.Instances[i]))
	}

	for id, r := range b.rings {
		if !r.seen.Equal(s.Time) {
			r.missed = s.Time
			r.roles.gone(s.Time)
			r.endLastStep()
		}
		if s.Time.Sub(r.seen) > absentRetention {
			delete(b.rings, id)
		}
	}

	for len(b.rings) > maxInstances {
		b.dropOldest()
	}
}

func (b *Book) add(s *state.Snapshot, in *state.InstanceStatus) {
	if b.rings[in.ID] == nil {
		b.inherit(s, in)
	}

	r := b.rings[in.ID]
	if r == nil {
		r = &ring{last: trend.StepSampleOf(s, in), seen: s.Time, podUID: in.PodUID, sessions: sessionSummaryOf(in)}
		r.roles.observe(in, s.Time)
		r.update(s, in)
		b.rings[in.ID] = r
		return
	}

	// r.seen has a reading of the monotonic clock, and r.Last has none.
	clockSet := (s.Time.Sub(r.seen) - s.Time.Sub(r.Last)).Abs() > maxClockStep
	if !clockSet && r.wasDown(in, s.Time) {
		r.downtime = s.Time.Sub(r.last.Time)
	}

	r.seen = s.Time
	r.podUID = in.PodUID
	r.update(s, in)
	r.roles.observe(in, s.Time)
	r.operations = in.Operations
	r.statements = in.Statements
	if st := in.Statements; st != nil && st.Unlisted != nil && !st.Unlisted.Until.Equal(r.unlisted) {
		r.unlisted = st.Unlisted.Until
		r.days.open(r.last.Time).addUnlisted(st.Unlisted)
	}

	r.high = r.high.Highest(trend.GaugesOf(in))
	r.peers = r.peers.Plus(in.PeerTraffic)
	r.sessions = r.sessions.Plus(sessionSummaryOf(in))
	r.blocking = nil
	if in.Sessions != nil {
		r.blocking = in.Sessions.Blocking
		r.load = trend.AddLoad(r.load, in.Sessions.Sampled)
	}

	r.changes = trend.JoinChanges(r.changes, in.Changes)
	r.errorLog = r.errorLog.Plus(in.ErrorLog)
	r.disturbance |= in.Interval.Disturbance
	if in.Statements != nil && in.Err == "" {
		r.readable = in
		r.readableAt = s.Time
	}

	since := s.Time.Sub(r.last.Time)
	if since >= minSampleAge {
		r.earlier = nil
	}
	if !clockSet && since >= 0 && (since < MinStep || in.Deferred) {
		return
	}

	now := trend.StepSampleOf(s, in)
	if since < 0 {
		r.forgetAfter(now.Time)
	}

	follows := !clockSet && since > 0 && since <= trend.MaxGap
	if follows && knowsMore(&r.last, &now) {
		return // retry at the next tick, which makes the step longer
	}
	if !follows && now.MainPID != r.last.MainPID {
		r.sessions = sessionSummaryOf(in) // the others were of the previous server
	}
	r.endStep(now, follows)
}

// wasDown reports whether a server returns after a gap in which it did not run. Another pod may have run elsewhere.
func (r *ring) wasDown(in *state.InstanceStatus, now time.Time) bool {
	watched := r.missed.After(r.seen) && now.Sub(r.missed) <= trend.MaxGap
	return watched && now.Sub(r.seen) > trend.MaxGap && in.MainPID != r.last.MainPID && in.PodUID == r.podUID
}

// endLastStep keeps the last seconds of a server that is gone, because they may show why.
func (r *ring) endLastStep() {
	if r.readable != nil && r.readableAt.Sub(r.last.Time) >= minLastStep {
		r.endStep(trend.StepSampleOf(&state.Snapshot{Time: r.readableAt}, r.readable), true)
	}
	r.readable = nil
}

// endStep starts the next step at a sample. The time before it is a gap, unless the sample follows the last one.
func (r *ring) endStep(now trend.Sample, follows bool) {
	r.readable = nil
	r.earlier = nil
	if follows {
		r.earlier = new(r.last)
		step, now := trend.StepBetween(r.last, now, func(s *trend.Summary) { r.days.open(s.Start).add(s, !r.unlisted.IsZero()) })
		schemaChanges := step.Changes
		step.Gauges = step.Gauges.Highest(r.high)
		step.PeerTraffic = r.peers.Slowest()
		step.Activity.RoundTrip = r.roundTrips.current(step.Activity.RoundTrip, r.peers)
		step.Sessions = r.sessions
		r.sessions = trend.SessionSummary{}
		step.Sessions.Senders = topSenders(step.Sessions.Senders)
		step.Clients = trend.ClientsOf(r.peers, step.Sessions.Ended)
		step.ErrorLog = r.errorLog
		r.errorLog = state.ErrorLog{}
		step.Restarts += r.replaced
		step.Downtime = r.downtime
		r.downtime = 0
		step.OOMKills += r.killed
		step.NamedLoad = trend.TopNames(r.load)
		step.Changes = r.changes
		step.Disturbance = r.disturbance
		if step.Statements {
			step.Changes = trend.JoinChanges(step.Changes, schemaChanges)
		}
		r.replaced = 0
		r.killed = 0
		r.changes = nil
		r.push(step)
		r.keepTexts(&step, &now)
	} else if now.MainPID != r.last.MainPID {
		r.replaced++
		r.killed += trend.PodKills(&r.last, &now)
	}

	r.last = now
	r.high = trend.Gauges{}
	r.peers = state.PeerTraffic{}
	r.load = nil
	r.disturbance = 0
}

// knowsMore reports whether s has statements or limits that could not be read for the later sample.
func knowsMore(s, later *trend.Sample) bool {
	return s.Statements && !later.Statements || s.Limits.Known && !later.Limits.Known
}

// dropOldest removes the least recently seen instance.
func (b *Book) dropOldest() {
	var oldest string
	for id, r := range b.rings {
		if o := b.rings[oldest]; o == nil || r.seen.Before(o.seen) || r.seen.Equal(o.seen) && id < oldest {
			oldest = id
		}
	}
	delete(b.rings, oldest)
}

// Last returns the newest step of an instance. It returns false if there is none, or none since the
// instance reappeared.
func (b *Book) Last(id string) (trend.Summary, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	r := b.rings[id]
	if r == nil || len(r.fine) == 0 {
		return trend.Summary{}, false
	}
	s := trend.AppendUnpacked(nil, r.fine[len(r.fine)-1])[0]
	return s, r.seen.Sub(s.End()) <= trend.MaxGap
}

// SampleBefore returns a sample from a few seconds before a time, which is about now. It returns false if there is none.
func (b *Book) SampleBefore(id string, now time.Time) (trend.Sample, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()

	r := b.rings[id]
	if r == nil {
		return trend.Sample{}, false
	}

	s := cmp.Or(r.earlier, &r.last)
	if age := now.Sub(s.Time); age < minLastStep || age > trend.MaxGap {
		return trend.Sample{}, false
	}
	return s.WithAllDigests(), true
}

// Since returns the steps of the last ten minutes that began after t.
func (b *Book) Since(id string, t time.Time) []trend.Summary {
	return b.AppendSince(nil, id, t, finePoints)
}

// AppendSince is a cheaper Since. Only the given number of last steps have digests, templates, names and supplies.
func (b *Book) AppendSince(steps []trend.Summary, id string, t time.Time, whole int) []trend.Summary {
	b.mu.Lock()
	defer b.mu.Unlock()
	r := b.rings[id]
	if r == nil {
		return steps
	}

	first := len(r.fine)
	for first > 0 && r.fine[first-1].Start.After(t) {
		first--
	}

	steps = slices.Grow(steps, len(r.fine)-first)
	for i := first; i < len(r.fine); i++ {
		steps = r.fine[i].AppendTo(steps, len(r.fine)-i <= whole)
	}
	return steps
}

// Progress returns the gauges, sessions, changes and abandoned calls of the step in progress.
func (b *Book) Progress(id string) (s trend.Summary) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if r := b.rings[id]; r != nil {
		s = trend.Summary{Gauges: r.high, Sessions: r.sessions, Changes: r.changes}
		if r.statements != nil {
			s.Total.Abandoned = trend.Increase(r.statements.Abandoned, r.last.Total.Abandoned)
		}
	}
	return s
}

// History returns a copy of an instance's history.
func (b *Book) History(id string) (History, error) { return b.history(id, false) }

func (b *Book) history(id string, withRestored bool) (History, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	r := b.rings[id]
	if r == nil || len(r.fine) == 0 {
		return History{}, fmt.Errorf("%w of %q: the first measurements are available %v after discovery", ErrUnknown, id, trend.Step)
	}

	h := History{
		ID:     id,
		Key:    r.Key,
		Name:   r.Name,
		Engine: r.Engine,
		Owner:  r.Owner,
		Roles:  slices.Clone(r.roles.steps),
		Texts:  map[string]string{},
	}
	h.TLSShare = r.last.TLSShare
	h.Rules = r.Rules
	h.Days = r.days.clone()
	h.TLSText = r.statements != nil && r.statements.TLSText != nil
	h.Points = make([]trend.Summary, 0, len(r.restored)+len(r.coarse)+1+len(r.fine))
	if withRestored {
		h.Points = trend.AppendUnpacked(h.Points, r.restored...)
	}

	h.Points = trend.AppendUnpacked(h.Points, r.coarse...)
	if len(r.merging) > 0 {
		h.Points = append(h.Points, trend.Merge(trend.AppendUnpacked(nil, r.merging...), trend.StepDigests))
	}

	h.Points = trend.AppendUnpacked(h.Points, r.fine...)
	now := r.last
	h.Current = trend.Summary{Start: r.last.Time, Length: r.seen.Sub(r.last.Time), Sessions: r.sessions}
	h.Blocking = r.blocking
	if r.statements != nil && r.last.Statements {
		now = h.Current.SetStatements(r.last, r.operations, r.statements)
	}

	maps.Copy(h.Texts, r.texts)
	now.AddTexts(h.Texts)
	return h, nil
}

// Texts returns the texts of the digests in the steps of Since. The result is read-only.
func (b *Book) Texts(id string) map[string]string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if r := b.rings[id]; r != nil {
		return r.texts
	}
	return nil
}
