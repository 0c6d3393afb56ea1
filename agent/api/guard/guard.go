package guard

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/measure"
)

const (
	// MaxSilence is how long an instance may have no measurements before Evaluate reports a violation.
	MaxSilence = time.Minute
	// MinWindow is the shortest window of a guard: one step.
	MinWindow = 10 * time.Second
	// MaxWindow is the longest window. Agents keep individual steps for only slightly longer.
	MaxWindow = 5 * time.Minute
	// tolerance allows for steps that are slightly shorter than ten seconds.
	tolerance = 0.95
	// busyRate is the statement rate per second from which a step without statements indicates an outage.
	busyRate = 1
)

// Verdict is the result of evaluating one guard.
type Verdict struct {
	// Worst is the worst value, in seconds, as a fraction or per second. It is NaN if nothing was measured.
	Worst float64
	// Broken describes the violation. It is empty if there is none.
	Broken string
	// Heard is the end of the last measurement.
	Heard time.Time
}

// NewGuard resolves a limit against the baseline of an instance. ok is false if the limit does not apply: an instance
// without replication has no lag, and an idle one has no rate to maintain.
func NewGuard(g *crdtypes.GuardLimit, before []measure.Measured) (s crdtypes.GuardStatus, ok bool, err error) {
	s.For = crdtypes.DurationOf(MinWindow)
	if g.For != nil {
		d, err := g.For.Parse()
		if err != nil || d < MinWindow || d > MaxWindow {
			return s, false, fmt.Errorf("the guard's `for` duration %q must be between %v and %v", *g.For, MinWindow, MaxWindow)
		}
		s.For = crdtypes.DurationOf(d)
	}

	rate, timed := mean(before, measure.Rate)
	// An instance with sporadic traffic may be silent at any time.
	s.Busy = rate >= busyRate && !slices.ContainsFunc(before, func(m measure.Measured) bool {
		r, known := m.Figures[measure.Rate]
		return known && r == 0
	})
	switch {
	case g.MaxP99 != "":
		s.Figure = crdtypes.GuardP99
		p99, known := mean(before, measure.P99)
		if percent, relative, err := percentage(g.MaxP99); relative {
			if err != nil || timed && !known {
				return s, false, err // an idle instance has no baseline latency
			}
			up := time.Duration(p99*percent/100*float64(time.Second)) + time.Microsecond - 1
			s.Limit = up.Truncate(time.Microsecond).String()
		} else {
			s.Limit = g.MaxP99
		}
	case g.MaxErrors != "":
		s.Figure = crdtypes.GuardErrors
		s.Limit = g.MaxErrors
		if i := slices.IndexFunc(before, func(m measure.Measured) bool { return m.ErrorsUnknown != "" }); i >= 0 {
			return s, false, fmt.Errorf("the error rate cannot be guarded: %s", before[i].ErrorsUnknown)
		}
	case g.MinRate != nil:
		s.Figure = crdtypes.GuardRate
		s.Limit = g.MinRate.String()
		if percent, relative, err := percentage(s.Limit); relative {
			if err != nil || timed && !s.Busy {
				return s, false, err
			}
			s.Limit = strconv.FormatFloat(math.Round(rate*percent)/100, 'f', -1, 64)
		}
	case g.MaxReplicationDelay != nil:
		s.Figure = crdtypes.GuardReplicationDelay
		s.Limit = string(*g.MaxReplicationDelay)
		if _, known := mean(before, measure.Lag); !known {
			return s, false, nil
		}
		timed = true
	case g.MaxThrottled != "":
		s.Figure = crdtypes.GuardThrottled
		s.Limit = g.MaxThrottled
		if _, known := mean(before, measure.Waiting+"throttled"); !known {
			return s, false, fmt.Errorf("CPU throttling is not measured for this instance")
		}
		timed = true
	case g.MaxMemoryStall != "":
		s.Figure = crdtypes.GuardMemoryStall
		s.Limit = g.MaxMemoryStall
		if _, known := mean(before, measure.Waiting+"memory"); !known {
			return s, false, fmt.Errorf(
				"memory stalls are not measured for this instance: this requires cgroup v2 with pressure stall information (PSI)")
		}
		timed = true
	case g.OnNetwork():
		if err := setNetwork(&s, g, before); err != nil {
			return s, false, err
		}
		timed = true
	default:
		return s, false, fmt.Errorf("the guard specifies no limit")
	}

	if !timed {
		return s, false, fmt.Errorf("statement latency is not measured for this instance")
	}

	_, err = value(&s)
	return s, err == nil, err
}

