package importer

import (
	"cmp"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
)

// meshStress reads a StressChaos, which can have a CPU and a memory fault.
func (d *draft) meshStress(spec fields) {
	spec.rejectIfSet("stress-ng arguments are not supported: use stressors instead", "stressngStressors")
	both := spec.object("stressors")
	if cpu := both.object("cpu"); len(cpu.unread) > 0 {
		workers := d.workers(cpu)
		d.add("cpu-burn", map[string]string{"percent": cpu.text("load"), "cpu": strconv.FormatInt(workers, 10)})
		d.note(cpu.at("load"), "the load is a percentage of %d CPUs, or of the instance's CPU limit if that is lower; "+
			"the instance must have a CPU limit", workers)
		d.stressOptions(cpu, workers)
	}

	if memory := both.object("memory"); len(memory.unread) > 0 {
		percent := d.memoryPercent(memory.at("size"), cmp.Or(memory.text("size"), "95%"))
		d.add("memory-load", map[string]string{"percent": percent})
		d.note(memory.path, "the fault allocates memory until the pod, including the database, uses %s%% of its limit; "+
			"it releases memory when the database needs it", percent)
		d.stressOptions(memory, d.workers(memory))
		memory.drop("ignored: the fault allocates memory immediately", "time")
		memory.drop("ignored: Mooring sets the OOM score of its own process", "oomScoreAdj")
	}

	switch len(d.faults) {
	case 0:
		d.reject(both.path, "specify cpu, memory or both")
	case 2:
		d.note(both.path, "cpu and memory become separate experiments")
		if len(d.target.Pods) != 1 && d.target.Count.String() != "100%" {
			d.widen(both.path, "the two experiments can select different instances", "name one pod in selector.pods")
		}
	}
}

// workers returns the workers field. It is required, because a stressor without workers does nothing in
// Chaos Mesh.
func (d *draft) workers(stressor fields) int64 {
	n, given := stressor.integer("workers", 1, 8192)
	if !given {
		d.reject(stressor.at("workers"), "this field is required")
	}
	return n
}

// stressOptions accepts only the stress-ng options that cannot reduce the load.
func (d *draft) stressOptions(stressor fields, workers int64) {
	options := strings.Fields(strings.ReplaceAll(strings.Join(stressor.texts("options"), " "), "=", " "))
	for ; len(options) >= 2; options = options[2:] {
		effect := d.stressOptionEffect(options[0], options[1], workers)
		if effect == "" {
			break
		}
		d.note(stressor.at("options"), "%s %s is ignored: %s", options[0], options[1], effect)
	}
	if len(options) > 0 {
		d.widen(stressor.at("options"), "Mooring ignores options that can limit the load ("+strings.Join(options, " ")+")", "remove them")
	}
}

// stressOptionEffect describes the effect of ignoring an option. It is empty if the load could be higher without it.
func (d *draft) stressOptionEffect(name, value string, workers int64) string {
	timeout, _ := time.ParseDuration(withSeconds(value))
	n, _ := strconv.ParseInt(value, 10, 64)
	switch {
	case name == "--cpu" && n == workers, name == "--timeout" && timeout >= max(d.duration, 1):
		return "it does not change the load"
	case name == "--cpu" && n > workers:
		return "the load is lower without these additional workers"
	case name == "--hdd" && n > 0:
		return "the result puts no load on the disk"
	}
	return ""
}

// memoryPercent converts a size to a percentage of the pod's memory limit, rounded down.
func (d *draft) memoryPercent(path, size string) string {
	if percent, relative := strings.CutSuffix(size, "%"); relative {
		return percent
	}

	bytes, err := humanize.ParseBytes(size)
	switch {
	case err != nil || bytes == 0:
		d.reject(path, "%q must be a size such as 512MB or 1GiB, or a percentage such as 80%%", size)
		return ""
	case d.options.MemoryLimit <= 0:
		d.reject(path, "converting %s requires the pod's memory limit: pass --memory-limit, such as --memory-limit 4Gi", size)
		return ""
	}

	percent := math.Floor(1e6*float64(bytes)/float64(d.options.MemoryLimit)) / 1e4
	if percent > 100 {
		d.note(path, "%s exceeds --memory-limit, and is reduced to 100%%", size)
	}
	return strconv.FormatFloat(min(percent, 100), 'f', -1, 64)
}
