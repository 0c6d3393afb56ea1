package collect

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/snapshot"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/usage"
	"github.com/mooring-dev/mooring/bpf/iolatency"
	"github.com/mooring-dev/mooring/bpf/probe"
)

// Usage reads the detailed resource usage of the node and its instances.
type Usage struct {
	// Lanes may be nil.
	Lanes *snapshot.Lanes

	host     *host.Host
	interval time.Duration

	reader   *usage.Reader
	surveyor *usage.Surveyor
	// peers is the only field that other goroutines may use.
	peers    usage.PeerTracker
	gateways usage.GatewayTracker
	// latency is nil if neither the block probe nor the fsync probe works. probes has the reasons.
	latency *iolatency.IOLatency
	probes  []state.IOProbe
	// watched maps instance IDs to their keys in the latency probe.
	watched map[string][]uint64
	// lastRead is when usage was last read, and runs holds the collector results of that read.
	lastRead time.Time
	runs     []state.Collector
	// paces has the instances whose usage can be reused.
	paces map[string]*usagePace
}

// NewUsage returns a Usage that reads once per interval.
func NewUsage(h *host.Host, interval time.Duration) *Usage {
	return &Usage{host: h, interval: interval}
}

// WatchPeers requests network measurements of an instance. It is safe for concurrent use.
func (u *Usage) WatchPeers(id string) { u.peers.Watch(id, time.Now()) }

// Report adds usage to the next snapshot. This is the most expensive collector, so between intervals it copies the
// values from the snapshot before, which is nil at first.
func (u *Usage) Report(before, next *state.Snapshot) {
	// The margin keeps jitter from postponing a reading by a whole tick.
	if before != nil && time.Since(u.lastRead) < u.interval-u.interval/20 {
		next.Machine = before.Machine
		forEachUnchanged(before, next, func(old, in *state.InstanceStatus) {
			in.Usage = old.Usage
			in.UsageBefore = old.UsageBefore
		})
		next.Collectors = append(next.Collectors, u.runs...)
		return
	}

	u.lastRead = time.Now()
	marks := map[string]usageMark{}
	paces := map[string]*usagePace{}
	forEachUnchanged(cmp.Or(before, &state.Snapshot{}), next, func(old, in *state.InstanceStatus) {
		in.UsageBefore = old.Usage
		hasTotals := old.Statements != nil && in.Resources.CPUUsage > 0
		if hasTotals && old.Usage != nil && u.Lanes.Of(in.ID) != snapshot.Everything {
			marks[in.ID] = markOf(in, old.Statements, u.lastRead)
			paces[in.ID] = cmp.Or(u.paces[in.ID], &usagePace{})
		}
	})
	u.paces = paces
	read := len(next.Collectors)
	Timed(next, "machine", func() error { return u.readMachine(next) })
	Timed(next, "usage", func() error { return u.readInstances(next, marks) })
	u.runs = slices.Clone(next.Collectors[read:])
}

// ReportPeers adds each instance's network measurements to a snapshot that already has its statements and faults.
func (u *Usage) ReportPeers(next *state.Snapshot) error {
	errs := []error{u.gateways.Report(u.host.ProcRoot(), next, time.Now())}
	for i := range next.Instances {
		in := &next.Instances[i]
		var err error

		in.PeerTraffic, err = u.peers.Take(u.host.ProcRoot(), in, next.Faults, time.Now())
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", in.ID, err))
		}
	}
	return errors.Join(errs...)
}

// OpenLatency attaches the block I/O and fsync latency probes unless the setting is "off", and returns their capabilities.
func (u *Usage) OpenLatency(setting string) []state.Capability {
	block := errors.New("switched off by --probe=off")
	fsync := errors.New("switched off by --probe=off")
	mode := probe.ModeFentry
	seen := "attached and verified"
	if setting != "off" {
		var err error

		u.latency, err = iolatency.OpenIOLatency(u.selfTestDir())
		if err != nil {
			block = err
			fsync = err
		} else {
			block = u.latency.Block()
			fsync = u.latency.Fsync()
			mode = u.latency.FsyncMode()
		}
	}
	synced := seen
	if mode == probe.ModeTracepoint {
		synced += "; measured at system calls, so writes to files opened with O_SYNC or O_DSYNC are not included"
	}
	var caps []state.Capability
	u.probes = nil
	for _, half := range []struct {
		name, mode, detail string
		err                error
	}{{"block", "tracepoint", seen, block}, {"fsync", string(mode), synced, fsync}} {
		p := state.IOProbe{Name: half.name, Mode: half.mode, Detail: half.detail}
		if half.err != nil {
			p.Mode = "off"
			p.Detail = units.OneLine(half.err)
		}
		u.probes = append(u.probes, p)
		caps = append(caps, state.Capability{Name: half.name + "-latency", OK: half.err == nil, Detail: p.Detail})
	}
	return caps
}

