package injector

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/faults/exhaust"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/proc"
	"github.com/mooring-dev/mooring/agent/system/safefile"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/numa"
)

// Logins reports whether the agent can log in to a server. active.Prober implements it.
type Logins interface {
	Asks(pid int) bool
}

// Inspector reads what chaos.Plan needs to know about the target of a fault. It changes nothing.
type Inspector struct {
	host     *host.Host
	commands *Commands
	trends   *trendbook.Book
	load     *exhaust.Handler
	logins   Logins
}

// NewInspector returns an Inspector.
func NewInspector(h *host.Host, loads *exhaust.Handler, commands *Commands, logins Logins, trends *trendbook.Book) *Inspector {
	return &Inspector{host: h, load: loads, commands: commands, logins: logins, trends: trends}
}

// inspect reads only the facts about a target that the given fault kind needs. If the cgroup freezer is
// unavailable, only faults that need it are rejected.
func (ins *Inspector) inspect(kind chaos.Kind, snap *state.Snapshot, in *state.InstanceStatus) chaos.Target {
	t := chaos.Target{Instance: in.Instance, Sealed: func() bool { return ins.usesTLS(in.ID) }}
	for i := range snap.Instances {
		if o := &snap.Instances[i].Instance; o.ID != in.ID && !o.MonitoredOnly() {
			t.Others = append(t.Others, *o)
		}
	}
	if kind.Ending == chaos.OneShot {
		t.First = ins.namespaceInit(in.PIDs)
	}

	if kind.Name == "file-denied" && in.PodUID == "" {
		t.Taken = ins.VolumeUsers(&in.Instance, in.DataDevice)
	}
	if kind.WholeNode() || (kind.Ending == chaos.SelfExpiring || kind.Ending == chaos.OneShot) && kind.Family != chaos.Start {
		return t
	}

	g, err := ins.host.Open(&in.Instance)
	switch {
	case err != nil:
		t.Controls = noControls(err)
	case kind.Family == chaos.Start:
		t.Pod, _ = g.Above() // on failure, chaos.Plan rejects the fault
	case kind.Family == chaos.Custom:
		t.Command = ins.resolver(g, in)
	case kind.Ending == chaos.LifetimeBound:
		t.Charge = ins.charge(g, in)
	case kind.Family == chaos.Process:
		t.Freezer, _ = g.PlanFreeze() // on failure, chaos.Plan rejects a freeze
		t.Processes = func() []chaos.TitledProcess { return ins.processes(g) }
	default:
		t.Controls = ins.controls(kind.Family, &in.Instance, g)
		if kind.Family == chaos.Disk {
			t.Taken = ins.VolumeUsers(&in.Instance, in.DataDevice)
		}
	}
	return t
}

// controls reads the limits of an instance's cgroup that faults of one family lower.
func (ins *Inspector) controls(family chaos.Family, in *state.Instance, g *cgroup.Group) (c chaos.Controls) {
	switch family {
	case chaos.CPU:
		c.CPU.File, c.CPU.PeriodMicros, c.CPU.Millicores, c.CPU.Err = g.CPUControl()
	case chaos.Memory:
		c.Memory.File, c.Memory.Limit, c.Memory.Used, c.Memory.Err = g.HighControl()
	case chaos.Threads:
		c.Threads.File, c.Threads.Limit, c.Threads.Used, c.Threads.Err = g.ThreadControl()
	case chaos.Disk:
		c.Disk.Files, c.Disk.Err = g.DiskControls()
		if c.Disk.Err == nil && in.Cgroup.Version == 1 {
			c.Disk.Direct = writesDirectly(ins.host.ProcRoot(), in.MainPID, in.DataDevice)
			if err := checkBlkioLeaf(filepath.Dir(c.Disk.Files["riops"].Path)); err != nil {
				c.Disk = chaos.DiskControl{Err: err} // the error applies to every volume
			}
		}
		if c.Disk.Err == nil {
			c.Disk.Device, c.Disk.Err = wholeDisk(ins.host.SysRoot(), in.DataDevice)
		}
	}
	return c
}

// noControls returns Controls in which every limit is unavailable because of err.
func noControls(err error) chaos.Controls {
	return chaos.Controls{
		CPU:     chaos.CPUControl{Err: err},
		Memory:  chaos.UseControl{Err: err},
		Threads: chaos.UseControl{Err: err},
		Disk:    chaos.DiskControl{Err: err},
	}
}

