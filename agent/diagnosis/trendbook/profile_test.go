package trendbook

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

// workload feeds a Book with one instance, in the longest possible steps.
type workload struct {
	*Book
	now      time.Time
	digests  []state.Digest
	total    state.Operation
	unlisted *state.Unlisted
}

// calls is a rate, and the time of each call.
type calls struct {
	id          string
	rate        uint64
	cpu, asleep time.Duration
}

func newWorkload() *workload {
	s := &workload{Book: NewBook(), now: begin}
	s.run(trend.MaxGap)
	return s
}

func (s *workload) run(length time.Duration, all ...calls) {
	for range length / trend.MaxGap {
		s.now = s.now.Add(trend.MaxGap)
		s.digests = slices.Clone(s.digests)
		for _, c := range all {
			i := slices.IndexFunc(s.digests, func(d state.Digest) bool { return d.ID == c.id })
			if i < 0 {
				i = len(s.digests)
				s.digests = append(s.digests, state.Digest{ID: c.id})
			}
			d := &s.digests[i]
			n := c.rate * uint64(trend.MaxGap.Seconds())
			d.Time = d.Time.Plus(state.TimeSplit{CPU: time.Duration(n) * c.cpu, Asleep: time.Duration(n) * c.asleep})
			d.Duration = state.Distribution{Count: d.Calls() + n, Sum: d.Time.Total()}
			s.total.Count += n
		}

		s.Add(&state.Snapshot{Time: s.now, Instances: []state.InstanceStatus{{
			Operations: []state.Operation{s.total}, Statements: &state.Statements{Digests: s.digests, Unlisted: s.unlisted},
		}}})
	}
}

func (s *workload) read(t *testing.T) *History {
	h, err := s.History("")
	require.NoError(t, err)
	return &h
}

const ms = time.Millisecond

func requireUsual(t *testing.T, h *History, want calls, onset time.Time) {
	t.Helper()
	usual, ran := h.Usual(want.id, onset)
	require.True(t, ran)
	require.False(t, h.IsNew(want.id, onset))
	require.InEpsilon(t, want.cpu, usual.CPU, 0.01)
	require.InEpsilon(t, want.rate, usual.Rate, 0.15)
}

func TestAStatementOutsideTheStepsIsKnown(t *testing.T) {
	for name, idle := range map[string]time.Duration{"at once": 0, "across midnight": 12*time.Hour - 7*time.Minute} {
		t.Run(name, func(t *testing.T) {
			s := newWorkload()
			all := []calls{{id: "lookup", rate: 20, cpu: ms / 10}}
			for i := range 2 * trend.StepDigests {
				all = append(all, calls{id: fmt.Sprint(i), rate: 20, cpu: ms})
			}
			s.run(idle)
			s.run(5*time.Minute, all...)
			onset := s.now.Add(trend.MaxGap) // it is recognized a step late
			s.run(5*time.Minute, calls{id: "lookup", rate: 10, cpu: 40 * ms}, calls{id: "report", rate: 1, cpu: ms})
			requireUsual(t, s.read(t), all[0], onset)
			require.True(t, s.read(t).IsNew("report", onset))
		})
	}
}

func TestAStatementOutsideTheTopListIsKnown(t *testing.T) {
	s := newWorkload()
	for range 5 {
		lookup := state.UnlistedDigest{ID: "lookup", First: s.now, Calls: 1200, Busy: 1200 * ms, CPU: 1200 * ms}
		s.unlisted = &state.Unlisted{Until: s.now, Digests: []state.UnlistedDigest{lookup}}
		s.run(time.Minute, calls{id: state.DigestOther, rate: 20, cpu: ms})
	}
	onset := s.now
	s.run(time.Minute, calls{id: "lookup", rate: 20, cpu: 40 * ms})
	requireUsual(t, s.read(t), calls{id: "lookup", rate: 20, cpu: ms}, onset)
	require.True(t, s.read(t).IsNew("report", onset))
}

func TestNothingIsNewWithoutEvidence(t *testing.T) {
	for id, length := range map[string]time.Duration{
		state.DigestOther: time.Hour, state.DigestTLS: time.Hour, state.DigestUnsampled: time.Hour, "too short": trend.MaxGap,
	} {
		s := newWorkload()
		s.run(length, calls{id: id, rate: 20, cpu: ms})
		onset := s.now
		s.run(time.Minute, calls{id: "lookup", rate: 20, cpu: ms})
		require.False(t, s.read(t).IsNew("lookup", onset), id)
	}
}

func TestAWeekShowsDriftsAndScheduledJobs(t *testing.T) {
	const hours = 9 * 24
	s := newWorkload()
	found := time.Duration(0)
	for hour := range time.Duration(hours) {
		all := []calls{
			{id: "poll", rate: 10, cpu: 20*ms + hour*ms/2},
			{id: "light", rate: 1, cpu: ms + hour*ms/10},
			{id: "victim", rate: 10, cpu: ms, asleep: hour * ms},
			{id: "popular", rate: 10 + uint64(hour), cpu: 20 * ms},
			{id: "peak", rate: 10, cpu: ms},
		}
		atNight := hour%24 == 3
		if atNight {
			all[4].cpu = 100 * ms
			all = append(all, calls{id: "nightly", rate: 2, cpu: 500 * ms})
		}

		onset := s.now
		s.run(time.Hour-trend.MaxGap, all...)
		h := s.read(t)
		middle := onset.Add(29 * time.Minute)
		if atNight || hour%24 > 5 {
			require.Equal(t, atNight && hour > 24, h.Recurs("nightly", middle), hour)
		}

		require.Equal(t, hour > 0 && hour <= 3, h.IsNew("nightly", onset), hour)
		require.False(t, h.Recurs("poll", middle), "it always runs")
		for _, d := range h.Drifts(s.now) {
			if hour > 24 { // the first peak is not known to recur
				require.Equal(t, "poll", d.Digest, hour)
				found++
			}
		}
		s.run(trend.MaxGap, all...)
	}

	require.InDelta(t, hours-53, found, 2, "from the hour in which it has doubled")
	require.Len(t, s.Days(""), ProfileDays)
}

func TestADriftLastsAndEnds(t *testing.T) {
	s := newWorkload()
	cheap := calls{id: "a", rate: 10, cpu: ms}
	expensive := calls{id: "a", rate: 10, cpu: 100 * ms}
	s.run(dayLength, cheap)
	s.run(30*time.Minute, expensive)
	require.Empty(t, s.read(t).Drifts(s.now))
	s.run(6*time.Hour, expensive)
	require.InDelta(t, 0.99, s.read(t).Drifts(s.now)[0].Added, 0.001)
	s.run(trend.MaxGap, cheap)
	require.Empty(t, s.read(t).Drifts(s.now))
}

func TestADayIsBounded(t *testing.T) {
	var d Day
	for key := range uint32(2 * maxDayDigests) {
		d.addDigest(DayDigest{Key: key, Calls: 1, HeavyHours: key / maxDayDigests})
	}
	require.Len(t, d.Digests, maxDayDigests)
	require.EqualValues(t, maxDayDigests, d.Unnamed)
}

func TestAWrongDateLosesNoDay(t *testing.T) {
	s := newWorkload()
	for _, at := range []time.Duration{time.Hour, 400 * dayLength, 2 * time.Hour} {
		s.now = begin.Add(at)
		s.run(time.Minute+trend.MaxGap, calls{id: "a", rate: 1, cpu: ms})
	}
	require.Len(t, s.Days(""), 2)
	require.EqualValues(t, 120, s.Days("")[1].Digests[0].Calls)
}
