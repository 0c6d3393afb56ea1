package autoscale

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/forecast"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/resources/sizing"
)

// dataDirectory is the name of the directory whose demand is part of state.Autoscale.
const dataDirectory = "data"

// Volumes forecasts the free space of all directories, whether or not their instances autoscale. The zero value
// is ready for concurrent use.
type Volumes struct {
	mu sync.Mutex
	// known is by instance and directory. It outlasts a survey that is late or incomplete, and a restart of the server.
	known map[string]map[string]*volume
}

type volume struct {
	forecast sizing.Forecast
	// surveyed is the time of the last survey that was used or skipped.
	surveyed time.Time
	result   *agentpb.Volume
	demand   state.Demand
	fullAt   time.Time
}

// Add records the surveys of a snapshot, and completes what Monitor has reported. It skips surveys during a fault,
// which may be filling the disk.
func (v *Volumes) Add(next *state.Snapshot) {
	v.mu.Lock()
	defer v.mu.Unlock()

	v.forget(next.Time)

	for i := range next.Instances {
		in := &next.Instances[i]
		survey := surveyOf(in)
		if in.Declared == nil && len(survey.Directories) == 0 {
			continue
		}

		if v.known[in.ID] == nil {
			v.known[in.ID] = map[string]*volume{}
		}

		for _, d := range survey.Directories {
			t := cmp.Or(v.known[in.ID][d.Name], &volume{})
			v.known[in.ID][d.Name] = t
			switch {
			case next.Time.Sub(survey.Time) > maxAge, d.SizeBytes <= 0:
				t.result = nil
			case in.Interval.Disturbance&state.DisturbedByFault != 0:
				t.surveyed = next.Time
			case survey.Time.After(t.surveyed):
				t.add(survey.Time, d)
			}
			t.reportFullAt(in, d.Name)
		}
		if in.Autoscale != nil {
			v.known[in.ID][dataDirectory].report(in.Autoscale, next.Time)
		}
	}
}

// forget drops the volumes that have had no survey for hours.
func (v *Volumes) forget(now time.Time) {
	if v.known == nil {
		v.known = map[string]map[string]*volume{}
	}

	for id, directories := range v.known {
		maps.DeleteFunc(directories, func(_ string, t *volume) bool {
			return t.forecast.Expired(now) && now.Sub(t.surveyed) > maxAge
		})

		if len(directories) == 0 {
			delete(v.known, id)
		}
	}
}

// VolumePoints has the recent usage of an instance's directories, by name.
type VolumePoints map[string][]forecast.Point

// Points returns the measurements of all instances, by ID.
func (v *Volumes) Points() map[string]VolumePoints {
	v.mu.Lock()
	defer v.mu.Unlock()

	all := map[string]VolumePoints{}
	for id, directories := range v.known {
		all[id] = VolumePoints{}
		for name, t := range directories {
			all[id][name] = slices.Clone(t.forecast.Used)
		}
	}

	return all
}

// Restore continues the forecasts from a result of Points.
func (v *Volumes) Restore(all map[string]VolumePoints) {
	v.mu.Lock()
	defer v.mu.Unlock()

	v.known = map[string]map[string]*volume{}
	for id, directories := range all {
		v.known[id] = map[string]*volume{}
		for name, points := range directories {
			v.known[id][name] = &volume{forecast: sizing.Forecast{Used: points}}
		}
	}
}

// report sets the wanted size of the data volume. t may be nil.
func (t *volume) report(a *state.Autoscale, now time.Time) {
	switch {
	case a.CPU.Reason == state.DemandExperiment:
		a.Volume = a.CPU
	case t == nil || t.result == nil || now.Sub(t.surveyed) > maxAge:
		a.Volume = state.Demand{Reason: state.DemandNotMeasured, Evidence: "the agent has no current measurements of the data directory"}
	default:
		a.Volume = t.demand
		a.VolumeBytes = t.result.SizeBytes
		a.VolumeFullAt = t.fullAt
	}
}

func (t *volume) reportFullAt(in *state.InstanceStatus, directory string) {
	if t.result == nil || t.fullAt.IsZero() {
		return
	}

	if in.FullAt == nil {
		in.FullAt = map[string]time.Time{}
	}
	in.FullAt[directory] = t.fullAt
}

func (t *volume) add(at time.Time, d state.Directory) {
	t.demand, t.fullAt = t.forecast.Add(at, d)
	t.surveyed = at
	t.result = &agentpb.Volume{
		Directory: d.Name, SizeBytes: d.SizeBytes, AvailableBytes: d.AvailableBytes,
		Observed:  durationpb.New(at.Sub(t.forecast.Start())),
		UsedBytes: d.UsedBytes,
		Path:      strings.ToValidUTF8(cmp.Or(d.Target, d.Path), "?"),
		Device:    d.Device,
		Demand:    demandMessage(t.demand),
	}
	if !t.fullAt.IsZero() {
		t.result.FullIn = durationpb.New(t.fullAt.Sub(at))
	}
}

func demandMessage(d state.Demand) *agentpb.Demand {
	return &agentpb.Demand{Wanted: d.Wanted, Reason: string(d.Reason), Evidence: d.Evidence}
}

// Of returns the forecasts of a declared instance. Callers must not modify them.
func (v *Volumes) Of(in *state.InstanceStatus) (all []*agentpb.Volume) {
	if in.Declared == nil {
		return nil
	}

	v.mu.Lock()
	defer v.mu.Unlock()
	for _, d := range surveyOf(in).Directories {
		if t := v.known[in.ID][d.Name]; t != nil && t.result != nil {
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
