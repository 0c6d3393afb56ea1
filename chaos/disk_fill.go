package chaos

import (
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
)

func diskFill() Kind {
	return Kind{
		Name:        "disk-fill",
		Help:        "Fills the file system that contains the instance's data, or another of its directories.",
		Family:      Disk,
		Symptom:     MeasuredSymptom,
		Needs:       "load",
		Ending:      LifetimeBound,
		MaxDuration: MaxDuration,
		Params: []Param{
			{
				Name:    "free",
				Help:    "space to leave free for non-root users, from 0 to 1024Ti; 1Mi and the blocks reserved for root always stay free",
				Default: "0",
				Example: "10Mi",
			},
			volumeParam(),
			riskParam(),
		},
		plan: planDiskFill,
	}
}

func planDiskFill(p *params) build {
	free := p.size("free")
	directory := p.directory("directory")
	return func(t Target, deadline time.Duration) ([]change.Change, error) {
		v, err := dedicatedVolume(t, directory, "full", ", or use disk-full, which affects only the target")
		if err != nil {
			return nil, err
		}
		if t.PodProcess == 0 {
			return nil, fmt.Errorf("no process is known that lives as long as the pod of instance %q, and the fault needs one to release the volume when the pod ends: retry after the next discovery scan", t.Instance.ID)
		}

		return []change.Change{{Class: change.Load, Load: &change.LoadRule{
			Resource: change.Space,
			PID:      t.Instance.MainPID, Life: t.PodProcess,
			FreeBytes: free,
			Major:     v.Major,
			Minor:     v.Minor,
			Directory: v.folder,
			Deadline:  deadline,
		}}}, nil
	}
}
