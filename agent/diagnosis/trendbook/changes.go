package trendbook

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/api/units"
)

// changeLog collects what happened to an instance between two ticks.
type changeLog struct {
	since, now  time.Time
	changes     []state.Change
	disturbance state.Disturbance
}

func (l *changeLog) add(at time.Time, kind state.ChangeKind, detail string) {
	l.changes = append(l.changes, state.Change{Time: at.Round(0), Kind: kind, Detail: detail})
}

// size is what a resize, a placement or a policy can change. The agent learns of the kubelet's resizes only from it.
type size struct {
	known                   bool
	millicores, memoryBytes int64
	cpus                    string
	io                      state.IOLimits
}

// conditions is the last known state of an instance, from which its changes are detected.
type conditions struct {
	size              size
	role, label       string
	capped, cpuCapped bool
	// faults has the faults that were seen, by UID. The value is true once a fault has ended.
	faults map[string]bool
}

func (c *conditions) observe(log *changeLog, faults []state.Fault, in *state.InstanceStatus, cpuCapped bool) {
	c.observeFaults(log, faults, in.ID)
	c.observeSize(log, in, cpuCapped)
	if role := roleOf(in); role != "" && role != c.role {
		if c.role != "" {
			log.add(log.now, state.ChangeRole, "from "+c.role+" to "+role)
		}
		c.role = role
	}

	c.observeLabel(log, in)
	capped := in.Isolation != nil && in.Isolation.Capped
	if capped && !c.capped {
		log.add(log.now, state.ChangeCap, "capped as a noisy neighbor")
	} else if c.capped && !capped {
		log.add(log.now, state.ChangeCap, "released")
	}
	c.capped = capped
}

// roleOf prefers the server's own answer to the pod's label.
func roleOf(in *state.InstanceStatus) string {
	switch {
	case in.Active != nil:
		return in.Active.Role
	case in.Declared != nil:
		return in.Declared.Role
	}
	return ""
}

// observeLabel records a demotion that the server does not report until it has restarted.
func (c *conditions) observeLabel(log *changeLog, in *state.InstanceStatus) {
	if in.Declared == nil {
		return
	}
	if c.label == state.RolePrimary && in.Declared.Role != c.label && c.role == c.label {
		log.add(log.now, state.ChangeRole, "from primary, according to its label")
	}
	c.label = in.Declared.Role
}

func (c *conditions) observeFaults(log *changeLog, faults []state.Fault, id string) {
	before := c.faults
	c.faults = nil
	for i := range faults {
		f := &faults[i]
		if hideFaults != "" || f.Instance != id && !strings.HasPrefix(f.Kind, "node-") {
			continue
		}
		if c.faults == nil {
			c.faults = map[string]bool{}
		}

		ended := f.Phase == state.FaultEnded
		c.faults[f.UID] = ended
		hadEnded, seen := before[f.UID]
		if ended && (hadEnded || !seen && log.since.Sub(f.Ended) > trend.MaxGap) {
			continue
		}

		log.disturbance |= state.DisturbedByFault
		if !seen {
			log.add(f.Started, state.ChangeFault, f.Kind+" started")
		}
		if ended {
			log.add(f.Ended, state.ChangeFault, f.Kind+" ended")
		}
	}
}

func (c *conditions) observeSize(log *changeLog, in *state.InstanceStatus, cpuCapped bool) {
	if in.Err != "" || in.Cgroup.Shared != "" || log.disturbance&state.DisturbedByFault != 0 {
		return // the limits are unknown, or may be those of the fault
	}
	r := &in.Resources
	was := c.size
	is := size{known: true, millicores: r.CPUMillicores, memoryBytes: r.MemoryLimitBytes, cpus: r.CPUs}
	if in.Declared != nil {
		is.io = in.Declared.Limits
	}
	if cpuCapped || c.cpuCapped { // a cap can end after the tick has read the limit
		is.millicores = was.millicores
	}

	c.size = is
	c.cpuCapped = cpuCapped
	if !was.known || is == was {
		return
	}

	log.disturbance |= state.DisturbedByNewLimits
	from := was.texts()
	to := is.texts()
	for i, name := range [...]string{"CPU limit", "memory limit", "cpuset"} {
		if from[i] != to[i] {
			log.add(log.now, state.ChangeResize, name+" from "+cmp.Or(from[i], "none")+" to "+cmp.Or(to[i], "none"))
		}
	}
	if was.io != is.io {
		log.add(log.now, state.ChangeResize, "new disk or network limits")
	}
}

func (s size) texts() [3]string {
	var cpu, memory string
	if s.millicores > 0 {
		cpu = fmt.Sprintf("%dm", s.millicores)
	}
	if s.memoryBytes > 0 {
		memory = units.FormatBytes(float64(s.memoryBytes), nil)
	}
	return [...]string{cpu, memory, s.cpus}
}

// hideFaults is set by the linker for the agent of "make bench-verdicts", whose diagnosis must not know its own faults.
var hideFaults string
