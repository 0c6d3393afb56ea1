// Package incidents diagnoses every instance continuously, and turns the results into findings that start and end
// without flapping, for alerts, and into incidents with their true times and evidence, for the history.
package incidents

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

// minHistory is how long explain needs for a baseline. Until then, the absence of findings means nothing.
const minHistory = time.Minute

// Monitor has the findings of a node's instances. Its other methods may run concurrently with one Update.
type Monitor struct {
	// Statistics and Plans are optional. Set them before the first Update.
	Statistics Statistics
	Plans      Plans
	Peers      Peers
	Baselines  Baselines
	Templates  Templates

	trends   *trendbook.Book
	updated  time.Time
	trackers map[string]*tracker
	// schedules and evidence are by ID, like trackers, and interruptions by key.
	schedules     map[string]*schedule
	evidence      map[string]*explain.Evidence
	interruptions sync.Map
	// earlier has the last finding of each kind from before an interruption, by key.
	earlier sync.Map
	latest  atomic.Pointer[map[string]*state.Diagnosis]
	// incidents is by trendbook.Identity.Key.
	incidents atomic.Pointer[map[string]episodes]
}

// NewMonitor returns a Monitor without findings.
func NewMonitor(trends *trendbook.Book) *Monitor {
	m := &Monitor{trends: trends, trackers: map[string]*tracker{}}
	m.incidents.Store(&map[string]episodes{})
	return m
}

// Update diagnoses the instances of a snapshot, at most once per step of their history. It skips those that stay
// close to their baselines.
func (m *Monitor) Update(_ context.Context, snap *state.Snapshot) {
	if snap.Time.Sub(m.updated).Abs() < trend.Step {
		return
	}

	m.updated = snap.Time
	// The tracker of an absent instance is kept, so that its findings continue after a restart of the server.
	maps.DeleteFunc(m.trackers, func(_ string, t *tracker) bool {
		t.expire(snap.Time)
		return t.empty()
	})
	latest := map[string]*state.Diagnosis{}
	incidents := maps.Clone(*m.incidents.Load())
	now := snap.Time.Round(0)
	m.expireInterruptions(now)
	m.Baselines.expire(now)
	m.Templates.expire(snap)
	schedules := make(map[string]*schedule, len(snap.Instances))
	evidence := make(map[string]*explain.Evidence, len(snap.Instances))
	for i := range snap.Instances {
		in := &snap.Instances[i]
		s := m.schedules[in.ID]
		t := m.trackers[in.ID]
		if s == nil {
			s = &schedule{}
		}
		if t == nil {
			t = newTracker()
		}

		kept := m.Baselines.Of(trendbook.KeyOf(&in.Instance))
		schedules[in.ID] = s
		evidence[in.ID] = m.evidenceOf(in, kept, now)
		m.trackers[in.ID] = t
		conclusive := true
		compared := m.Peers.comparisonOf(in.ID, snap.Time).latest != nil || kept != nil
		outgrown := m.Templates.Outgrown(in, now)
		if s.due(m.trends, in, now) || compared || outgrown != nil {
			conclusive = m.diagnose(in, s, incidents, outgrown, snap.Time)
		}

		if conclusive || !t.empty() {
			latest[in.ID] = t.diagnosis(explain.WithBaseline(evidence[in.ID].At(now), kept, now))
			m.addEarlier(latest[in.ID], trendbook.KeyOf(&in.Instance), t.rules, now)
		}
	}

	m.schedules = schedules
	m.evidence = evidence
	for key, e := range incidents {
		incidents[key] = e.expire(now)
		if len(incidents[key]) == 0 {
			delete(incidents, key)
		}
	}

	m.latest.Store(&latest)
	m.incidents.Store(&incidents)
}

// diagnose updates the tracker and the incidents of an instance, and reports whether the result is conclusive.
func (m *Monitor) diagnose(
	in *state.InstanceStatus, s *schedule, incidents map[string]episodes, outgrown *explain.Outgrown, at time.Time,
) bool {
	h, err := m.trends.HistoryWithRestored(in.ID)
	if err != nil {
		return false // it has no history yet
	}

	h.Blocking = nil                                          // its command would end another session by the time an incident is read
	h.Owner.Kubelet = h.Owner.Kubelet || h.Owner.Policy != "" // incidents are read with kubectl
	h.Baseline = m.Baselines.Of(h.Key)
	now := at.Round(0)
	withPeers := m.Peers.Judge(in.ID, at)
	diagnose := func(h trendbook.History) explain.Page {
		page := explain.Explain(h, explain.Options{Now: now, Identify: true}).WithAnonymousNeighbors(in.Isolation)
		return withPeers(page, &h).WithOutgrown(outgrown).WithRules(h.Rules)
	}
	page := diagnose(h)
	gap := m.interruptionOf(h.Key)
	s.diagnosed(&h, &page, now)
	measured := h.Points[len(h.Points)-1].End()
	resumed := gap.bridge(page.Findings, incidents[h.Key], measured)
	plain := sync.OnceValue(func() []explain.Finding { return diagnose(h.WithoutTexts()).Findings })
	if now.Sub(measured) <= trend.MaxGap { // otherwise the findings are from before a gap
		incidents[h.Key] = resumed.observe(page.Findings, plain, now)
		m.recordStatistics(incidents[h.Key], &h, now)
		m.recordPlans(incidents[h.Key], &h, now)
		m.recordProblems(in.ID, page.Findings, now)
		m.Baselines.update(&h, page.Departure, now)
	}

	unconfirmed := explain.Adjust(gap.unconfirmed(measured), h.Rules)
	m.trackers[in.ID].observe(append(unconfirmed, incidents[h.Key].withWorstTitles(page.Findings)...), h.Rules, at)
	return isConclusive(&page)
}

// Incidents returns the incidents of the last hour for a trendbook.Identity.Key. The result is read-only.
func (m *Monitor) Incidents(key string) []Incident { return (*m.incidents.Load())[key] }

// Report adds the latest findings to a snapshot.
func (m *Monitor) Report(next *state.Snapshot) {
	if latest := m.latest.Load(); latest != nil {
		for i := range next.Instances {
			in := &next.Instances[i]
			in.Diagnosis = withProbe((*latest)[in.ID], in)
		}
	}
}
