package expect

import (
	"encoding/json"
	"fmt"
	"time"
)

const (
	// minClassShare is the part of the added time that the class of its cause must get.
	minClassShare = 0.8
	// minAddedSeconds is the least that a cause must add, so that the shares are more than noise.
	minAddedSeconds = 2
)

// Times has an instance's counters by digest.
type Times map[string]digestTime

type digestTime struct {
	calls, seconds float64
	byClass        map[string]float64
}

// seconds is a duration, which mooringctl prints as "1.5s".
type seconds float64

func (s *seconds) UnmarshalText(text []byte) error {
	d, err := time.ParseDuration(string(text))
	*s = seconds(d.Seconds())
	return err
}

// ReadTimes finds an instance by its ID or its pod in the output of mooringctl instances -o json.
func ReadTimes(output []byte, name string) (Times, error) {
	var reply struct {
		Instances []struct {
			ID, Pod string
			Digests []struct {
				ID       string
				Duration struct {
					Count float64 `json:",string"`
					Sum   seconds
				}
				TimeSplit struct{ CPU, RunQueue, Queued, Disk, Client, Asleep, Unattributed seconds }
			}
		}
	}
	if err := json.Unmarshal(output, &reply); err != nil {
		return nil, fmt.Errorf("read the instances: %w", err)
	}

	for _, in := range reply.Instances {
		if in.ID != name && in.Pod != name {
			continue
		}

		times := Times{}
		for _, d := range in.Digests {
			s := d.TimeSplit
			times[d.ID] = digestTime{d.Duration.Count, float64(d.Duration.Sum), map[string]float64{
				"cpu": float64(s.CPU), "run_queue": float64(s.RunQueue), "queued": float64(s.Queued), "disk": float64(s.Disk),
				"client": float64(s.Client), "asleep": float64(s.Asleep), "unattributed": float64(s.Unattributed),
			}}
		}
		return times, nil
	}
	return nil, fmt.Errorf("the agent has no instance %q", name)
}

// AddedTime is the time that a cause has added to an instance's statements, in seconds.
type AddedTime struct {
	Total   float64
	ByClass map[string]float64
}

// Added returns how much longer the statements between healthy and end took than as many calls of the same digests took
// between start and healthy.
func Added(start, healthy, end Times) AddedTime {
	a := AddedTime{ByClass: map[string]float64{}}
	for id, last := range end {
		first := start[id]
		middle := healthy[id]
		scale := (last.calls - middle.calls) / max(1, middle.calls-first.calls)
		added := func(first, middle, last float64) float64 { return last - middle - scale*(middle-first) }
		a.Total += added(first.seconds, middle.seconds, last.seconds)
		for class, spent := range last.byClass {
			a.ByClass[class] += added(first.byClass[class], middle.byClass[class], spent)
		}
	}

	// A class that shrank, because the machine was busier during the baseline, must not raise the share of the others.
	grown := 0.0
	for class, spent := range a.ByClass {
		a.ByClass[class] = max(0, spent)
		grown += a.ByClass[class]
	}

	a.Total = max(a.Total, grown)
	return a
}

// Check returns an error unless some wait classes together have most of the added time.
func (a AddedTime) Check(classes ...string) error {
	if a.Total <= minAddedSeconds {
		return fmt.Errorf("only %.1f seconds were added", a.Total)
	}
	share := 0.0
	for _, class := range classes {
		share += a.ByClass[class] / a.Total
	}
	if share < minClassShare {
		return fmt.Errorf("%v has only %.0f%% of %.1f added seconds: %v", classes, 100*share, a.Total, a.ByClass)
	}
	return nil
}
