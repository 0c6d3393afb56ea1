package placement

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/numa"
)

// pin is the saved record of one pinned cgroup.
type pin struct {
	Instance string       `json:"instance"`
	Cgroup   state.Cgroup `json:"cgroup"`
	// BootID identifies the boot in which the cgroup IDs (inode numbers) are valid.
	BootID string    `json:"bootId"`
	Since  time.Time `json:"since"`
	Files  []pinFile `json:"files"`
	// ByHand is set if a user requested the pin.
	ByHand bool `json:"byHand,omitempty"`
	// Cores is the manually requested core mode, and Own lists the dedicated CPUs.
	Cores numa.Cores `json:"cores,omitempty"`
	Own   []int      `json:"own,omitempty"`
	// Divided is set on a machine with one NUMA node if the cpuset was restricted because some instance
	// has dedicated cores.
	Divided bool `json:"divided,omitempty"`
	// Unfinished is the target node of an unfinished memory migration. A restarted agent resumes it.
	Unfinished *int `json:"unfinished,omitempty"`
	// UnfinishedOn replaces Unfinished if there are several target nodes.
	UnfinishedOn []int `json:"unfinishedOn,omitempty"`
	// Home lists the last nodes of an instance whose policy allows several. A restarted agent keeps it
	// there.
	Home []int `json:"home,omitempty"`
	// On lists the nodes of the last completed pin. A restarted container returns to them.
	On []int `json:"on,omitempty"`
	// Gone is when the container was first found missing. The record is kept for pinRetention after
	// that.
	Gone time.Time `json:"gone,omitzero"`
	// Before holds the bytes on each NUMA node at the start of the migration. If the target fills up,
	// the rollback restores this distribution.
	Before map[int]int64 `json:"before,omitempty"`
	// Widened is set while the pin has given way.
	Widened *widening `json:"widened,omitempty"`
	// Postponed replaces this pin for the next container.
	Postponed *postponedPin `json:"postponed,omitempty"`
}

// goal returns the target nodes of an unfinished migration, or an empty set.
func (p *pin) goal() numa.CPUSet {
	if p.Unfinished != nil {
		return numa.NewCPUSet(*p.Unfinished)
	}
	return numa.NewCPUSet(p.UnfinishedOn...)
}

func (p *pin) setGoal(nodes numa.CPUSet) {
	p.Unfinished = nil
	p.UnfinishedOn = nil
	switch nodes.Len() {
	case 0:
	case 1:
		p.Unfinished = new(nodes.First())
	default:
		p.UnfinishedOn = nodes.List()
	}
}

// requestedNodes returns the most recently requested nodes, to which a restarted container returns.
func (p *pin) requestedNodes() numa.CPUSet {
	if p.Postponed != nil {
		return numa.NewCPUSet(p.Postponed.Nodes...)
	}
	if goal := p.goal(); goal.Len() > 0 {
		return goal
	}
	return numa.NewCPUSet(p.On...)
}

// inherited returns whether the pin of a restarted container is manual, and its requested cores.
func (p *pin) inherited() (byHand bool, cores numa.Cores) {
	if p.Postponed != nil {
		return true, p.Postponed.Cores
	}
	return p.ByHand, p.Cores
}

// inferNodes fills in a missing On from the current cpuset, and reports whether it did. On is missing in
// some stored records, and for containers that were created with their placement.
func (p *pin) inferNodes() bool {
	if p.requestedNodes().Len() > 0 {
		return false
	}
	for _, f := range p.Files {
		if now, err := f.read(); filepath.Base(f.Path) == "cpuset.mems" && f.exists() && err == nil && host.SameList(now, f.New) {
			on, _ := numa.ParseCPUSet(now) // SameList has validated it
			p.On = on.List()
		}
	}
	return len(p.On) > 0
}

