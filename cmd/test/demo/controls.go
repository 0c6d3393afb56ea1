package main

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/mooring-dev/mooring/bpf/kerneltest/cgroups"
)

// This file holds what differs between cgroup v1 and v2. Only the crash suite runs on v1.

// createParent creates the cgroup that contains the databases.
func createParent() error {
	parent := cgroups.Dir("demo")
	if err := cgroups.Create(parent); err != nil || cgroups.V1() {
		return err
	}
	return writeControls(parent, map[string]string{"cgroup.subtree_control": "+cpuset +cpu +io +memory +pids"})
}

func writeControls(dir string, values map[string]string) error {
	var errs []error
	for name, value := range values {
		errs = append(errs, os.WriteFile(cgroups.File(dir, name), []byte(value), 0))
	}
	return errors.Join(errs...)
}

// setStartLimits gives a database its initial size.
func (db *database) setStartLimits() error {
	quota, memory := strconv.Itoa(startMillicores*100), strconv.Itoa(startMemory)
	if cgroups.V1() {
		return writeControls(db.cgroup, map[string]string{"cpu.cfs_quota_us": quota, "memory.limit_in_bytes": memory})
	}
	return writeControls(db.cgroup, map[string]string{"cpu.max": quota + " 100000", "memory.max": memory})
}

// prioritize removes a database's CPU limit and gives it the highest weight.
func (db *database) prioritize() error {
	unlimited, weight := map[string]string{"cpu.max": "max"}, map[string]string{"cpu.weight": "10000"}
	if cgroups.V1() {
		unlimited, weight = map[string]string{"cpu.cfs_quota_us": "-1"}, map[string]string{"cpu.shares": "102400"}
	}
	return errors.Join(
		writeControls(db.cgroup, unlimited), writeControls(db.cgroup, weight), writeControls(filepath.Dir(db.cgroup), weight))
}

// guardedFiles returns the control files that show a fault, by kind.
func guardedFiles() map[string]string {
	if cgroups.V1() {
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

// faultFiles returns the control files that faults write.
func faultFiles() []string {
	if cgroups.V1() {
		return []string{"cpu.cfs_quota_us", "pids.max", "blkio.throttle.read_iops_device", "freezer.state"}
	}
	return []string{"cpu.max", "memory.high", "pids.max", "io.max", "cgroup.freeze"}
}

func (db *database) frozen() bool {
	state := db.file(guardedFiles()["freeze"])
	return state == "FROZEN" || strings.Contains(state, "frozen 1")
}

// thawKilled lets killed processes exit. On v1 they stay while they are frozen, so container runtimes thaw them too.
func thawKilled(dir string) error {
	if !cgroups.V1() {
		return nil
	}
	return writeControls(dir, map[string]string{"freezer.state": "THAWED"})
}

// countKeepers describes how many watchdogs and load processes run outside the agent's cgroup.
func countKeepers() (string, error) {
	if cgroups.V1() {
		return ownProcesses(cgroups.Dir("")) // they move to the root
	}
	return ownProcesses(cgroups.Dir("mooring.keeper"))
}

// forV1 removes from a round what the agent rejects on cgroup v1.
func forV1(round []crashed) []crashed {
	round = slices.DeleteFunc(round, func(f crashed) bool { return f.kind == "memory-pressure" })
	for i, f := range round {
		if f.kind == "disk-throttle" {
			round[i].set = []string{"riops=5000", "wiops=none"}
		}
	}
	return round
}