// ProbeDirectories checks whether the agent can scan the directories of database users.
func ProbeDirectories() (string, error) {
	may, err := host.Capable(unix.CAP_FOWNER)
	if err != nil {
		return "", err
	}
	if !may {
		return "", errors.New("the disk usage of database directories is unknown: the agent needs the capability FOWNER to scan them without changing their access times")
	}
	return "uses the capability FOWNER to preserve access times", nil
}

// forEachUnchanged calls take with the previous and the next status of each instance. It skips instances
// whose server process or cgroup has changed, because their previous metrics no longer apply.
func forEachUnchanged(before, next *state.Snapshot, take func(old, in *state.InstanceStatus)) {
	was := make(map[string]*state.InstanceStatus, len(before.Instances))
	for i := range before.Instances {
		was[before.Instances[i].ID] = &before.Instances[i]
	}
	for i := range next.Instances {
		in := &next.Instances[i]
		if old := was[in.ID]; old != nil && old.Cgroup.ID == in.Cgroup.ID && old.MainPID == in.MainPID {
			take(old, in)
		}
	}
}

// selfTestDir returns where the self-test of the block probe writes its file.
func (u *Usage) selfTestDir() string {
	if u.host.Disk().Err() != nil {
		return os.TempDir()
	}
	return nearestExistingDir(u.host.StateDir())
}

// nearestExistingDir returns dir or its nearest existing ancestor. The state directory does not exist if only
// `mooringctl doctor` has run on the node.
func nearestExistingDir(dir string) string {
	for dir != filepath.Dir(dir) {
		if _, err := os.Stat(dir); err == nil {
			break
		}
		dir = filepath.Dir(dir)
	}
	return dir
}

// Close implements io.Closer.
func (u *Usage) Close() error {
	if u.latency == nil {
		return nil
	}
	return u.latency.Close()
}

func (u *Usage) open() error {
	if u.reader != nil {
		return nil
	}
	r, err := usage.New(u.host.ProcRoot(), u.host.SysRoot())
	if err != nil {
		return err
	}
	u.reader = r
	u.surveyor = usage.NewSurveyor(u.host.ProcRoot(), usage.WithPeerTracker(&u.peers))
	return nil
}

// readMachine reads the node-wide usage.
func (u *Usage) readMachine(next *state.Snapshot) error {
	if err := u.open(); err != nil {
		return err
	}

	var err error
	next.Machine, err = u.reader.Machine()
	next.Machine.IOProbes = u.probes
	if u.latency != nil {
		var lostErr error
		next.Machine.IOLost, lostErr = u.latency.Lost()
		err = errors.Join(err, lostErr)
	}
	return err
}

// readInstances reads the usage of each instance. An error for one instance does not affect the others.
func (u *Usage) readInstances(next *state.Snapshot, marks map[string]usageMark) error {
	groups := u.host.Cgroups()
	if err := u.open(); err != nil {
		return err
	}

	here := make([]state.Instance, len(next.Instances))
	for i := range next.Instances {
		here[i] = next.Instances[i].Instance
	}

	u.reader.Begin(here)
	u.surveyor.Begin(here)
	u.peers.Begin(here)
	var errs []error
	if err := u.watch(groups, next); err != nil {
		errs = append(errs, fmt.Errorf("time block requests and fsync: %w", err))
	}

	for i := range next.Instances {
		in := &next.Instances[i]
		dirs := groupDirs(groups, in)
		if u.surveyor.Unanswered(in.ID) > 0 {
			delete(u.paces, in.ID) // a hung server looks idle, but its threads are evidence
		}
		if err := u.readInstance(in, dirs, marks[in.ID]); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", in.ID, err))
			delete(u.paces, in.ID)
		}

		in.Usage.Time = u.lastRead // the snapshot gets its time only after all collectors
		in.Usage.Survey = u.surveyor.Latest(&in.Instance, dirs)
		if s := in.Usage.Survey; s != nil && s.Err != "" {
			errs = append(errs, fmt.Errorf("%s: survey: %s", in.ID, s.Err))
		}
		if err := u.checkVolumes(in); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", in.ID, err))
		}
	}
	return errors.Join(errs...)
}

// checkVolumes sets the evidence of a hung volume. The survey is out of date then, which is an error.
func (u *Usage) checkVolumes(in *state.InstanceStatus) error {
	unanswered := u.surveyor.Unanswered(in.ID)
	if unanswered == 0 {
		in.Usage.HungVolume = state.HungVolume{}
		return nil
	}

	in.Usage.HungVolume = state.HungVolume{Unanswered: unanswered, Threads: u.reader.WaitingForFiles(in.ID)}
	return errors.New("its data or log volume does not respond")
}

