package trends

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/forecast"
)

const (
	// RetentionDays covers a year, and the month that it is compared with.
	RetentionDays = 400
	// minDays is what a forecast needs, so that it has seen each day of the week.
	minDays = 7
	// minRatePeriod keeps the rise within one week from deciding the rate.
	minRatePeriod = 12 * day
	// minIdleDays is how long a shard is kept without new rows. One with more rows than that is kept for as many days.
	minIdleDays = 30

	day = 24 * time.Hour
	// mebibyte is the stored unit of sizes.
	mebibyte = 1 << 20
)

// dayOf returns the number of a day in UTC, as in agentpb.UsageDay.
func dayOf(t time.Time) int32 {
	return int32(t.Unix() / int64(day.Seconds()))
}

// key identifies a shard. It names no node, and a pod only for a server that belongs to no known shard.
type key struct {
	Namespace string `json:"namespace"`
	Policy    string `json:"policy"`
	Cluster   string `json:"cluster,omitempty"`
	Shard     string `json:"shard,omitempty"`
	Pod       string `json:"pod,omitempty"`
}

func (k key) String() string {
	return k.Namespace + "/" + k.Policy + "/" + k.Cluster + "/" + k.Shard + "/" + k.Pod
}

// Series has the daily peaks of one resource. The zero value has none.
type Series struct {
	FirstDay int32 `json:"firstDay"`
	// Values are millicores or MiB. 0 marks a day without data.
	Values []int32 `json:"values"`

	// The rest is derived by analyze. unit converts a value to millicores or bytes.
	unit float64
	days int
	// growth takes a millisecond, so it is computed when it is first needed.
	growth func() forecast.Growth
}

// Growth is in millicores or bytes per second.
func (s Series) Growth() forecast.Growth {
	if s.growth == nil {
		return forecast.Growth{}
	}

	return s.growth()
}

// Days returns the number of days that have data.
func (s Series) Days() int {
	return s.days
}

// Points returns the days that have data, at noon and in millicores or bytes.
func (s Series) Points() []forecast.Point {
	points := make([]forecast.Point, 0, len(s.Values))
	for i, value := range s.Values {
		if value > 0 {
			points = append(points, forecast.Point{
				Time:  time.Unix(0, 0).UTC().Add(time.Duration(int(s.FirstDay)+i)*day + day/2),
				Value: float64(value) * s.unit,
			})
		}
	}

	return points
}

// Latest returns the last value, in millicores or bytes.
func (s Series) Latest() float64 {
	return float64(s.at(s.lastDay())) * s.unit
}

// PeakSince returns the highest value from a day on, in millicores or bytes.
func (s Series) PeakSince(number int32) float64 {
	var peak int32
	for i := max(number, s.FirstDay); i <= s.lastDay(); i++ {
		peak = max(peak, s.at(i))
	}

	return float64(peak) * s.unit
}

func (s Series) lastDay() int32 {
	return s.FirstDay + int32(len(s.Values)) - 1
}

func (s Series) at(number int32) int32 {
	if number < s.FirstDay || number > s.lastDay() {
		return 0
	}

	return s.Values[number-s.FirstDay]
}

// with returns a series whose value of a day is at least the given one, and whether that is a change.
func (s Series) with(number, value int32) (Series, bool) {
	if value <= s.at(number) {
		return s, false
	}

	if len(s.Values) == 0 {
		s.FirstDay = number
	}

	last := max(number, s.lastDay())
	first := max(min(number, s.FirstDay), last-RetentionDays+1)
	if number < first {
		return s, false
	}

	next := Series{
		FirstDay: first,
		Values:   make([]int32, last-first+1),
	}

	for i := range next.Values {
		next.Values[i] = s.at(first + int32(i))
	}

	next.Values[number-first] = value
	return next, true
}

// merged returns a series with the higher value of each day.
func (s Series) merged(other Series) Series {
	for i, value := range other.Values {
		s, _ = s.with(other.FirstDay+int32(i), value)
	}

	return s
}

func (s Series) analyze(unit float64) Series {
	s.unit = unit

	s.days = 0
	for _, value := range s.Values {
		if value > 0 {
			s.days++
		}
	}

	s.growth = nil
	if s.days >= minDays {
		days := s
		s.growth = sync.OnceValue(func() forecast.Growth { return GrowthOf(days.Points()) })
	}

	return s
}

// GrowthOf returns the growth of daily peaks.
func GrowthOf(days []forecast.Point) forecast.Growth {
	if len(days) < minDays {
		return forecast.Growth{}
	}

	return forecast.Fit(days, minRatePeriod)
}

// Shard has the daily peaks of a shard. Each is the highest of its members, so a failover does not change it.
type Shard struct {
	Key    key    `json:"key"`
	CPU    Series `json:"cpu,omitzero"`
	Memory Series `json:"memory,omitzero"`
	// Volumes is by the name of the directory.
	Volumes map[string]Series `json:"volumes,omitempty"`
}

// with adds the row of a member, and reports whether that is a change. It does not modify the receiver.
func (s Shard) with(row *agentpb.UsageDay) (Shard, bool) {
	changed := false
	raise := func(series Series, value int64) Series {
		next, raised := series.with(row.GetDay(), int32(min(value, 1<<31-1)))
		changed = changed || raised

		return next
	}

	s.CPU = raise(s.CPU, row.GetCpuMillicores())
	s.Memory = raise(s.Memory, toMebibytes(row.GetMemoryBytes()))

	for name, bytes := range row.GetVolumeBytes() {
		series := raise(s.Volumes[name], toMebibytes(bytes))
		if !changed {
			continue
		}

		volumes := map[string]Series{}
		maps.Copy(volumes, s.Volumes)
		volumes[name] = series
		s.Volumes = volumes
	}

	return s, changed
}

func toMebibytes(bytes int64) int64 {
	return (bytes + mebibyte - 1) / mebibyte
}

// merged returns a shard with the rows of both.
func (s Shard) merged(other Shard) Shard {
	s.CPU = s.CPU.merged(other.CPU)
	s.Memory = s.Memory.merged(other.Memory)

	volumes := map[string]Series{}
	maps.Copy(volumes, s.Volumes)
	for name, series := range other.Volumes {
		volumes[name] = volumes[name].merged(series)
	}
	s.Volumes = volumes

	return s
}

// fit computes the growth of each series, so that no reader has to.
func (s Shard) fit() {
	s.CPU.Growth()
	s.Memory.Growth()

	for _, series := range s.Volumes {
		series.Growth()
	}
}

// analyze prepares the derived values of each series.
func (s Shard) analyze() Shard {
	s.CPU = s.CPU.analyze(1)
	s.Memory = s.Memory.analyze(mebibyte)

	s.Volumes = maps.Clone(s.Volumes)
	for name, series := range s.Volumes {
		s.Volumes[name] = series.analyze(mebibyte)
	}

	return s
}

// newest returns the series that ends last.
func (s Shard) newest() Series {
	all := slices.AppendSeq([]Series{s.Memory, s.CPU}, maps.Values(s.Volumes))
	return slices.MaxFunc(all, func(a, b Series) int {
		return int(a.lastDay() - b.lastDay())
	})
}

// expired reports whether a shard has had no new row for longer than it had rows.
func (s Shard) expired(today int32) bool {
	series := s.newest()
	return int(today-series.lastDay()) > max(minIdleDays, series.Days())
}
