package bed

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"

	"github.com/mooring-dev/mooring/bpf/kerneltest/cgroups"
)

// This file holds what differs between cgroup v1 and v2. Only the crash suite runs on v1.

// createParent creates the cgroup that contains the databases.
func createParent() error {
	parent := cgroups.Dir("demo")
	if err := cgroups.Create(parent); err != nil || cgroups.V1() {
		return err
	}
	return WriteControls(parent, map[string]string{"cgroup.subtree_control": "+cpuset +cpu +io +memory +pids"})
}

func WriteControls(dir string, values map[string]string) error {
	var errs []error
	for name, value := range values {
		errs = append(errs, os.WriteFile(cgroups.File(dir, name), []byte(value), 0))
	}
	return errors.Join(errs...)
}

// setStartLimits gives a database its initial size.
func (db *Database) setStartLimits() error {
	quota, memory := strconv.Itoa(StartMillicores*100), strconv.Itoa(startMemory)
	if cgroups.V1() {
		return WriteControls(db.CgroupDir, map[string]string{"cpu.cfs_quota_us": quota, "memory.limit_in_bytes": memory})
	}
	return WriteControls(db.CgroupDir, map[string]string{"cpu.max": quota + " 100000", "memory.max": memory})
}

// Prioritize removes a database's CPU limit and gives it the highest weight.
func (db *Database) Prioritize() error {
	unlimited, weight := map[string]string{"cpu.max": "max"}, map[string]string{"cpu.weight": "10000"}
	if cgroups.V1() {
		unlimited, weight = map[string]string{"cpu.cfs_quota_us": "-1"}, map[string]string{"cpu.shares": "102400"}
	}
	return errors.Join(
		WriteControls(db.CgroupDir, unlimited), WriteControls(db.CgroupDir, weight), WriteControls(filepath.Dir(db.CgroupDir), weight))
}

// faultFiles returns the control files that faults write.
func faultFiles() []string {
	if cgroups.V1() {
		return []string{"cpu.cfs_quota_us", "pids.max", "blkio.throttle.read_iops_device", "freezer.state"}
	}
	return []string{"cpu.max", "memory.high", "pids.max", "io.max", "cgroup.freeze"}
}

// countKeepers describes how many watchdogs and load processes run outside the agent's cgroup.
func countKeepers() (string, error) {
	if cgroups.V1() {
		return ownProcesses(cgroups.Dir("")) // they move to the root
	}
	return ownProcesses(cgroups.Dir("mooring.keeper"))
}
