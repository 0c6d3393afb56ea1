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

// histories has the instances and volumes that fill first, in that order.
type histories []charted

func (all *histories) addHost(h *host) {
	for _, in := range h.instances {
		all.add("instance", in.row.Name(), query.ResourceCPU, in.row.CPU, in.trend.CPU)
		all.add("instance", in.row.Name(), query.ResourceMemory, in.row.Memory, in.trend.Memory)
	}

	for _, v := range h.volumes {
		all.add("volume", v.row.Name(), query.ResourceStorage, v.row.Storage, v.trend)
	}

	slices.SortStableFunc(*all, func(a, b charted) int { return a.Usage.CompareUrgency(b.Usage) })

	first := (*all)[:0]
	for _, c := range *all {
		if len(first) < maxHistories && !slices.ContainsFunc(first, c.sameTrend) {
			first = append(first, c)
		}
	}

	*all = first
}

func (all *histories) add(kind, name string, resource query.Resource, usage query.Usage, trend trends.Series) {
	if trend.Days() < 2 || usage.Capacity == 0 {
		return
	}

	c := charted{trend: trend}
	c.Kind = kind
	c.Name = name
	c.Resource = resource
	c.Usage = usage

	*all = append(*all, c)
}

// rows returns the daily peaks.
func (all histories) rows() []query.UsageHistory {
	var rows []query.UsageHistory
	for _, c := range all {
		rows = append(rows, c.history())
	}

	return rows
}

// sameTrend is true for the members of a shard, of which the first one stands for all.
func (c charted) sameTrend(other charted) bool {
	return &c.trend.Values[0] == &other.trend.Values[0]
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
