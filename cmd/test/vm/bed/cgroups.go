package bed

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

// This file holds what differs between cgroup v1 and v2.

// createParent creates the cgroup that contains the databases.
func createParent() error {
	parent := kerneltest.CgroupDir("demo")
	if err := kerneltest.CreateCgroup(parent); err != nil || kerneltest.CgroupV1() {
		return err
	}
	return WriteControls(parent, map[string]string{"cgroup.subtree_control": "+cpuset +cpu +io +memory +pids"})
}

func WriteControls(dir string, values map[string]string) error {
	var errs []error
	for name, value := range values {
		errs = append(errs, os.WriteFile(kerneltest.CgroupFile(dir, name), []byte(value), 0))
	}
	return errors.Join(errs...)
}

// setStartLimits gives a database its initial size.
func (db *Database) setStartLimits() error {
	quota := strconv.Itoa(StartMillicores * 100)
	memory := strconv.Itoa(startMemory)
	if kerneltest.CgroupV1() {
		return WriteControls(db.CgroupDir, map[string]string{"cpu.cfs_quota_us": quota, "memory.limit_in_bytes": memory})
	}
	return WriteControls(db.CgroupDir, map[string]string{"cpu.max": quota + " 100000", "memory.max": memory})
}

// Prioritize removes a database's CPU limit and gives it the highest weight.
func (db *Database) Prioritize() error {
	unlimited := map[string]string{"cpu.max": "max"}
	weight := map[string]string{"cpu.weight": "10000"}
	if kerneltest.CgroupV1() {
		unlimited = map[string]string{"cpu.cfs_quota_us": "-1"}
		weight = map[string]string{"cpu.shares": "102400"}
	}
	return errors.Join(
		WriteControls(db.CgroupDir, unlimited), WriteControls(db.CgroupDir, weight), WriteControls(filepath.Dir(db.CgroupDir), weight))
}

// byVersion returns the name of a control file.
func byVersion(v2, v1 string) string {
	if kerneltest.CgroupV1() {
		return v1
	}
	return v2
}

// Limits returns the CPU limit in millicores and the memory limit in bytes that the kernel enforces.
func (db *Database) Limits() (millicores, memory float64) {
	quota, _, _ := strings.Cut(db.File(byVersion("cpu.max", "cpu.cfs_quota_us")), " ")
	return Float(quota) / 100, Float(db.File(byVersion("memory.max", "memory.limit_in_bytes")))
}

// MemoryNodes lists the NUMA nodes that the database may use.
func (db *Database) MemoryNodes() string {
	return db.File(byVersion("cpuset.mems.effective", "cpuset.effective_mems"))
}

// ReportedShareOnNode is ShareOnNode as Mooring's metrics define it, which on cgroup v1 includes the page cache.
func (db *Database) ReportedShareOnNode(node int) float64 {
	if !kerneltest.CgroupV1() {
		return db.ShareOnNode(node)
	}
	total, _, _ := strings.Cut(db.File("memory.numa_stat"), "\n") // total=PAGES N0=PAGES N1=PAGES
	pages := map[string]float64{}
	for field := range strings.FieldsSeq(total) {
		name, count, _ := strings.Cut(field, "=")
		pages[name] = Float(count)
	}
	return pages["N"+strconv.Itoa(node)] / pages["total"]
}

// OOMKills counts the processes that the kernel has killed for memory.
func (db *Database) OOMKills() float64 {
	return db.Value(byVersion("memory.events", "memory.oom_control"), "oom_kill")
}

// Frozen reports whether all processes of the database are frozen.
func (db *Database) Frozen() bool {
	state := db.File(byVersion("cgroup.events", "freezer.state"))
	return state == "FROZEN" || strings.Contains(state, "frozen 1")
}

// faultFiles returns the control files that faults write.
func faultFiles() []string {
	if kerneltest.CgroupV1() {
		return []string{"cpu.cfs_quota_us", "pids.max", "blkio.throttle.read_iops_device", "freezer.state"}
	}
	return []string{"cpu.max", "memory.high", "pids.max", "io.max", "cgroup.freeze"}
}

// countKeepers describes how many watchdogs and load processes run outside the agent's cgroup.
func countKeepers() (string, error) {
	if kerneltest.CgroupV1() {
		return ownProcesses(kerneltest.CgroupDir("")) // they move to the root
	}
	return ownProcesses(kerneltest.CgroupDir("mooring.keeper"))
}