// Evaluate checks a guard against the steps that ended after began. The steps must be in order and not merged, because
// merging hides how long a metric was out of bounds. heard is the end of the last measurement that the caller has seen.
func Evaluate(s *crdtypes.GuardStatus, steps []measure.Measured, began, heard, now time.Time) (Verdict, error) {
	v := Verdict{Worst: math.NaN(), Heard: heard}
	limit, err := value(s)
	if err != nil {
		return v, err
	}

	window, err := s.For.Parse()
	if err != nil {
		return v, err
	}

	last := began
	var since time.Time // start of the current run of out-of-bounds steps
	for i := range steps {
		end := steps[i].Start.Add(steps[i].Length())
		if !end.After(began) {
			continue
		}

		x, known, silent := read(s, &steps[i])
		if !known && !idle(s, &steps[i]) {
			continue
		}

		gap := steps[i].Start.Sub(last) > MinWindow
		last = end
		if end.After(v.Heard) {
			v.Heard = end
		}
		if !known {
			since = time.Time{}
			continue
		}

		// A lower bound can show that the limit is exceeded, but not that it is met.
		hidden, why := unknownValue(s, &steps[i])
		blind := hidden != "" && !worse(s, x, limit)
		if !silent && !blind && (math.IsNaN(v.Worst) || worse(s, x, v.Worst)) {
			v.Worst = x
		}
		if !silent && !blind && !worse(s, x, limit) {
			since = time.Time{}
			continue
		}

		if since.IsZero() || gap {
			since = steps[i].Start
		}
		if out := end.Sub(since); out.Seconds() >= tolerance*window.Seconds() {
			v.Broken = fmt.Sprintf("%s %s for %v (limit: %s)",
				s.Figure, FormatValue(s.Figure, x), out.Round(time.Second), FormatValue(s.Figure, limit))
			if silent {
				v.Broken = fmt.Sprintf("no statement was answered for %v", out.Round(time.Second))
			}
			if blind {
				v.Broken = fmt.Sprintf("%s was unknown for %v: %s", hidden, out.Round(time.Second), why)
			}
		}
	}

	if unseen := now.Sub(v.Heard); v.Broken == "" && unseen > MaxSilence {
		v.Broken = fmt.Sprintf("no measurements were received for %v", unseen.Round(time.Second))
	}
	return v, nil
}

// unknownValue names the guarded metric if a step has only a lower bound of it, and gives the reason.
func unknownValue(s *crdtypes.GuardStatus, m *measure.Measured) (metric, why string) {
	switch {
	case s.Figure == crdtypes.GuardErrors && m.ErrorsUnknown != "":
		return "the error rate", m.ErrorsUnknown
	case s.Figure == crdtypes.GuardReplicationDelay && m.LagUnknown:
		return "the replication lag", "the replica has stopped replicating, or does not answer the active probe"
	}
	return "", ""
}

// read returns a step's value of the guarded metric. silent means that a busy instance answered no statement.
func read(s *crdtypes.GuardStatus, m *measure.Measured) (x float64, known, silent bool) {
	f := m.Figures
	rate, timed := f[measure.Rate]
	silent = s.Busy && timed && rate == 0
	switch s.Figure {
	case crdtypes.GuardP99:
		x, known = f[measure.P99]
		return x, known || silent, silent
	case crdtypes.GuardErrors:
		if errors, _ := f.LeastErrors(); rate > 0 {
			x = errors / rate
		}
		return x, timed, silent
	case crdtypes.GuardRate:
		return rate, timed, false
	case crdtypes.GuardReplicationDelay:
		x, known = f[measure.Lag]
		return x, known || m.LagUnknown, false
	case crdtypes.GuardThrottled:
		x, known = f[measure.Waiting+"throttled"]
		if v := f.Interval(); v.Measured() {
			x = v.ThrottledShare()
		}
	case crdtypes.GuardMemoryStall:
		x, known = f[measure.Waiting+"memory"]
	default:
		x, known = f[networkMetric(s.Figure)]
		// Without acknowledgements, as in a partition, there is no round-trip time to exceed the limit.
		if s.Figure == crdtypes.GuardRoundTrip && !known && silent {
			return x, true, true
		}
	}
	return x, known, false
}

