package chaos

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
)

func diskThrottle() Kind {
	return Kind{
		Name:        "disk-throttle",
		Help:        "Limits the instance's I/O rate on its data volume, or on the volume of another of its directories. Requires a file system that is not shared.",
		Family:      Disk,
		Symptom:     MeasuredSymptom,
		Needs:       "disk-throttle",
		Ending:      Guarded,
		MaxDuration: MaxDuration,
		Params: []Param{
			{Name: "riops", Help: "read operations per second, from 2 to 1000000, or none for no limit", Default: "100", Example: "50"},
			{Name: "wiops", Help: "write operations per second, from 2 to 1000000, or none for no limit", Default: "100", Example: "50"},
			{
				Name:    "rbps",
				Help:    "bytes read per second, from 65536 to 1000000000000, or none for no limit",
				Default: "none",
				Example: "1048576",
			},
			{
				Name:    "wbps",
				Help:    "bytes written per second, from 65536 to 1000000000000, or none for no limit",
				Default: "none",
				Example: "1048576",
			},
			volumeParam(),
		},
		plan: planDiskThrottle,
	}
}

// diskRate is one requested I/O limit.
type diskRate struct {
	key   string
	value int64
}

func planDiskThrottle(p *params) build {
	// io.max rejects the value 1 (tg_set_limit in block/blk-throttle.c).
	const (
		minIOPS  = 2
		maxIOPS  = 1_000_000
		minBytes = 64 << 10
		maxBytes = 1_000_000_000_000
	)
	var rates []diskRate
	for _, r := range []diskRate{
		{"riops", p.rate("riops", minIOPS, maxIOPS)}, {"wiops", p.rate("wiops", minIOPS, maxIOPS)},
		{"rbps", p.rate("rbps", minBytes, maxBytes)}, {"wbps", p.rate("wbps", minBytes, maxBytes)},
	} {
		if r.value > 0 {
			rates = append(rates, r)
		}
	}

	if len(rates) == 0 && len(p.errs) == 0 {
		p.errs = append(p.errs, fmt.Errorf("%s has no limit to apply: set at least one of riops, wiops, rbps and wbps to a number", p.kind))
	}

	directory := p.directory("directory")
	return func(t Target, _ time.Duration) ([]change.Change, error) { return throttleDisk(t, directory, rates) }
}

func throttleDisk(t Target, directory string, rates []diskRate) ([]change.Change, error) {
	c := t.Controls.Disk
	if c.Err != nil {
		return nil, fmt.Errorf("cannot throttle the disk of instance %q: %w%s", t.Instance.ID, c.Err, slowDiskAlternatives(t))
	}
	// The file system's journal can wait for throttled requests, which blocks all other writers. On
	// ext4, a limit of two reads per second can delay a neighbor's fsync by ten seconds.
	if _, err := dedicatedVolume(t, directory, "slow", slowDiskAlternatives(t)); err != nil {
		return nil, err
	}

	if t.Instance.Cgroup.Version == 2 {
		// One line sets all requested limits and leaves the others unchanged.
		f := c.Files[rates[0].key]
		f.New = c.Device.String()
		for _, r := range rates {
			f.New += " " + r.key + "=" + strconv.FormatInt(r.value, 10)
		}
		return []change.Change{{Class: change.File, File: &f}}, nil
	}

	var changes []change.Change
	for _, r := range rates {
		// cgroup v1 charges background writeback to the root.
		if strings.HasPrefix(r.key, "w") && !c.Direct {
			return nil, fmt.Errorf("instance %q uses buffered writes on this volume, which cgroup v1 cannot throttle: "+
				"set wiops=none and wbps=none to limit only reads, or use disk-delay to slow down writes", t.Instance.ID)
		}
		f := c.Files[r.key]
		f.New = c.Device.String() + " " + strconv.FormatInt(r.value, 10)
		changes = append(changes, change.Change{Class: change.File, File: &f})
	}
	return changes, nil
}
