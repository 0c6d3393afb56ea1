package main

import (
	"slices"

	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

// guardedFiles returns the control files that show a fault, by kind.
func guardedFiles() map[string]string {
	if kerneltest.CgroupV1() {
		return map[string]string{
			"cpu-throttle": "cpu.cfs_quota_us", "thread-limit": "pids.max",
			"disk-throttle": "blkio.throttle.read_iops_device", "freeze": "freezer.state",
		}
	}
	return map[string]string{
		"cpu-throttle": "cpu.max", "memory-pressure": "memory.high", "thread-limit": "pids.max",
		"disk-throttle": "io.max", "freeze": "cgroup.events",
	}
}

// thawKilled lets killed processes exit. On v1 they stay while they are frozen, so container runtimes thaw them too.
func thawKilled(dir string) error {
	if !kerneltest.CgroupV1() {
		return nil
	}
	return bed.WriteControls(dir, map[string]string{"freezer.state": "THAWED"})
}

// forV1 removes from a round what the agent rejects on cgroup v1.
func forV1(round []bed.Fault) []bed.Fault {
	round = slices.DeleteFunc(round, func(f bed.Fault) bool { return f.Kind == "memory-pressure" })
	for i, f := range round {
		if f.Kind == "disk-throttle" {
			round[i].Set = []string{"riops=5000", "wiops=none"}
		}
	}
	return round
}
