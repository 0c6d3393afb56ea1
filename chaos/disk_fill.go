package chaos

import (
	"time"

	"github.com/mooring-dev/mooring/agent/change"
)

func diskFill() Kind {
	return Kind{
		Name:        "disk-fill",
		Help:        "The file system of the instance's data directory is full.",
		Family:      Disk,
		Needs:       "load",
		Ending:      LifetimeBound,
		MaxDuration: MaxDuration,
		Params: []Param{
			{Name: "free", Help: "space that is left to ordinary users, from 0 to 1024Ti; 1 MiB and what is reserved for root stay free in any case", Default: "0", Example: "10Mi"},
		},
		plan: planDiskFill,
	}
}

func planDiskFill(p *params) build {
	free := p.size("free")
	return func(t Target, deadline time.Duration) ([]change.Change, error) {
		if err := fitsDisk(t); err != nil {
			return nil, err
		}
		return []change.Change{{Class: change.Load, Load: &change.LoadRule{
			Resource: change.Space,
			PID:      t.Instance.MainPID, Life: t.PodProcess,
			FreeBytes: free,
			Major:     t.Instance.DataDevice.Major,
			Minor:     t.Instance.DataDevice.Minor,
			Directory: dataElsewhere(t.Instance),
			Deadline:  deadline,
		}}}, nil
	}
}