// readInstance sets in.Usage. What is not due keeps its values, so the little that has happened counts in a later reading.
func (u *Usage) readInstance(in *state.InstanceStatus, dirs usage.Dirs, mark usageMark) error {
	pace := u.paces[in.ID]
	threads := true
	counters := true
	if pace != nil {
		mark.work += dirs.IOStall() // background writers stall without any statement
		threads, counters = pace.due(mark)
	}

	var err, latencyErr error
	switch {
	case threads:
		in.Usage, err = u.reader.Instance(&in.Instance, dirs)
	case counters:
		in.Usage, err = u.reader.WithoutTasks(&in.Instance, dirs)
		in.Usage.Tasks = in.UsageBefore.Tasks
	default:
		in.Usage = new(*in.UsageBefore)
		return nil
	}

	in.Usage.IO, latencyErr = u.readLatency(in)
	if pace != nil {
		pace.observe(in.UsageBefore, in.Usage)
	}
	return errors.Join(err, latencyErr)
}

// watch configures the latency probes with the cgroups and processes of the instances.
func (u *Usage) watch(groups *cgroup.FS, next *state.Snapshot) error {
	if u.latency == nil {
		return nil
	}

	all := map[uint64]iolatency.IOWatch{}
	u.watched = map[string][]uint64{}
	for i := range next.Instances {
		in := &next.Instances[i]
		if in.Engine.Gateway() {
			continue // it has no data, and its processes can also belong to a database
		}
		watches := ioWatches(in, groupDirs(groups, in))
		maps.Copy(all, watches)
		u.watched[in.ID] = slices.Sorted(maps.Keys(watches))
	}
	return u.latency.Set(all)
}

// ioWatches returns what can be timed for an instance with the given cgroup directories. An fsync is attributed by
// cgroup only if the instance has a v2 cgroup without children, and by process otherwise. Block requests need a
// cgroup that the kernel charges them to; without one, their latency is unknown.
func ioWatches(in *state.InstanceStatus, dirs usage.Dirs) map[uint64]iolatency.IOWatch {
	watches := map[uint64]iolatency.IOWatch{}
	var st unix.Stat_t
	if dir, ok := dirs["blkio"]; ok && unix.Stat(dir, &st) == nil {
		watches[st.Ino] = iolatency.IOWatch{Block: true}
	}
	if dir, ok := dirs[""]; ok {
		// Without the io controller there is no io.stat, and the kernel charges an ancestor.
		_, err := os.Stat(filepath.Join(dir, "io.stat"))
		entries, _ := os.ReadDir(dir) // none if the instance has just stopped
		leaf := !slices.ContainsFunc(entries, os.DirEntry.IsDir)
		watches[in.Cgroup.ID] = iolatency.IOWatch{Block: err == nil, Fsync: leaf}
		if leaf {
			return watches
		}
	}

	watches[iolatency.IOServer(in.MainPID)] = iolatency.IOWatch{Fsync: true, PIDs: in.PIDs}
	return watches
}

// readLatency copies the kernel's histograms of an instance.
func (u *Usage) readLatency(in *state.InstanceStatus) ([]state.Operation, error) {
	var out []state.Operation
	for _, key := range u.watched[in.ID] {
		ops, err := u.latency.Read(key)
		if err != nil {
			return nil, err
		}
		for _, o := range ops {
			out = append(out, state.Operation{
				Name: o.Name, Count: o.Count, Sum: time.Duration(o.SumNanoseconds), Classic: o.Classic, Native: o.Native,
			})
		}
	}
	return out, nil
}

// groupDirs returns the directories of an instance's cgroup. It returns nil if the cgroup is shared or
// could not be read in this tick, for example because it was recreated.
func groupDirs(groups *cgroup.FS, in *state.InstanceStatus) usage.Dirs {
	if in.Cgroup.Shared != "" || in.Err != "" {
		return nil
	}
	paths := in.Cgroup.Paths
	if in.Cgroup.Version == 2 {
		paths = map[string]string{"": in.Cgroup.Path}
	}
	return groups.Dirs(paths)
}

// ReportRunTime adds the CPU time of the latency probes to a snapshot that reports BPF run times.
func (u *Usage) ReportRunTime(next *state.Snapshot) error {
	if u.latency == nil || next.Probe.RunTime == nil {
		return nil
	}
	times, err := u.latency.RunTime()
	maps.Copy(next.Probe.RunTime, times)
	return err
}
