package placement

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/kubelet"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/system/cri"
	"github.com/mooring-dev/mooring/numa"
)

// PinsFile is the state file of pinned cgroups. The reported placement always comes from the kernel, not from this
// file.
const PinsFile = "pins.json"

// pinStore saves pins, so that the next agent can resume them and Uninstall can revert them. It has no
// lock of its own: the shared node lock (package writer) serializes changes.
type pinStore struct {
	host        *host.Host
	kubelet     *kubelet.Monitor
	writer      *writer.Writer
	assignments *assignments
	log         *slog.Logger
	runtime     *cri.Runtime
}

// maxPins is the maximum number of records in PinsFile.
const maxPins = 1024

// pinRetention is how long the pin of an exited container is remembered. The kubelet's restart
// backoff is up to five minutes.
const pinRetention = 15 * time.Minute

// memoryMigrateFile is the cgroup v1 file that makes the kernel move pages when cpuset.mems changes. The agent
// disables it and moves the pages itself.
const memoryMigrateFile = "cpuset.memory_migrate"

// readPins returns the records of a state directory, the oldest first.
// A corrupted file stays in place, unlike other state files, because it alone has the original cpusets.
func readPins(dir string) ([]pin, error) {
	b, err := os.ReadFile(filepath.Join(dir, PinsFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read pins: %w", err)
	}

	var pins []pin
	if err := json.Unmarshal(b, &pins); err != nil {
		return nil, fmt.Errorf("decode %s: %w; remove the file to continue, but uninstall will then not restore existing pins",
			filepath.Join(dir, PinsFile), err)
	}
	return pins, nil
}

func (ps *pinStore) save(pins []pin) error {
	return ps.host.Disk().Try(func() error { return host.SaveState(filepath.Join(ps.host.StateDir(), PinsFile), pins) })
}

// record saves planned cpuset writes before they are applied. A manual pin stays manual until the
// instance is unpinned. The caller holds the node lock.
func (ps *pinStore) record(in *state.Instance, files []change.FileChange, byHand bool) error {
	if err := ps.recordInitialLocked(in); err != nil {
		return err
	}

	pins, i, err := ps.pinsWith(in)
	if err != nil {
		return err
	}

	noted := byHand && (!pins[i].ByHand || pins[i].Postponed != nil)
	if noted {
		pins[i].ByHand = true
		pins[i].Postponed = nil
		ps.assignments.setPostponed(in.Cgroup.ID, nil)
		ps.assignments.setManual(in.Cgroup.ID, true)
	}

	for _, c := range files {
		if name := filepath.Base(c.Path); name != "cpuset.cpus" && name != "cpuset.mems" && name != memoryMigrateFile {
			continue
		}
		if err := pins[i].add(c); err != nil {
			return err
		}
		noted = true
	}

	if !noted {
		return nil
	}
	return ps.save(pins)
}

// recordLists records the cpuset that a container was created with as a pin. back holds the writes that
// would unpin it. The caller holds the node lock.
func (ps *pinStore) recordLists(in *state.Instance, back []change.FileChange) error {
	pins, i, err := ps.pinsWith(in)
	if err != nil {
		return err
	}
	for _, c := range back {
		f := pinFile{Path: c.Path, CgroupID: c.CgroupID}
		if name := filepath.Base(c.Path); name != "cpuset.cpus" && name != "cpuset.mems" ||
			slices.ContainsFunc(pins[i].Files, func(o pinFile) bool { return o.Path == f.Path }) {
			continue
		}

		f.New, err = f.read()
		if err != nil {
			return err
		}

		pins[i].Files = append(pins[i].Files, f)
	}
	pins[i].inferNodes()
	return ps.save(pins)
}

// recordHome saves the nodes of an instance with the MinimalNodes policy, even if no write was needed.
// Otherwise a restarted agent could choose other nodes and migrate memory only because free capacity has
// changed.
func (ps *pinStore) recordHome(in *state.InstanceStatus, on numa.CPUSet) {
	if host.Declared(in).NUMA != state.NUMAMinimalNodes || on.Equal(ps.assignments.home(in.Cgroup.ID)) {
		return
	}

	tx := ps.writer.Lock()
	defer tx.Unlock()
	pins, i, err := ps.pinsWith(&in.Instance)
	if err == nil {
		pins[i].Home = on.List()
		err = ps.save(pins)
	}
	if err != nil {
		ps.log.Warn("cannot save the placement; the agent might move the instance after a restart", "component", "agent", "instance", in.ID,
			"err", err)
	}
	ps.assignments.setHome(in.Cgroup.ID, on)
}

// pinsWith loads the pins that are still relevant, and returns them with the index of the instance's
// record. It adds that record if needed. A new record inherits a manual pin from the previous container.
func (ps *pinStore) pinsWith(in *state.Instance) (pins []pin, i int, err error) {
	all, err := readPins(ps.host.StateDir())
	if err != nil {
		return nil, 0, err
	}
	var byHand bool
	var cores numa.Cores
	for _, p := range all {
		if manual, requested := p.inherited(); manual && wasPinOf(&p, in) {
			byHand = true
			cores = requested
		}
	}
	pins = slices.DeleteFunc(all, func(p pin) bool { return p.BootID != ps.host.BootID() })
	for i := range pins {
		if p := &pins[i]; p.Gone.IsZero() && ps.isGone(p) {
			p.Gone = time.Now()
		}
	}
	pins = slices.DeleteFunc(pins, func(p pin) bool {
		return !p.Gone.IsZero() &&
			(p.requestedNodes().Len() == 0 || len(pins) >= maxPins || time.Since(p.Gone) > pinRetention || wasPinOf(&p, in))
	})

	i = slices.IndexFunc(pins, func(p pin) bool { return isPinOf(&p, in) })
	if i >= 0 {
		return pins, i, nil
	}

	if len(pins) >= maxPins {
		return nil, 0, fmt.Errorf("%s has reached its maximum of %d pinned cgroups: unpin some instances first",
			filepath.Join(ps.host.StateDir(), PinsFile), len(pins))
	}
	ps.assignments.setManual(in.Cgroup.ID, byHand)
	ps.assignments.setPostponed(in.Cgroup.ID, nil) // old kernels reuse the ID of a removed cgroup
	ps.assignments.setCores(in.Cgroup.ID, coreAllocation{requested: cores})
	return append(pins,
		pin{Instance: in.ID, Cgroup: in.Cgroup, BootID: ps.host.BootID(), Since: time.Now(), ByHand: byHand, Cores: cores}), len(pins), nil
}

// isGone reports whether the cgroup of a record was removed. A record from recordHome may have no files.
func (ps *pinStore) isGone(p *pin) bool {
	_, err := ps.host.Open(&state.Instance{Cgroup: p.Cgroup})
	return err != nil && !slices.ContainsFunc(p.Files, func(f pinFile) bool { return f.exists() })
}

// recordGoal saves the target nodes of an instance's migration. An empty set marks it as finished or
// canceled. The caller holds the node lock.
func (ps *pinStore) recordGoal(in *state.Instance, nodes numa.CPUSet) error {
	pins, err := readPins(ps.host.StateDir())
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(pins, func(p pin) bool { return isPinOf(&p, in) }); i >= 0 {
		if nodes.Len() > 0 && !nodes.Equal(pins[i].goal()) {
			now, err := ps.host.Stat(in)
			if err != nil {
				return fmt.Errorf("read cgroup: %w", err)
			}
			pins[i].Before = now.NodeBytes
		}
		pins[i].setGoal(nodes)
		if err := ps.save(pins); err != nil {
			return err
		}
	}

	ps.assignments.setGoal(in.Cgroup.ID, nodes)
	return nil
}

// find returns the record of an instance's pin.
func (ps *pinStore) find(in *state.Instance) (*pin, error) {
	pins, err := readPins(ps.host.StateDir())
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(pins, func(p pin) bool { return isPinOf(&p, in) })
	if i < 0 {
		return nil, fmt.Errorf("%s has no entry for it", filepath.Join(ps.host.StateDir(), PinsFile))
	}
	return &pins[i], nil
}

// load restores the assignments, including unfinished pins, from PinsFile.
func (ps *pinStore) load() {
	pins, err := readPins(ps.host.StateDir())
	if err != nil {
		ps.log.Warn("cannot resume the pins that were in progress before the agent restarted", "component", "agent", "err", err)
		return
	}

	found := false
	for i := range pins {
		p := &pins[i]
		if p.BootID != ps.host.BootID() {
			continue
		}
		ps.assignments.setGoal(p.Cgroup.ID, p.goal())
		ps.assignments.setWidening(p.Cgroup.ID, p.Widened)
		ps.assignments.setPostponed(p.Cgroup.ID, p.Postponed)
		ps.assignments.setManual(p.Cgroup.ID, p.ByHand)
		ps.assignments.setHome(p.Cgroup.ID, numa.NewCPUSet(p.Home...))
		ps.assignments.setCores(p.Cgroup.ID, coreAllocation{requested: p.Cores, cpus: numa.NewCPUSet(p.Own...), divided: p.Divided})
		found = p.inferNodes() || found
	}

	if !found {
		return
	}
	if err := ps.save(pins); err != nil {
		ps.log.Warn("cannot load the saved pins; instances might lose their pins when their containers restart", "component", "agent",
			"err", err)
	}
}

// forget deletes the record of an unpinned cgroup. The caller holds the node lock.
func (ps *pinStore) forget(in *state.Instance) error {
	ps.assignments.setGoal(in.Cgroup.ID, numa.CPUSet{})
	ps.assignments.setWidening(in.Cgroup.ID, nil)
	ps.assignments.setPostponed(in.Cgroup.ID, nil)
	ps.assignments.setManual(in.Cgroup.ID, false)
	ps.assignments.setHome(in.Cgroup.ID, numa.CPUSet{})
	ps.assignments.setCores(in.Cgroup.ID, coreAllocation{})
	ps.runtime.Noted(containerOf(in))
	pins, err := readPins(ps.host.StateDir())
	if err != nil {
		return err
	}

	n := len(pins)
	pins = slices.DeleteFunc(pins, func(p pin) bool { return isPinOf(&p, in) || wasPinOf(&p, in) })
	if len(pins) == n {
		return nil
	}
	return ps.save(pins)
}

// recordDone marks the pin to the given nodes as complete. The caller holds the node lock.
func (ps *pinStore) recordDone(in *state.Instance, nodes numa.CPUSet) error {
	pins, err := readPins(ps.host.StateDir())
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(pins, func(p pin) bool { return isPinOf(&p, in) }); i >= 0 {
		pins[i].setGoal(numa.CPUSet{})
		pins[i].On = nodes.List()
		pins[i].Widened = nil
		if err := ps.save(pins); err != nil {
			return err
		}
	}

	ps.assignments.setWidening(in.Cgroup.ID, nil)
	ps.assignments.setGoal(in.Cgroup.ID, numa.CPUSet{})
	return nil
}

// recordWidening saves a widening, which replaces an unfinished pin. nil removes it. The caller holds the node lock.
func (ps *pinStore) recordWidening(in *state.Instance, w *widening) error {
	pins, i, err := ps.pinsWith(in)
	if err != nil {
		return err
	}

	pins[i].Widened = w
	if w != nil {
		pins[i].On = w.Nodes
		pins[i].setGoal(numa.CPUSet{})
	}
	if err := ps.save(pins); err != nil {
		return err
	}

	ps.assignments.setWidening(in.Cgroup.ID, w)
	ps.assignments.setGoal(in.Cgroup.ID, pins[i].goal())
	return nil
}

// recordMigrated marks a pin as complete if the previous agent applied it but stopped before saving
// that.
func (ps *pinStore) recordMigrated(in *state.Instance, nodes numa.CPUSet) error {
	tx := ps.writer.Lock()
	defer tx.Unlock()
	if begun, ok := ps.assignments.unfinished(in.Cgroup.ID); !ok || !begun.Equal(nodes) {
		return nil
	}
	now, err := ps.host.Stat(in)
	if err != nil || !host.SameList(now.MemoryNodes, nodes.String()) {
		return err // a newer pin has started and is not finished
	}
	return ps.recordDone(in, nodes)
}

// recordCores saves an instance's core allocation before it is applied. The caller holds the node lock.
func (ps *pinStore) recordCores(in *state.Instance, c coreAllocation) error {
	if was := ps.assignments.coresOf(in.Cgroup.ID); was.requested == c.requested && was.cpus.Equal(c.cpus) && was.divided == c.divided {
		ps.assignments.setCores(in.Cgroup.ID, c)
		return nil
	}

	pins, i, err := ps.pinsWith(in)
	if err != nil {
		return err
	}

	pins[i].Cores = c.requested
	pins[i].Own = c.cpus.List()
	pins[i].Divided = c.divided
	if err := ps.save(pins); err != nil {
		return err
	}

	ps.assignments.setCores(in.Cgroup.ID, c)
	return nil
}

// recordRestart transfers a manual pin and its core request to a restarted container on a machine with
// one NUMA node. No memory needs to move.
func (ps *pinStore) recordRestart(in *state.Instance, on numa.CPUSet) error {
	tx := ps.writer.Lock()
	defer tx.Unlock()
	pins, i, err := ps.pinsWith(in)
	if err != nil {
		return err
	}
	pins[i].On = on.List()
	return ps.save(pins)
}

// recordInitial records a pin for a container that the runtime created with its placement, so that
// Uninstall can revert it.
func (ps *pinStore) recordInitial(in *state.InstanceStatus) {
	c := containerOf(&in.Instance)
	if !ps.runtime.Born(c) {
		return
	}
	tx := ps.writer.Lock()
	defer tx.Unlock()
	if err := ps.recordInitialLocked(&in.Instance); err != nil {
		ps.log.Warn("cannot save the container's initial placement; uninstall will not restore it", "component", "cri", "instance", in.ID,
			"err", err)
		ps.runtime.Noted(c)
	}
}

// recordInitialLocked is recordInitial for a caller that holds the node lock. It must run before any
// other pin is recorded, or the initial cpuset would be attributed to another process.
func (ps *pinStore) recordInitialLocked(in *state.Instance) error {
	c := containerOf(in)
	if !ps.runtime.Born(c) {
		return nil
	}

	g, err := ps.host.Open(in)
	if err != nil {
		return err
	}

	back, err := g.PlanPin("", "")
	if err != nil {
		return err
	}
	if err := ps.recordLists(in, back); err != nil {
		return err
	}

	ps.runtime.Noted(c)
	return nil
}

// recordOffline updates a pin after cgroup v1 has removed offline CPUs from its cpuset, so that the
// agent still recognizes the value as its own.
func (ps *pinStore) recordOffline(in *state.Instance) error {
	tx := ps.writer.Lock()
	defer tx.Unlock()
	pins, err := readPins(ps.host.StateDir())
	i := slices.IndexFunc(pins, func(p pin) bool { return isPinOf(&p, in) })
	if err != nil || i < 0 {
		return err
	}

	g, err := ps.host.Open(in)
	if err != nil {
		return err
	}

	above, err := parentCPUs(g)
	if err != nil {
		return err
	}

	for j := range pins[i].Files {
		f := &pins[i].Files[j]
		now, err := f.read()
		if filepath.Base(f.Path) == "cpuset.cpus" && err == nil && !f.ours(now) && f.lacksOnlyOffline(now, above) {
			f.New = now
			return ps.save(pins)
		}
	}
	return nil
}

// previousPin returns the pin of an instance's previous container: its nodes, whether it was manual, and
// its core mode. It returns no nodes once the current container has a pin.
func (ps *pinStore) previousPin(in *state.Instance) (on numa.CPUSet, byHand bool, cores numa.Cores) {
	pins, err := readPins(ps.host.StateDir())
	if err != nil { // saving the next pin reports this error
		return on, false, cores
	}

	for _, p := range pins {
		switch {
		case isPinOf(&p, in):
			return numa.CPUSet{}, false, cores
		case wasPinOf(&p, in) && p.BootID == ps.host.BootID():
			on = p.requestedNodes()
			byHand, cores = p.inherited()
		}
	}
	return on, byHand, cores
}

// previousNode returns the node to which a restarted instance should return, or nil. With the Spread
// policy only a manual pin returns, because another member of the cluster may be on that node now.
func (ps *pinStore) previousNode(in *state.InstanceStatus) *int {
	on, byHand, _ := ps.previousPin(&in.Instance)
	wants := host.Declared(in).NUMA
	if on.Len() != 1 || wants == state.NUMAMinimalNodes || wants == state.NUMASpread && !byHand {
		return nil
	}
	return new(on.First())
}

// wrote reports whether the agent wrote the current value of the given cpuset file.
func (ps *pinStore) wrote(in *state.Instance, file string) bool {
	noted, err := ps.find(in)
	return err == nil && slices.ContainsFunc(noted.Files, func(f pinFile) bool {
		now, err := f.read()
		return filepath.Base(f.Path) == file && err == nil && f.ours(now)
	})
}

// write applies cpuset changes. It keeps a pod's CPUs within the kubelet's shared pool.
func (ps *pinStore) write(
	ctx context.Context, tx *writer.Tx, in *state.InstanceStatus, files []change.FileChange, dryRun bool,
) (*writer.Outcome, error) {
	if err := ps.kubelet.RestrictToSharedPool(&in.Instance, files); err != nil {
		return nil, kubelet.RejectPin(&in.Instance, err)
	}
	return tx.Apply(ctx, "pin", in, files, dryRun)
}