// charge reads the facts that resource exhaustion faults need. Unknown fields stay empty, and only the
// faults that need them are rejected.
func (ins *Inspector) charge(g *cgroup.Group, in *state.InstanceStatus) chaos.Charge {
	c := chaos.Charge{
		CPUMillicores: in.Resources.CPUMillicores,
		PodProcess:    in.MainPID,
		Taken:         ins.VolumeUsers(&in.Instance, in.DataDevice),
	}
	if groups, err := g.Processor(); err == nil {
		c.Processor = groups
	}
	if addr, err := activeprobe.Address(ins.host.ProcRoot(), in.MainPID, in.ClientPorts()); err == nil {
		c.Address = addr
	}

	c.Login = ins.logins.Asks(in.MainPID)
	if set, err := numa.ParseCPUSet(in.Resources.CPUs); err == nil {
		c.CPUs = set.Len()
	}
	if in.PodUID == "" || host.OutsidePodCgroup(&in.Instance) {
		return c
	}
	if pod, err := g.Above(); err == nil {
		c.Pod = pod
		c.PodMemoryBytes, _, _ = cgroup.MemoryOf(pod.Path) // chaos.Plan rejects a value of 0
		c.PodProcess = ins.oldestProcess(pod.Path, in.PIDs)
	}
	return c
}

// usesTLS reports whether an instance's application traffic of the last ten minutes was encrypted.
func (ins *Inspector) usesTLS(id string) bool {
	return trendbook.ApplicationsUseTLS(ins.trends.Since(id, time.Time{}))
}

// oldestProcess returns the oldest process in a cgroup tree, or 0 if there is none. In a pod, that is the
// sandbox process, which holds the pod's namespaces and ends with the pod. Start times have a resolution of
// 10 ms, so among processes of the same age, those of the server come last.
func (ins *Inspector) oldestProcess(dir string, server []int) int {
	first := 0
	begun := uint64(0)
	// Skip cgroups that are unreadable or were removed meanwhile.
	_ = filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err != nil || !d.IsDir() {
			return nil
		}

		procs, _ := os.ReadFile(filepath.Join(path, "cgroup.procs"))
		for _, field := range strings.Fields(string(procs)) {
			pid, err := strconv.Atoi(field)
			if err != nil || ins.load.Owns(pid) {
				continue
			}
			t, err := proc.Started(ins.host.ProcRoot(), pid)
			if err == nil && (first == 0 || t < begun || t == begun && precedes(pid, first, server)) {
				first = pid
				begun = t
			}
		}
		return nil
	})
	return first
}

// precedes orders two processes with the same start time.
func precedes(a, b int, server []int) bool {
	if inA, inB := slices.Contains(server, a), slices.Contains(server, b); inA != inB {
		return inB
	}
	return a < b
}

// processes lists the instance's processes in a cgroup, each with its title or else its name. It omits
// command-line arguments, which can contain passwords.
func (ins *Inspector) processes(g *cgroup.Group) []chaos.TitledProcess {
	pids, _ := g.Procs() // empty if the instance has just exited
	var all []chaos.TitledProcess
	for _, pid := range pids {
		dir := filepath.Join(ins.host.ProcRoot(), strconv.Itoa(pid))
		started, err := proc.Started(ins.host.ProcRoot(), pid)
		name, nerr := os.ReadFile(filepath.Join(dir, "comm"))
		line, lerr := safefile.Head(filepath.Join(dir, "cmdline"), 256)
		if errors.Join(err, nerr, lerr) != nil || ins.load.Owns(pid) {
			continue // the process has exited or belongs to Mooring
		}

		title, _, _ := strings.Cut(string(line), "\x00")
		if !strings.Contains(title, " ") {
			title = string(name)
		}
		all = append(all, chaos.TitledProcess{PID: pid, Started: started, Title: strings.TrimSpace(title)})
	}
	return all
}

// namespaceInit returns the process that is PID 1 of its own PID namespace, or the zero value if there is
// none.
func (ins *Inspector) namespaceInit(pids []int) chaos.FirstProcess {
	for _, pid := range pids {
		status, err := os.ReadFile(filepath.Join(ins.host.ProcRoot(), strconv.Itoa(pid), "status"))
		if err != nil {
			continue // the process has exited
		}

		_, numbers, _ := strings.Cut(string(status), "\nNSpid:")
		numbers, _, _ = strings.Cut(numbers, "\n")
		// NSpid lists one PID per namespace, from the agent's to the innermost.
		if f := strings.Fields(numbers); len(f) < 2 || f[len(f)-1] != "1" {
			continue
		}
		if started, err := proc.Started(ins.host.ProcRoot(), pid); err == nil {
			return chaos.FirstProcess{PID: pid, Started: started}
		}
	}
	return chaos.FirstProcess{}
}

// resolver resolves commands for one instance.
func (ins *Inspector) resolver(g *cgroup.Group, in *state.InstanceStatus) func(string, map[string]string) (change.CommandRun, error) {
	return func(name string, arguments map[string]string) (change.CommandRun, error) {
		r, err := ins.commands.list.Resolve(name, arguments)
		if err != nil {
			return r, err
		}

		r.Instance = in.ID
		r.PodUID = in.PodUID
		r.Group = g.Itself()
		r.PID = in.MainPID
		if first := ins.namespaceInit(in.PIDs); first.PID != 0 {
			r.PID = first.PID
		}
		return r, nil
	}
}
