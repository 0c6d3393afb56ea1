package isolation

import (
	"fmt"
	"path"
	"slices"
	"strconv"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

// treatment is what a grade gets. Normal keeps the kubelet's values.
type treatment struct {
	cpuWeight, cpuShares, diskWeight int64
	// memoryPercent is the protected part of the memory limit.
	memoryPercent int64
}

var treatments = map[state.Grade]treatment{
	state.GradeCore:      {10000, 262144, 10000, 100},
	state.GradeImportant: {2500, 65536, 1000, 50},
	state.GradeLongTail:  {10, 256, 25, 0},
}

var ioMaxKeys = map[state.Limit]string{
	state.ReadIOPS: "riops", state.WriteIOPS: "wiops", state.ReadBandwidth: "rbps", state.WriteBandwidth: "wbps",
}

// database holds the facts from which the settings of one instance are derived.
type database struct {
	uid    string
	grade  state.Grade
	limits state.IOLimits
	// memoryBytes is the limit, and peakBytes the highest usage or 0.
	memoryBytes, peakBytes int64
	// container is the server's cgroup. noCgroup explains why it or the pod's cgroup cannot be changed.
	container, noCgroup string
	// volume is the device for limits, and disks are the physical disks. noVolume explains why limits are unsafe.
	volume, noVolume string
	disks            []string
	// noWeights explains why disk protection cannot work.
	noWeights string
}

// setting is the desired value of one control.
type setting struct {
	Cgroup string `json:"cgroup"`
	File   string `json:"file"`
	Value  string `json:"value"`
	// Unset is the value if no program has set one. It also distinguishes the controls within one file. It is
	// empty for CPU weights, which the kubelet always sets.
	Unset string `json:"unset,omitempty"`
	// direction is 1 if a higher original value also suffices, and -1 if a lower one does.
	direction int
}

func (s setting) key() string { return path.Join(s.Cgroup, s.File) + " " + s.Unset }

// goal is one limit or protection of one pod. Its settings are applied together or not at all.
type goal struct {
	pod, name string
	settings  []setting
	// problem explains why it has no settings, or what they do not cover.
	problem string
	// undecided is true if the settings must neither be applied nor restored yet.
	undecided bool
}

// planner derives goals. It has no side effects.
type planner struct {
	rules   *state.IsolationRules
	version int
	// hasGuaranteed is true if the node runs a Guaranteed pod.
	hasGuaranteed bool
	// weightReported is true if the kubelet may report a pod's weight as its request, and kubeletUnknown if its version is unknown.
	weightReported, kubeletUnknown bool
}

func (p planner) plan(all []database) (goals []goal) {
	protected := map[string]int64{}
	weighted := map[string]bool{}
	for _, db := range all {
		// iocost costs a disk throughput, so only a grade that needs the pool's permission enables it.
		for _, disk := range db.disks {
			weighted[disk] = weighted[disk] || db.grade.Rank() > state.GradeNormal.Rank() && db.noWeights == ""
		}
		for dir := db.container; dir != "/" && db.noCgroup == ""; dir = path.Dir(dir) {
			protected[dir] += db.protectedIn(dir)
		}
	}
	for _, db := range all {
		add := func(name string, g goal) {
			g.pod = db.uid
			g.name = name
			if db.noCgroup != "" {
				g.settings = nil
				g.problem = db.noCgroup
			}

			goals = append(goals, g)
		}
		for _, l := range db.limits.List() {
			if l.Name != state.Egress {
				add(string(l.Name), p.diskLimit(db, l))
			}
		}
		t, graded := treatments[db.grade]
		if graded && slices.Contains(p.rules.Protect, state.ProtectCPU) {
			add("CPU protection", p.cpuWeight(db, t))
		}
		if t.memoryPercent > 0 && slices.Contains(p.rules.Protect, state.ProtectMemory) {
			add("memory protection", p.memory(db, protected))
		}
		if db.grade == state.GradeLongTail {
			db.disks = slices.DeleteFunc(slices.Clone(db.disks), func(disk string) bool { return !weighted[disk] })
		}
		competes := db.grade != state.GradeLongTail || len(db.disks) > 0
		if graded && competes && slices.Contains(p.rules.Protect, state.ProtectDisk) {
			add("disk protection", p.diskWeight(db, t))
		}
	}
	return goals
}

// protectedIn returns the database's part of a cgroup's memory.low, in whole mebibytes so that sums are whole pages.
// Above the pod it follows the usage in coarse steps, because memory_recursiveprot gives any surplus to other pods.
func (db database) protectedIn(dir string) int64 {
	const steps = 8
	mebibytes := (db.memoryBytes >> 20) * treatments[db.grade].memoryPercent / 100
	if step := mebibytes / steps; len(dir) < len(cgroup.PodPath(db.container)) && db.peakBytes > 0 && step > 0 {
		mebibytes = min(mebibytes, (db.peakBytes>>20/step+1)*step)
	}
	return mebibytes << 20
}

// diskLimit limits the pod, which leaves the container's file to faults. On cgroup v1, limits are not inherited.
func (p planner) diskLimit(db database, l state.LimitStatus) (g goal) {
	if db.noVolume != "" {
		return goal{problem: db.noVolume}
	}

	s := setting{Cgroup: cgroup.PodPath(db.container)}
	s.File, s.Value = cgroup.DiskLimit(p.version, db.volume, ioMaxKeys[l.Name], l.PerSecond)
	_, s.Unset = cgroup.DiskLimit(p.version, db.volume, ioMaxKeys[l.Name], 0)
	if p.version == 1 {
		s.Cgroup = db.container
		if l.Name == state.WriteIOPS || l.Name == state.WriteBandwidth {
			g.problem = "buffered writes bypass the limit on cgroup v1: use direct I/O, or cgroup v2"
		}
	}

	g.settings = []setting{s}
	return g
}

// cpuWeight leaves the cgroups of the QoS classes alone, because the kubelet rewrites them every minute.
func (p planner) cpuWeight(db database, t treatment) (g goal) {
	s := setting{Cgroup: cgroup.PodPath(db.container), File: "cpu.weight", Value: fmt.Sprint(t.cpuWeight), direction: 1}
	if p.version == 1 {
		s.File = "cpu.shares"
		s.Value = fmt.Sprint(t.cpuShares)
	}
	if p.weightReported && p.kubeletUnknown {
		return goal{
			settings:  []setting{s},
			undecided: true,
			problem:   "the weight is not changed until the agent knows the kubelet's version",
		}
	}
	if p.weightReported {
		return goal{problem: "from Kubernetes 1.36, the kubelet would report the weight as the pod's CPU request: " +
			"remove CPU from the pool's protect list, and use CPU requests or dedicated cores"}
	}

	if db.grade == state.GradeLongTail {
		s.direction = -1
	} else if p.hasGuaranteed && !cgroup.Guaranteed(s.Cgroup) {
		g.problem = "the weight has no effect against the node's Guaranteed pods: set the pod's requests to its limits"
	}
	g.settings = []setting{s}
	return g
}

// memory protects every ancestor too, because each one bounds the protection of its children.
func (p planner) memory(db database, protected map[string]int64) (g goal) {
	switch {
	case p.version == 1:
		return goal{problem: "it requires cgroup v2"}
	case db.memoryBytes == 0:
		return goal{problem: "it requires a memory limit on the container"}
	}
	for dir := db.container; dir != "/"; dir = path.Dir(dir) {
		g.settings = append(g.settings, setting{dir, "memory.low", strconv.FormatInt(protected[dir], 10), "0", 1})
	}
	return g
}

// diskWeight enables iocost, without which weights have no effect. Each weight names its disk, because systemd
// rewrites only the default weight. The values are in the format in which the kernel prints them.
func (p planner) diskWeight(db database, t treatment) (g goal) {
	switch {
	case p.version == 1:
		return goal{problem: "it requires cgroup v2"}
	case len(db.disks) == 0:
		return goal{problem: notOnDisk}
	case db.noWeights != "":
		return goal{problem: db.noWeights}
	case db.grade != state.GradeLongTail && !cgroup.Guaranteed(db.container):
		g.problem = "the weight counts only within the pod's QoS class: set the pod's requests to its limits"
	}

	// The kernel plans in periods of twice the latency. With shorter ones, large writes exceed the 75% and form a queue.
	const qos = " enable=1 ctrl=user rpct=95.00 rlat=25000 wpct=95.00 wlat=25000 min=75.00 max=75.00"
	model := fmt.Sprintf(" ctrl=user model=linear rbps=%[1]d rseqiops=%[2]d rrandiops=%[2]d"+
		" wbps=%[1]d wseqiops=%[2]d wrandiops=%[2]d", p.rules.DiskBandwidth, p.rules.DiskIOPS)
	for _, disk := range db.disks {
		g.settings = append(g.settings,
			setting{"/", "io.cost.model", disk + model, disk + " ctrl=auto", 0},
			setting{"/", "io.cost.qos", disk + qos, disk + " enable=0 ctrl=auto", 0},
			setting{cgroup.PodPath(db.container), "io.weight", fmt.Sprint(disk, " ", t.diskWeight), disk + " default", 0})
	}
	return g
}

const notOnDisk = "the data directory is not on a block device"
