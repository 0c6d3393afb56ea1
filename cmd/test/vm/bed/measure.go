package bed

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Durations are those of answers, sorted.
type Durations []time.Duration

func (t Durations) P99() time.Duration {
	if len(t) == 0 {
		return time.Hour
	}
	return t[len(t)*99/100]
}

func Median(d []time.Duration) time.Duration {
	slices.Sort(d)
	return d[len(d)/2]
}

func Restarts(before, after string) float64 {
	if before == after {
		return 0
	}
	return 1
}

func Float(s string) float64 {
	v, err := strconv.ParseFloat(strings.TrimSpace(s), 64)
	if err != nil {
		return -1
	}
	return v
}

func Millis(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

func Bit(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// Footprint is what a process has.
type Footprint struct {
	MemoryMiB float64 // resident, in MiB
	Files     int
}

var resident = regexp.MustCompile(`VmRSS:\s+(\d+) kB`)

func FootprintOf(pid int) (Footprint, error) {
	dir := fmt.Sprintf("/proc/%d", pid)
	b, err := os.ReadFile(filepath.Join(dir, "status"))
	if err != nil {
		return Footprint{}, fmt.Errorf("read the agent's memory: %w", err)
	}

	m := resident.FindSubmatch(b)
	if m == nil {
		return Footprint{}, errors.New("no VmRSS in the agent's status")
	}

	files, err := os.ReadDir(filepath.Join(dir, "fd"))
	if err != nil {
		return Footprint{}, fmt.Errorf("list the agent's files: %w", err)
	}
	return Footprint{Float(string(m[1])) / 1024, len(files)}, nil
}