// idle reports whether a step lacks a value because there was nothing to measure: the instance had no clients, or it
// is now a primary and has no lag.
func idle(s *crdtypes.GuardStatus, m *measure.Measured) bool {
	switch s.Figure {
	case crdtypes.GuardReplicationDelay:
		return true
	case crdtypes.GuardThrottled, crdtypes.GuardMemoryStall, crdtypes.GuardRetransmissions, crdtypes.GuardResets,
		crdtypes.GuardFailedConnects:
		return false
	case crdtypes.GuardRoundTrip:
		_, polled := m.Figures[measure.RemoteClients]
		return polled
	}

	_, timed := m.Figures[measure.Rate]
	return timed
}

// Worst formats the worse of v and the worst value that s has recorded.
func Worst(s *crdtypes.GuardStatus, v float64) string {
	if math.IsNaN(v) {
		return s.Worst
	}
	before, err := value(&crdtypes.GuardStatus{Figure: s.Figure, Limit: strings.TrimSuffix(s.Worst, "/s")})
	if s.Worst == "" || err != nil || worse(s, v, before) {
		return FormatValue(s.Figure, v)
	}
	return s.Worst
}

// worse reports whether a is worse than b.
func worse(s *crdtypes.GuardStatus, a, b float64) bool {
	if s.Figure == crdtypes.GuardRate {
		return a < b
	}
	return a > b
}

// value is the limit as a number.
func value(s *crdtypes.GuardStatus) (float64, error) {
	switch s.Figure {
	case crdtypes.GuardP99, crdtypes.GuardReplicationDelay, crdtypes.GuardRoundTrip:
		d, err := crdtypes.Duration(s.Limit).Parse()
		if err == nil && d <= 0 {
			err = fmt.Errorf("the limit %q is not a positive duration", s.Limit)
		}
		return d.Seconds(), err
	case crdtypes.GuardErrors, crdtypes.GuardThrottled, crdtypes.GuardMemoryStall:
		percent, relative, err := percentage(s.Limit)
		if err == nil && !relative {
			err = fmt.Errorf("%q is not a percentage", s.Limit)
		}
		return percent / 100, err
	case crdtypes.GuardRate, crdtypes.GuardRetransmissions, crdtypes.GuardResets, crdtypes.GuardFailedConnects:
		rate, err := strconv.ParseFloat(s.Limit, 64)
		if err != nil || !(rate >= 0) {
			return 0, fmt.Errorf("%q is not a number per second", s.Limit)
		}
		return rate, nil
	}
	return 0, fmt.Errorf("unknown guard metric %q", s.Figure)
}

// percentage parses a value such as "300%". relative is false if the text has no percent sign.
func percentage(text string) (percent float64, relative bool, err error) {
	number, relative := strings.CutSuffix(text, "%")
	if !relative {
		return 0, false, nil
	}
	percent, err = strconv.ParseFloat(number, 64)
	if err != nil || !(percent >= 0) {
		return 0, true, fmt.Errorf("%q is not a percentage", text)
	}
	return percent, true, nil
}

// FormatValue formats a value of a guarded metric with its unit.
func FormatValue(f crdtypes.GuardFigure, v float64) string {
	switch {
	case math.IsNaN(v):
		return ""
	case f == crdtypes.GuardErrors, f == crdtypes.GuardThrottled, f == crdtypes.GuardMemoryStall:
		return strconv.FormatFloat(math.Round(v*1e5)/1e3, 'f', -1, 64) + "%"
	case f == crdtypes.GuardRate, f == crdtypes.GuardRetransmissions, f == crdtypes.GuardResets, f == crdtypes.GuardFailedConnects:
		return strconv.FormatFloat(math.Round(v*100)/100, 'f', -1, 64) + "/s"
	}
	return time.Duration(v * float64(time.Second)).Round(time.Microsecond).String()
}

// mean is the time-weighted average over the steps that have the metric.
func mean(steps []measure.Measured, f measure.Figure) (v float64, known bool) {
	var sum, time float64
	for i := range steps {
		if x, ok := steps[i].Figures[f]; ok {
			sum = sum + x*steps[i].Seconds
			time = time + steps[i].Seconds
		}
	}
	if time <= 0 {
		return 0, false
	}
	return sum / time, true
}