// restoreMemoryMigrate returns the write that restores cpuset.memory_migrate to its original value. Apply it
// after all other writes.
func (p *pin) restoreMemoryMigrate() []change.FileChange {
	for _, f := range p.Files {
		if now, err := f.read(); filepath.Base(f.Path) == memoryMigrateFile && err == nil && now == f.New {
			return []change.FileChange{{Path: f.Path, CgroupID: f.CgroupID, New: f.Old}}
		}
	}
	return nil
}

// add records a planned write. If the file still has a value that the agent wrote, the original value is
// kept for unpinning.
func (p *pin) add(c change.FileChange) error {
	f := pinFile{Path: c.Path, CgroupID: c.CgroupID, New: c.New}
	now, err := f.read()
	if err != nil {
		return err
	}

	f.Old = now
	i := slices.IndexFunc(p.Files, func(o pinFile) bool { return o.Path == f.Path && o.CgroupID == f.CgroupID })
	if i < 0 {
		p.Files = append(p.Files, f)
		return nil
	}
	if last := &p.Files[i]; last.ours(now) {
		f.Old = last.Old
		f.Prior = now
		if last.New == f.New && last.widened(now) {
			f.Prior = last.Prior // this resumes the previous pin
		}
	}

	p.Files[i] = f
	return nil
}

// pinFile records the write of one cpuset control file.
type pinFile struct {
	Path     string `json:"path"`
	CgroupID uint64 `json:"cgroupId"`
	// Old is the value before the first pin.
	Old string `json:"old"`
	New string `json:"new"`
	// Prior is the value of the previous pin, which remains if writing New fails.
	Prior string `json:"prior,omitempty"`
}

// ours reports whether the agent wrote the file's current value.
func (f *pinFile) ours(now string) bool {
	return host.SameList(now, f.New) || f.Prior != "" && host.SameList(now, f.Prior) || f.widened(now)
}

// widened reports whether now is the temporary cpuset.mems of a migration: the previous nodes plus the
// target nodes.
func (f *pinFile) widened(now string) bool {
	if filepath.Base(f.Path) != "cpuset.mems" {
		return false
	}

	list, err := numa.ParseCPUSet(now)
	fresh, errNew := numa.ParseCPUSet(f.New)
	for _, before := range []string{f.Old, f.Prior} {
		had, errHad := numa.ParseCPUSet(before)
		if errors.Join(err, errNew, errHad) == nil && had.Len() > 0 && list.Equal(had.Union(fresh)) {
			return true
		}
	}
	return false
}

// lacksOnlyOffline reports whether now is the pinned list minus offline CPUs. Those are also missing from the
// parent cgroup, unlike CPUs that another process removed.
func (f *pinFile) lacksOnlyOffline(now string, above numa.CPUSet) bool {
	wrote, err := numa.ParseCPUSet(f.New)
	left := wrote.Intersect(above)
	return err == nil && left.Len() > 0 && host.SameList(now, left.String())
}

// exists reports whether the cgroup still exists and was not recreated.
func (f *pinFile) exists() bool {
	fi, err := os.Lstat(filepath.Dir(f.Path))
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	st, ok := fi.Sys().(*syscall.Stat_t)
	return ok && st.Ino == f.CgroupID
}

// read returns the file's current value.
func (f *pinFile) read() (string, error) {
	b, err := os.ReadFile(f.Path)
	if err != nil {
		return "", fmt.Errorf("read cpuset: %w", err)
	}
	return strings.TrimSpace(string(b)), nil
}

func isPinOf(p *pin, in *state.Instance) bool {
	return p.Cgroup.ID == in.Cgroup.ID && p.Cgroup.Path == in.Cgroup.Path
}

// wasPinOf reports whether a pin belongs to the instance's current or an earlier container. It compares
// pod cgroups, because each container has a new cgroup.
func wasPinOf(p *pin, in *state.Instance) bool {
	return p.Instance == in.ID && cgroup.PodPath(discovery.Requested(p.Cgroup.Path)) == cgroup.PodPath(discovery.Requested(in.Cgroup.Path))
}
