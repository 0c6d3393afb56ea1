package autoscale

import (
	"cmp"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/agentpb"
	"github.com/mooring-dev/mooring/agent/internal/sizing"
	"github.com/mooring-dev/mooring/agent/state"
)

// Volumes forecasts the free space of all directories of declared instances, whether or not they autoscale. The zero
// value is ready for concurrent use.
type Volumes struct {
	mu    sync.Mutex
	known map[volumeKey]*volume
}

type volumeKey struct{ instance, directory string }

type volume struct {
	forecast sizing.Forecast
	// surveyed is the time of the last survey that was used or skipped.
	surveyed time.Time
	result   *agentpb.Volume
}

// Add records the surveys of a snapshot. It skips those during a fault, which may be filling the disk.
func (v *Volumes) Add(next *state.Snapshot) {
	v.mu.Lock()
	defer v.mu.Unlock()
	before := v.known
	v.known = map[volumeKey]*volume{}
	for i := range next.Instances {
		in := &next.Instances[i]
		survey := surveyOf(in)
		if in.Declared == nil || next.Time.Sub(survey.Time) > maxAge {
			continue
		}
		for _, d := range survey.Directories {
			key := volumeKey{in.ID, d.Name}
			t := cmp.Or(before[key], &volume{})
			v.known[key] = t
			if faulted(next, in) {
				t.surveyed = next.Time
			} else if survey.Time.After(t.surveyed) && d.SizeBytes > 0 {
				t.add(survey.Time, d)
			}
		}
	}
}

func (t *volume) add(at time.Time, d state.Directory) {
	_, fullAt := t.forecast.Add(at, d)
	t.surveyed, t.result = at, &agentpb.Volume{
		Directory: d.Name, SizeBytes: d.SizeBytes, AvailableBytes: d.AvailableBytes,
		Observed: durationpb.New(at.Sub(t.forecast.Start())),
	}
	if !fullAt.IsZero() {
		t.result.FullIn = durationpb.New(fullAt.Sub(at))
	}
}

// Of returns the forecasts of an instance. Callers must not modify them.
func (v *Volumes) Of(in *state.InstanceStatus) (all []*agentpb.Volume) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, d := range surveyOf(in).Directories {
		if t := v.known[volumeKey{in.ID, d.Name}]; t != nil && t.result != nil {
			all = append(all, t.result)
		}
	}
	return all
}

func surveyOf(in *state.InstanceStatus) state.Survey {
	if in.Usage == nil || in.Usage.Survey == nil {
		return state.Survey{}
	}
	return *in.Usage.Survey
}
