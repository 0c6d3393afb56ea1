package chaos

import (
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/change"
)

func diskFill() Kind {
	return Kind{
		Name:        "disk-fill",
		Help:        "The file system of the instance's data, or of another of its directories, is full.",
		Family:      Disk,
		Needs:       "load",
		Ending:      LifetimeBound,
		MaxDuration: MaxDuration,
		Params: []Param{
			{Name: "free", Help: "space that is left to ordinary users, from 0 to 1024Ti; 1 MiB and what is reserved for root stay free in any case", Default: "0", Example: "10Mi"},
			volumeParam(),
		},
		plan: planDiskFill,
	}
}

func planDiskFill(p *params) build {
	free, directory := p.size("free"), p.directory("directory")
	return func(t Target, deadline time.Duration) ([]change.Change, error) {
		v, err := ownVolume(t, directory, "full", ", or choose disk-full, which nobody else meets")
		if err != nil {
			return nil, err
		}
		if t.PodProcess == 0 {
			return nil, fmt.Errorf("no process is known that lives as long as the pod of instance %q, after whose end its volume must not be held: wait until it is looked at again", t.Instance.ID)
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
