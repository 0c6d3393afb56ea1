package trends

import (
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/forecast"
)

const (
	// minObserved keeps a short burst of writes from being extrapolated over weeks.
	minObserved = time.Hour
	// surgeDays is how many days of usual growth make a rise since yesterday a surge.
	surgeDays = 3
)

// Directory is the first directory of an instance in a file system.
type Directory struct {
	Instance *agentpb.Instance
	Volume   *agentpb.Volume
}

// FileSystem is one file system of a node, with the instances that use it.
type FileSystem struct {
	Directories []Directory
}

// SameFileSystem reports whether two directories of a node share their space. The device is 0 if it is unknown.
func SameFileSystem(a, b *agentpb.Volume) bool {
	return a == b || a.GetDevice() != 0 && a.GetDevice() == b.GetDevice() && a.GetSizeBytes() == b.GetSizeBytes()
}

// FileSystems lists each file system of a node's instances once.
func FileSystems(status *agentpb.StatusReply) []FileSystem {
	var all []FileSystem
	for _, in := range status.GetInstances() {
		for _, volume := range in.GetVolumes() {
			i := slices.IndexFunc(all, func(f FileSystem) bool { return SameFileSystem(f.Volume(), volume) })
			if i < 0 {
				i = len(all)
				all = append(all, FileSystem{})
			}

			all[i].add(in, volume)
		}
	}

	return all
}

// FileSystemOf returns the file system of one of an instance's volumes.
func FileSystemOf(status *agentpb.StatusReply, in *agentpb.Instance, volume *agentpb.Volume) FileSystem {
	for _, f := range FileSystems(status) {
		if SameFileSystem(f.Volume(), volume) {
			return f
		}
	}

	var own FileSystem
	own.add(in, volume)

	return own
}

func (f *FileSystem) add(in *agentpb.Instance, volume *agentpb.Volume) {
	if slices.ContainsFunc(f.Directories, func(d Directory) bool { return d.Instance == in }) {
		return
	}

	f.Directories = append(f.Directories, Directory{
		Instance: in,
		Volume:   volume,
	})
}

// Volume returns a current measurement.
func (f FileSystem) Volume() *agentpb.Volume {
	return f.Directories[0].Volume
}

// Used returns the current usage in bytes.
func (f FileSystem) Used() int64 {
	return f.Volume().GetUsedBytes()
}

// Capacity leaves out the blocks that are reserved for root, as df does.
func (f FileSystem) Capacity() int64 {
	return f.Used() + f.Volume().GetAvailableBytes()
}

// PeakSince returns the highest usage from the day of a time until now.
func (f FileSystem) PeakSince(t time.Time) int64 {
	peak := f.Used()
	for _, d := range f.Directories {
		peak = max(peak, d.peakSince(t))
	}

	return peak
}

func (d Directory) peakSince(t time.Time) int64 {
	var peak int64
	for _, row := range d.Instance.GetProfile().GetDays() {
		if row.GetDay() >= dayOf(t) {
			peak = max(peak, row.GetVolumeBytes()[d.Volume.GetDirectory()])
		}
	}

	return peak
}

// VolumeForecast says when a file system will be full.
type VolumeForecast struct {
	forecast.Dates
	Growth forecast.Growth
	// Observed is the period that it is based on.
	Observed time.Duration
	// Complete is true if each shard in the file system has a daily trend.
	Complete bool
}

// Forecast uses the daily trends of the shards in a file system. It uses the agent's forecast from the last hours
// instead while the trends are too short, and if that is earlier because the usage surges.
func (s *Store) Forecast(f FileSystem, now time.Time) VolumeForecast {
	var daily VolumeForecast
	var swing float64

	daily.Complete = true
	surges := false

	for _, d := range f.Directories {
		series := s.Of(d.Instance).Volumes[d.Volume.GetDirectory()]
		growth := series.Growth()

		daily.Growth = daily.Growth.Plus(growth)
		daily.Observed = max(daily.Observed, time.Duration(series.Days())*day)
		swing += growth.Swing

		usual := series.Latest() + growth.Swing + growth.High*surgeDays*day.Seconds()
		surges = surges || float64(d.peakSince(now)) > usual
		daily.Complete = daily.Complete && growth.Known
	}

	level := float64(f.PeakSince(now.Add(-day))) + swing
	daily.Dates = daily.Growth.Reaches(now, level, float64(f.Capacity()))

	recent := recentForecast(f.Volume(), now)
	recent.Complete = daily.Complete

	dated := recent.Growth.Known && !recent.Expected.IsZero()
	earlier := dated && (daily.Expected.IsZero() || recent.Expected.Before(daily.Expected))
	urgent := recent.Expected.Sub(now) < day

	if !daily.Growth.Known || earlier && (urgent || surges || !daily.Complete) {
		return recent
	}

	return daily
}

func recentForecast(volume *agentpb.Volume, now time.Time) VolumeForecast {
	recent := VolumeForecast{Observed: volume.GetObserved().AsDuration()}
	if volume.GetFullIn() != nil {
		left := max(time.Second, volume.GetFullIn().AsDuration())
		recent.Growth = forecast.Steady(float64(volume.GetAvailableBytes()) / left.Seconds())
		recent.Earliest = now.Add(left)
		recent.Expected = recent.Earliest
		recent.Latest = recent.Earliest
	}

	recent.Growth.Known = recent.Observed >= minObserved
	return recent
}
