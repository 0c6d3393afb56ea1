package chaos

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
)

func diskDelay() Kind {
	return Kind{
		Name:        "disk-delay",
		Help:        "Adds latency to every request to the instance's data volume, or to the volume of another of its directories. One commit can need several sequential requests.",
		Family:      Disk,
		Symptom:     MeasuredSymptom,
		Needs:       "disk-delay",
		Ending:      Guarded,
		MaxDuration: MaxDuration,
		Params: []Param{
			{
				Name:     "delay",
				Help:     "latency added to each request, from 1ms to 10s in whole milliseconds; accurate to one kernel tick (1ms to 10ms)",
				Required: true,
				Example:  "20ms",
			},
			{Name: "operations", Help: "operations to delay: read, write or all", Default: "all", Example: "write"},
			volumeParam(),
		},
		plan: planDiskDelay,
	}
}

func planDiskDelay(p *params) build {
	delay := p.duration("delay", time.Millisecond, 10*time.Second)
	if delay%time.Millisecond != 0 {
		p.malformed("delay", "a whole number of milliseconds")
	}

	operations := p.choice("operations", "read", "write", "all")
	directory := p.directory("directory")
	return func(t Target, _ time.Duration) ([]change.Change, error) {
		v, err := dedicatedVolume(t, directory, "slow", slowDiskAlternatives(t))
		if err != nil {
			return nil, err
		}

		swap := change.TableSwap{Major: v.Major, Minor: v.Minor}
		if operations != "write" {
			swap.Read = delay
		}
		if operations != "read" {
			swap.Write = delay
		}
		return []change.Change{{Class: change.Table, Table: &swap}}, nil
	}
}
