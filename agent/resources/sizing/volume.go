package sizing

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/forecast"
	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	// The alert DBDiskSpace reads this forecast, and has the same thresholds.
	trendPeriod = 6 * time.Hour
	fullWithin  = 24 * time.Hour
	fillingFor  = 30 * time.Minute
	// minFreePercent is twice the threshold of the alert DBDiskNearlyFull.
	minFreePercent = 10
	// minRatePeriod keeps a short bulk load from expanding a volume.
	minRatePeriod = 2 * time.Hour

	unknownRate = "; the growth rate is not known yet"
)

// Forecast predicts when a file system will be full. The zero value has no measurements.
type Forecast struct {
	// Used has one point per minute. Unlike free space, it does not jump when the volume is expanded.
	Used []forecast.Point
	// fillingSince is when the alert's condition became true, or zero.
	fillingSince time.Time
}

// Add records a measurement. It returns the size that the file system needs, and when it will be full, if that is known.
func (f *Forecast) Add(now time.Time, d state.Directory) (_ state.Demand, fullAt time.Time) {
	f.Used = slices.DeleteFunc(f.Used, func(p forecast.Point) bool {
		return now.Sub(p.Time) > trendPeriod || p.Time.After(now)
	})

	if len(f.Used) == 0 || now.Sub(f.Used[len(f.Used)-1].Time) >= time.Minute {
		f.Used = append(f.Used, forecast.Point{
			Time:  now,
			Value: float64(d.UsedBytes),
		})
	}

	growth := forecast.Fit(f.Used, minRatePeriod)
	fullAt = growth.Reaches(now, float64(d.UsedBytes), float64(d.UsedBytes+d.AvailableBytes)).Expected

	free := 100 * d.AvailableBytes / d.SizeBytes
	evidence := fmt.Sprintf("%d%% is free", free)

	switch {
	case !growth.Known:
		evidence += unknownRate
	case !fullAt.IsZero():
		evidence += fmt.Sprintf(", and usage grows by %s an hour", formatBytes(3600*growth.Rate))
	}

	filling := !fullAt.IsZero() && fullAt.Sub(now) < fullWithin && free < 50
	if !filling {
		f.fillingSince = time.Time{}
	} else if f.fillingSince.IsZero() {
		f.fillingSince = now
	}
	if 100*d.FreeInodes < minFreePercent*d.Inodes { // ext4 and XFS get more inodes when they grow
		free = 100 * d.FreeInodes / d.Inodes
		evidence = fmt.Sprintf("%d%% of the inodes are free", free)
	}
	if free < minFreePercent || filling && now.Sub(f.fillingSince) >= fillingFor {
		return expanded(d, evidence), fullAt
	}
	return keep(state.DemandSteady, evidence), fullAt
}

func expanded(d state.Directory, evidence string) state.Demand {
	return want(roundUp(d.SizeBytes*3/2, 1<<30), state.DemandFillingUp, "%s", evidence)
}

// IdleVolume returns the size that the file system of a stopped server needs.
func IdleVolume(d state.Directory) state.Demand {
	// A server removes a log segment that it could not finish, so a small volume does not look full.
	const logSegments = 32 << 20
	demand, _ := new(Forecast).Add(time.Time{}, d)
	demand.Evidence = "no server runs, and " + strings.TrimSuffix(demand.Evidence, unknownRate)
	if d.AvailableBytes < logSegments {
		return expanded(d, demand.Evidence)
	}
	return demand
}

// Start returns the time of the oldest measurement. Add must have been called.
func (f *Forecast) Start() time.Time { return f.Used[0].Time }

// Expired reports whether all measurements are too old for a forecast.
func (f *Forecast) Expired(now time.Time) bool {
	return len(f.Used) == 0 || now.Sub(f.Used[len(f.Used)-1].Time) > trendPeriod
}
