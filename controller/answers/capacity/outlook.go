package capacity

import (
	"math/bits"
	"time"

	"github.com/mooring-dev/mooring/agent/api/forecast"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const (
	// fullShare is the threshold of the alert DBDiskNearlyFull. The weekly profiles are no more exact than that.
	fullShare = 0.95
	// significantBits is the precision of measurements in a reply. Finer digits are noise, which does not compress.
	significantBits = 9

	day = 24 * time.Hour
)

// demand is the use of CPU or memory by one or more instances, in millicores or bytes.
type demand struct {
	peak int64
	// level is the peak from which growth counts. It exceeds peak if the shard's cycle is longer than a week, or if
	// the instance is new on its node.
	level  float64
	growth forecast.Growth
	// observed is the shortest trend. partial is true if one is too short for a forecast.
	observed time.Duration
	partial  bool
}

func (d demand) plus(other demand) demand {
	observed := min(d.observed, other.observed)
	if observed == 0 {
		observed = max(d.observed, other.observed)
	}

	return demand{
		peak:     d.peak + other.peak,
		level:    d.level + other.level,
		growth:   d.growth.Plus(other.growth),
		observed: observed,
		partial:  d.partial || other.partial,
	}
}

func (d demand) times(factor float64) demand {
	d.peak = int64(float64(d.peak) * factor)
	d.level *= factor
	d.growth = d.growth.Times(factor)

	return d
}

// withDemand adds the peak and the outlook to an allocation.
func withDemand(usage query.Usage, d demand, now time.Time) query.Usage {
	usage.Peak = rounded(d.peak)

	dates := d.growth.Reaches(now, d.level+float64(usage.Others), float64(usage.Capacity))
	usage.Outlook = outlookOf(usage, d.growth, dates, d.observed)

	// Without all trends, only a date is certain enough: the rest could make it earlier, but not later.
	lasts := usage.Outlook.State == query.OutlookNoTrend || usage.Outlook.State == query.OutlookOverAYear
	if d.partial && lasts {
		usage.Outlook.State = query.OutlookUnknown
	}

	return usage
}

func outlookOf(usage query.Usage, growth forecast.Growth, dates forecast.Dates, observed time.Duration) query.Outlook {
	outlook := query.Outlook{
		PerDay: rounded(int64(growth.Rate * day.Seconds())),
		Hours:  int(observed.Hours()),
	}

	switch {
	case usage.Capacity == 0:
		outlook.State = query.OutlookNoLimit
	case usage.Share() >= fullShare:
		outlook.State = query.OutlookFull
	case !growth.Known:
		outlook.State = query.OutlookUnknown
		outlook.PerDay = 0
	case !dates.Expected.IsZero():
		outlook.State = query.OutlookFills
		outlook.Earliest = dates.Earliest.UTC().Truncate(time.Hour)
		outlook.Expected = dates.Expected.UTC().Truncate(time.Hour)
		outlook.Latest = dates.Latest.UTC().Truncate(time.Hour)
	case growth.Grows():
		outlook.State = query.OutlookOverAYear
	default:
		outlook.State = query.OutlookNoTrend
	}

	return outlook
}

func rounded(n int64) int64 {
	dropped := max(0, bits.Len64(uint64(n))-significantBits)
	half := int64(1) << dropped >> 1

	return (n + half) >> dropped << dropped
}
