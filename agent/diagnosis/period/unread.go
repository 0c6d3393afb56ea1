package period

import (
	"cmp"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/database/locktree"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

// These minimums keep a single error from being multiplied.
const (
	minSampledCalls  = 1000
	minSampledErrors = 5
)

// removeBlockingReads removes the sleep of unread requests for the engines whose idle clients wait in a request, as
// with BLPOP, change streams and the monitors of MongoDB's drivers. It keeps what the server confirms.
func (v *View) removeBlockingReads(s *Step) {
	wire := v.Engine.Wire()
	if wire != state.WireRedis && wire != state.WireMongoDB || ServerWaitsOf(s).Family != locktree.NoFamily {
		return
	}

	working := cmp.Or(s.Sessions.Unread, &state.Session{}).Age
	running := slices.DeleteFunc(slices.Clone(s.Running), func(r state.RunningStatement) bool {
		return r.Digest == state.DigestTLS && !r.Blocked && (r.Age-working).Abs() >= time.Second
	})
	if len(running) < len(s.Running) || IsMostlyEncrypted(s) {
		s.Running = running
		s.InFlight = max(len(running), s.Blocked)
		s.OldestInFlight = 0
		if len(running) > 0 {
			s.OldestInFlight = running[0].Age
		}
		s.OldestAtWork = min(s.OldestAtWork, s.OldestInFlight)
	}

	if s.Digest(state.DigestTLS) == nil {
		return
	}

	s.Digests = slices.Clone(s.Digests)
	d := s.Digest(state.DigestTLS)
	idle := state.TimeSplit{Asleep: d.Time.Asleep, Unattributed: d.Time.Unattributed}
	// A blocked Redis client is also charged the thread's work for others.
	if wire == state.WireRedis && idle.Total() > s.Length/2 {
		idle.CPU = d.Time.CPU
		idle.RunQueue = d.Time.RunQueue
	}
	if d.Load != nil {
		d.Load = new(d.Load.Minus(idle))
	}

	s.LoadSplit = s.LoadSplit.Minus(idle)
	s.Total.Abandoned -= min(s.Total.Abandoned, d.Abandoned) // a worker that stops leaves its request behind
	d.Abandoned = 0
	for _, c := range []*trend.Counts{&s.Total, &d.Counts} {
		c.Busy = max(0, c.Busy-idle.Total())
		c.Time = c.Time.Minus(idle)
	}
}

// IsMostlyEncrypted reports whether unread TLS has most of a period's requests, or its oldest one.
func IsMostlyEncrypted(s *Step) bool {
	return 2*(s.Unread.Encrypted-min(s.Unread.Encrypted, s.Unread.Paused)) > s.Total.Calls ||
		len(s.Running) > 0 && s.Running[0].Digest == state.DigestTLS
}

// HasReportedErrors is false for PostgreSQL, which counts only rollbacks.
func (v *View) HasReportedErrors(s *Step) bool {
	return s.ErrorsUnknown() && s.Reported.Known && v.Engine.Wire() != state.WirePostgreSQL
}

// ReportsAllErrors is also false for MongoDB, which omits write errors.
func ReportsAllErrors(e state.Engine) bool {
	return e.Wire() != state.WirePostgreSQL && e.Wire() != state.WireMongoDB
}

// addUnreadErrors completes the errors of the points with the server's count or, in a pause of sampling, with the
// share of errors in the latest sample.
func (v *View) addUnreadErrors() {
	var sample Step
	read := func(s *Step) float64 { return float64(s.Total.Calls) - float64(s.Unread.Paused) }
	for i := range v.Steps {
		s := &v.Steps[i]
		if read(s) >= max(minSampledCalls, state.UnreadLimit*float64(s.Total.Calls)) || v.afterGap(i) {
			sample = *s
		}

		switch {
		case v.HasReportedErrors(s):
			if s.Reported.Count > s.Total.Errors {
				s.Total.Errors = min(s.Reported.Count, s.Total.Calls)
				s.Codes = slices.DeleteFunc(slices.Clone(s.Reported.Codes), func(c trend.Code) bool {
					return c.Code == state.CodeOther
				})
			}
		case s.Unread.Paused > 0 && sample.Total.Errors >= minSampledErrors && read(&sample) > 0:
			factor := float64(s.Total.Calls) / read(&sample)
			s.Total.Errors = uint64(factor * float64(sample.Total.Errors))
			s.Codes = slices.Clone(sample.Codes)
			for j := range s.Codes {
				s.Codes[j].Count = uint64(factor * float64(s.Codes[j].Count))
			}
		}
	}
}

// addWithheldRollbacks completes PostgreSQL's count, which is all that it reports about errors.
func (v *View) addWithheldRollbacks() {
	if v.Engine.Wire() != state.WirePostgreSQL {
		return
	}
	for i, n := range trendbook.WithheldRollbacks(v.Steps) {
		v.Steps[i].Reported.Count = n
	}
}

// UnreadSource returns the application, or else the client address, that has most of the added load, and its share.
// The share is 0 if there is none, or if less than half of the load is in unread TLS. The load includes waits, so the
// sessions may be victims.
func (c *Comparison) UnreadSource() (state.Session, float64) {
	if 2*Digest(c.Now, state.DigestTLS).Active() < c.Now.Total.Active() {
		return state.Session{}, 0
	}
	if name, share := c.addedLoad("application"); share > 0 {
		return state.Session{Application: name}, share
	}
	name, share := c.addedLoad("client")
	return state.Session{Client: name}, share
}

// addedLoad returns the known name in a dimension whose load has grown far more than that of the others.
func (c *Comparison) addedLoad(dimension string) (name string, share float64) {
	added := map[string]float64{}
	count := func(s *Step, weight float64) (sum float64) {
		for _, l := range s.NamedLoad {
			if l.Dimension == dimension {
				added[l.Name] += weight * s.Load(l.Time)
				sum += s.Load(l.Time)
			}
		}
		return sum
	}
	count(c.Now, 1)
	// Older steps have no names, so their load can have belonged to any.
	unnamed := max(0, c.Before.Load(c.Before.Total.Active())-count(c.Before, -1))
	var total float64
	for _, load := range added {
		total += max(0, load)
	}

	delete(added, state.LoadUnknown)
	delete(added, state.LoadOther)
	for name, load := range added {
		if load-unnamed >= max(threshold.AddedLoad.Value(), threshold.SenderShare.Value()*total) {
			return name, load / total
		}
	}
	return "", 0
}
