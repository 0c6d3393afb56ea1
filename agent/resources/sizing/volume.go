package sizing

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	// These match the alert DBDiskSpace.
	trendPeriod, fullWithin, fillingFor = 6 * time.Hour, 24 * time.Hour, 30 * time.Minute
	// minFreePercent is twice the threshold of the alert DBDiskNearlyFull.
	minFreePercent        = 10
	minTrend, maxForecast = 5 * time.Minute, 365 * 24 * time.Hour

	unknownRate = "; the growth rate is not known yet"
)

// Forecast predicts when a file system will be full. The zero value has no measurements.
type Forecast struct {
	// used has one point per minute. Unlike free space, it does not jump when the volume is expanded.
	used []point
	// fillingSince is when the alert's condition became true, or zero.
	fillingSince time.Time
}

type point struct {
	at    time.Time
	bytes float64
}

// Add records a measurement. It returns the size that the file system needs, and when it will be full, if that is known.
func (f *Forecast) Add(now time.Time, d state.Directory) (_ state.Demand, fullAt time.Time) {
	f.used = slices.DeleteFunc(f.used, func(p point) bool { return now.Sub(p.at) > trendPeriod })
	if n := len(f.used); n == 0 || now.Sub(f.used[n-1].at) >= time.Minute {
		f.used = append(f.used, point{now, float64(d.UsedBytes)})
	}
	free := 100 * d.AvailableBytes / d.SizeBytes
	evidence := fmt.Sprintf("%d%% is free", free)
	if len(f.used) < 2 || now.Sub(f.used[0].at) < minTrend {
		evidence += unknownRate
	} else if used, perSecond := f.regression(now); perSecond > 0 {
		if left := max(0, float64(d.UsedBytes+d.AvailableBytes)-used) / perSecond; left < maxForecast.Seconds() {
			fullAt = now.Add(time.Duration(left) * time.Second)
			evidence += fmt.Sprintf(", and usage grows by %s an hour", formatBytes(3600*perSecond))
		}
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
func (f *Forecast) Start() time.Time { return f.used[0].at }

// regression fits a line by least squares, as Prometheus's predict_linear does.
func (f *Forecast) regression(now time.Time) (usedNow, perSecond float64) {
	var sumX, sumY, sumXX, sumXY float64
	n, base := float64(len(f.used)), f.used[0].bytes
	for _, p := range f.used {
		x, y := p.at.Sub(now).Seconds(), p.bytes-base
		sumX, sumY, sumXX, sumXY = sumX+x, sumY+y, sumXX+x*x, sumXY+x*y
	}
	perSecond = (n*sumXY - sumX*sumY) / (n*sumXX - sumX*sumX)
	return base + (sumY-perSecond*sumX)/n, perSecond
}
