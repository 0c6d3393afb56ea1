package capacity

import (
	"slices"

	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/trends"
)

const maxHistories = 6

// charted is a resource with the trend of its shard.
type charted struct {
	query.Exhaustion
	trend trends.Series
}

// histories returns the daily peaks of the instances and volumes that fill first.
func histories(hosts []*host) []query.UsageHistory {
	var all []charted

	add := func(kind, name string, resource query.Resource, usage query.Usage, trend trends.Series) {
		if trend.Days() < 2 || usage.Capacity == 0 {
			return
		}

		c := charted{trend: trend}
		c.Kind = kind
		c.Name = name
		c.Resource = resource
		c.Usage = usage

		all = append(all, c)
	}

	for _, h := range hosts {
		for _, in := range h.instances {
			add("instance", in.row.Name(), query.ResourceCPU, in.row.CPU, in.trend.CPU)
			add("instance", in.row.Name(), query.ResourceMemory, in.row.Memory, in.trend.Memory)
		}

		for _, v := range h.volumes {
			add("volume", v.row.Name(), query.ResourceStorage, v.row.Storage, v.trend)
		}
	}

	slices.SortStableFunc(all, func(a, b charted) int { return a.Usage.CompareUrgency(b.Usage) })

	var first []query.UsageHistory

	// The members of a shard have the same trend, so the first one stands for all.
	var shown []*int32

	for _, c := range all {
		identity := &c.trend.Values[0]
		if len(first) < maxHistories && !slices.Contains(shown, identity) {
			shown = append(shown, identity)
			first = append(first, c.history())
		}
	}

	return first
}

func (c charted) history() query.UsageHistory {
	points := c.trend.Points()
	start := points[0].Time.Truncate(day)

	history := query.UsageHistory{
		Exhaustion: c.Exhaustion,
		Start:      start,
		Values:     make([]int64, 1+points[len(points)-1].Time.Sub(start)/day),
	}

	for _, point := range points {
		history.Values[point.Time.Sub(start)/day] = int64(point.Value)
	}

	return history
}
