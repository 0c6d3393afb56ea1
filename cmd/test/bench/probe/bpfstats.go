package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// bpfUsage is what the kernel reports about the BPF objects that one process holds.
type bpfUsage struct {
	// runTime and runs grow only while bpf.MeasureRunTime is in effect.
	runTime  time.Duration
	runs     int64
	mapBytes int64
}

// readBPFUsage reads a process's fdinfo directory, so it treats every release of the agent alike.
// The fields are those of bpf_prog_show_fdinfo and bpf_map_show_fdinfo in kernel/bpf/syscall.c.
func readBPFUsage(fdinfo string) (bpfUsage, error) {
	entries, err := os.ReadDir(fdinfo)
	if err != nil {
		return bpfUsage{}, err
	}

	var u bpfUsage
	programs := map[int64]bool{}
	maps := map[int64]bool{}
	for _, e := range entries {
		text, err := os.ReadFile(filepath.Join(fdinfo, e.Name()))
		if errors.Is(err, fs.ErrNotExist) {
			continue // closed since the listing
		}
		if err != nil {
			return bpfUsage{}, err
		}

		f := numericFields(string(text))
		// Links also name a program or a map, but have no type of either.
		if _, ok := f["prog_type"]; ok && !programs[f["prog_id"]] {
			programs[f["prog_id"]] = true
			u.runTime += time.Duration(f["run_time_ns"])
			u.runs += f["run_cnt"]
		}
		if _, ok := f["map_type"]; ok && !maps[f["map_id"]] {
			maps[f["map_id"]] = true
			u.mapBytes += f["memlock"]
		}
	}

	if len(programs) == 0 {
		return bpfUsage{}, fmt.Errorf("%s lists no BPF program", fdinfo)
	}
	return u, nil
}

func numericFields(text string) map[string]int64 {
	fields := map[string]int64{}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(line, ":")
		if n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64); err == nil {
			fields[name] = n
		}
	}
	return fields
}
