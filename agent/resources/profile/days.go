package profile

import (
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	// keptDays is today and a week, during which the controller can be down without a gap in its trends.
	keptDays = 8
	// minHourMinutes is how much of an hour must be measured before its mean can be a peak.
	minHourMinutes = 30
	secondsPerDay  = 24 * 3600
)

// Day has an instance's usage on one day in UTC. 0 means not measured. It is stored by its field names.
type Day struct {
	// Number counts from 1970-01-01.
	Number int32
	// CPUMillicores is the mean of the busiest hour.
	CPUMillicores int64
	// MemoryBytes is the peak of the unreclaimable memory.
	MemoryBytes int64
	// VolumeBytes has the peak of each file system, by the name of its first directory.
	VolumeBytes map[string]int64
	Work        Work
}

// hourlyMean is the CPU usage of the current hour.
type hourlyMean struct {
	hour    time.Time
	sum     float64
	minutes int
}

// add returns the mean so far, or 0 if it is too early for one.
func (m *hourlyMean) add(at time.Time, millicores float64) int64 {
	hour := at.Truncate(time.Hour)
	if !hour.Equal(m.hour) {
		*m = hourlyMean{hour: hour}
	}

	m.sum += millicores
	m.minutes++

	if m.minutes < minHourMinutes {
		return 0
	}

	return max(1, int64(m.sum/float64(m.minutes)))
}

// addToDay records the minute that ends with a snapshot.
func (e *entry) addToDay(s *state.Snapshot, in *state.InstanceStatus, values *[ResourceCount]float64, work Work) {
	day := e.dayOf(s.Time)
	day.Work = day.Work.plus(work)
	day.MemoryBytes = max(day.MemoryBytes, int64(values[Memory]))

	if values[CPU] >= 0 {
		mean := e.hourly.add(s.Time, values[CPU])
		day.CPUMillicores = max(day.CPUMillicores, mean)
	}

	// Readers may still have the previous map.
	volumes := e.ownVolumeBytes(s, in)
	for name, before := range day.VolumeBytes {
		volumes[name] = max(volumes[name], before)
	}

	day.VolumeBytes = volumes
}

// dayOf returns the row of a time. It drops those that are too old, or that a wrong clock has put in the future.
func (e *entry) dayOf(t time.Time) *Day {
	number := int32(t.Unix() / secondsPerDay)

	e.days = slices.DeleteFunc(e.days, func(d Day) bool {
		return d.Number > number || d.Number <= number-keptDays
	})

	if len(e.days) == 0 || e.days[len(e.days)-1].Number != number {
		e.days = append(e.days, Day{Number: number})
	}

	return &e.days[len(e.days)-1]
}

// ownVolumeBytes returns what an instance occupies in each of its file systems. In one that is shared, only its own
// files count, because only they follow it to another node.
func (e *entry) ownVolumeBytes(s *state.Snapshot, in *state.InstanceStatus) map[string]int64 {
	used := map[string]int64{}

	directories := directoriesOf(in)
	for i, d := range directories {
		if d.SizeBytes <= 0 || hasFileSystem(directories[:i], d) {
			continue
		}

		// The first scan takes a few minutes. One from before the end of a fault can include the files of that.
		if d.Contents == nil || !d.Contents.Time.After(e.faulted) {
			continue
		}

		used[d.Name] = max(1, d.UsedBytes)
		if 2*d.Contents.Bytes < d.UsedBytes || usedByAnother(s, in, d) {
			used[d.Name] = max(1, d.Contents.Bytes)
		}
	}

	return used
}

func usedByAnother(s *state.Snapshot, in *state.InstanceStatus, d state.Directory) bool {
	for i := range s.Instances {
		other := &s.Instances[i]
		if other.ID != in.ID && hasFileSystem(directoriesOf(other), d) {
			return true
		}
	}

	return false
}

func hasFileSystem(directories []state.Directory, d state.Directory) bool {
	return slices.ContainsFunc(directories, func(other state.Directory) bool {
		return other.Device == d.Device && other.SizeBytes == d.SizeBytes
	})
}

func directoriesOf(in *state.InstanceStatus) []state.Directory {
	if in.Usage == nil || in.Usage.Survey == nil {
		return nil
	}

	return in.Usage.Survey.Directories
}

// Days returns the rows of all instances, by ID.
func (b *Book) Days() map[string][]Day {
	b.mu.Lock()
	defer b.mu.Unlock()

	all := map[string][]Day{}
	for id, e := range b.entries {
		all[id] = slices.Clone(e.days)
	}

	return all
}

// RestoreDays takes a result of Days. It skips the instances that have no profile.
func (b *Book) RestoreDays(all map[string][]Day) {
	b.mu.Lock()
	defer b.mu.Unlock()

	for id, e := range b.entries {
		e.days = all[id]
	}
}

// Usage summarizes what an instance has used.
type Usage struct {
	// KnownHours is how many hours of the week the peaks cover.
	KnownHours          int
	PeakMillicores      int64
	PeakMemoryBytes     int64
	PeakWorkingSetBytes int64
	Load                LoadType
	// Days is sorted by date. Callers must not modify its maps.
	Days []Day
}

// Usage returns the zero value for an instance without a profile.
func (b *Book) Usage(id string) Usage {
	b.mu.Lock()
	defer b.mu.Unlock()

	e := b.entries[id]
	if e == nil {
		return Usage{}
	}

	var work Work
	for _, day := range e.days {
		work = work.plus(day.Work)
	}

	return Usage{
		KnownHours:          e.cpu.known,
		PeakMillicores:      int64(e.cpu.p95),
		PeakMemoryBytes:     int64(e.peak(Memory).max),
		PeakWorkingSetBytes: int64(e.peak(WorkingSet).max),
		Load:                work.loadType(),
		Days:                slices.Clone(e.days),
	}
}
