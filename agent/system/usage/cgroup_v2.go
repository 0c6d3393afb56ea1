package usage

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/safefile"
)

// memoryKinds returns the memory.stat keys to collect.
func memoryKinds() []string {
	return []string{
		"anon", "file", "shmem", "file_mapped", "file_dirty", "file_writeback",
		"slab_reclaimable", "slab_unreclaimable", "kernel", "sock",
	}
}

// memoryEvents returns the memory.events keys to collect.
func memoryEvents() []string { return []string{"low", "high", "max", "oom", "oom_kill"} }

// group2 reads a v2 cgroup.
func (r *Reader) group2(dir string) (*state.GroupUsage, error) {
	g := &state.GroupUsage{MemoryKinds: map[string]int64{}, MemoryEvents: map[string]int64{}}
	var errs []error
	note := func(err error) {
		if err != nil && !absent(err) { // the files of a disabled controller are absent
			errs = append(errs, err)
		}
	}
	note(readCPUStat(dir, func(key []byte, n int64) { cpuKey(&g.CPU, key, n) }))
	note(memory2(dir, g))
	var err error
	g.Pressure, err = readPressure(dir+"/", ".pressure")
	note(err)
	data, err := safefile.ReadKernelFile(filepath.Join(dir, "io.stat"))
	note(err)
	g.Disks, err = parseIOStat(data, r.device)
	note(err)
	g.TaskLimit, err = readNumber(filepath.Join(dir, "pids.max"))
	note(err)
	return g, errors.Join(errs...)
}

// cpuKey stores one value from the cpu.stat file of cgroup v2.
func cpuKey(c *state.CPUUsage, key []byte, n int64) {
	switch string(key) {
	case "usage_usec":
		c.Usage = microseconds(n)
	case "user_usec":
		c.User = microseconds(n)
	case "system_usec":
		c.System = microseconds(n)
	case "nr_periods":
		c.Periods = n
	case "nr_throttled":
		c.ThrottledPeriods = n
	case "throttled_usec":
		c.Throttled = microseconds(n)
	}
}

func memory2(dir string, g *state.GroupUsage) error {
	var err error

	g.MemoryBytes, err = readNumber(filepath.Join(dir, "memory.current"))
	if err != nil {
		return err
	}

	var inactive int64
	kinds := memoryKinds()
	err = readFlat(filepath.Join(dir, "memory.stat"), func(key []byte, n int64) {
		switch k := string(key); {
		case k == "inactive_file":
			inactive = n
		case k == "pgmajfault":
			g.MajorFaults = n
		case slices.Contains(kinds, k):
			g.MemoryKinds[k] = n
		}
	})
	if err != nil {
		return err
	}
	// The kubelet and cAdvisor use the same definition of the working set.
	g.WorkingSetBytes = max(0, g.MemoryBytes-inactive)
	events := memoryEvents()
	err = readFlat(filepath.Join(dir, "memory.events"), func(key []byte, n int64) {
		if slices.Contains(events, string(key)) {
			g.MemoryEvents[string(key)] = n
		}
	})
	if err != nil {
		return err
	}
	g.SwapBytes, err = readNumber(filepath.Join(dir, "memory.swap.current"))
	return err
}

// unknownDevice is the kernel's name for a hidden device, such as an NVMe multipath path. Its I/O is
// also counted in the line of the disk (bdi_dev_name in mm/backing-dev.c).
const unknownDevice = "(unknown)"

// parseIOStat parses lines such as "8:0 rbytes=1 wbytes=2 rios=3 wios=4 dbytes=0 dios=0", and ignores
// other keys. A device without I/O can appear without values. Some kernels then print the next device on
// the same line (block/blk-cgroup.c).
func parseIOStat(data []byte, device func(number string) string) ([]state.DiskUsage, error) {
	var disks []state.DiskUsage
	err := lines(data, func(f [][]byte) error {
		for len(f) > 1 && (bytes.Contains(f[1], []byte(":")) || string(f[1]) == unknownDevice) {
			f = f[1:]
		}

		d := state.DiskUsage{Device: string(f[0])}
		if len(f) == 1 || d.Device == unknownDevice {
			return nil
		}
		if !bytes.Contains(f[0], []byte(":")) {
			return errors.New("no device number")
		}

		for _, item := range f[1:] {
			key, value, _ := bytes.Cut(item, []byte("="))
			var into *int64
			switch string(key) {
			case "rbytes":
				into = &d.ReadBytes
			case "wbytes":
				into = &d.WriteBytes
			case "rios":
				into = &d.Reads
			case "wios":
				into = &d.Writes
			default:
				continue
			}

			n, err := number(value)
			if err != nil {
				return err
			}
			*into = n
		}

		d.Device = device(d.Device)
		disks = append(disks, d)
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read io.stat: %w", err)
	}
	return disks, nil
}
