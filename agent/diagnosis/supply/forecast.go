package supply

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// horizons limits how far growth is extrapolated, because a load that has just begun usually ends soon.
var horizons = []struct{ observed, ahead time.Duration }{
	{time.Minute, 2 * time.Minute},
	{3 * time.Minute, 6 * time.Minute},
	{9 * time.Minute, 30 * time.Minute},
	{45 * time.Minute, 4 * time.Hour},
	{4 * time.Hour, 24 * time.Hour},
}

const maxForecast = 365 * 24 * time.Hour

// timeLeft returns 0 if the supply is not running out.
func timeLeft(s state.Supply, growth float64) time.Duration {
	free := float64(s.Limit - s.Used)
	if free <= 0 || free >= growth*maxForecast.Seconds() {
		return 0
	}
	return time.Duration(free / growth * float64(time.Second))
}

// runsOut returns the longest period whose growth would use up the supply within its horizon.
func (s series) runsOut() (r run, ok bool) {
	last := len(s.points) - 1
	if last < s.first {
		return run{}, false
	}

	now, _ := s.at(last)
	if !reaches(now, s.forecast, 0) {
		return run{}, false
	}

	for _, h := range horizons {
		growth, from := s.steadyGrowth(last, h.observed)
		if left := timeLeft(now, growth); left > 0 && left <= h.ahead {
			r = run{from, last}
			ok = true
		}
	}
	return r, ok
}

// growth returns the fastest steady growth up to a point.
func (s series) growth(to int) (fastest float64) {
	for _, h := range horizons {
		growth, _ := s.steadyGrowth(to, h.observed)
		fastest = max(fastest, growth)
	}
	return fastest
}

// steadyGrowth compares the lowest use in each third of a period, because a fitted line also rises with a single jump
// or a sawtooth. A use from which the supply has recovered before is not growth.
func (s series) steadyGrowth(to int, period time.Duration) (perSecond float64, from int) {
	now, _ := s.at(to)
	var lowest [3]int64
	var seen [len(lowest)]bool
	third := period / time.Duration(len(lowest))
	end := s.points[to].End()
	for i := to - 1; i >= 0; i-- {
		then, ok := s.at(i)
		part := max(0, int((end.Sub(s.points[i].End())-jitter)/third))
		switch {
		case !ok:
		case part > 0 && then.Used >= now.Used:
			return 0, 0
		case part < len(lowest) && (!seen[part] || then.Used < lowest[part]):
			lowest[part] = then.Used
			seen[part] = true
			from = i
		}
	}

	rise := min(lowest[0]-lowest[1], lowest[1]-lowest[2])
	if seen != [...]bool{true, true, true} || rise <= 0 || now.Used-lowest[0] < (rise+1)/2 {
		return 0, 0
	}
	return float64(rise) / third.Seconds(), from
}

// jitter keeps a step that is slightly long in its third.
const jitter = 5 * time.Second
