package isolation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/executor"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/kubelet"
	"github.com/mooring-dev/mooring/agent/resources/neighbor"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

// StateFile holds the original values of the settings, and the baselines of current findings.
const StateFile = "isolation.json"

// unitProperties names the files that systemd rewrites from its own record.
var unitProperties = map[string]string{"cpu.weight": "CPUWeight", "cpu.shares": "CPUShares", "memory.low": "MemoryLow"}

// entry is a control that the agent has changed, or is about to change.
type entry struct {
	setting
	Pod      string `json:"pod"`
	CgroupID uint64 `json:"cgroupId"`
	Original string `json:"original"`
	// Previous is what Value replaces. The control still has it if the agent was killed before the write.
	Previous string `json:"previous"`
	// Millicores is the CPU limit to which an original CPU weight belongs.
	Millicores int64 `json:"millicores,omitempty"`
	// recorded is true once this process has given the value to systemd.
	recorded bool
	// shape is the result of shapeOf when memory.low was last taken over.
	shape string
}

// saved is the content of StateFile.
type saved struct {
	BootID  string            `json:"bootId"`
	Entries map[string]*entry `json:"entries"`
	// Egress has the network namespaces with a limit, by pod UID.
	Egress    map[string]change.NetNamespace `json:"egress"`
	Baselines neighbor.Baselines             `json:"baselines,omitempty"`
}

// ledger applies and restores settings. It is not safe for concurrent use.
type ledger struct {
	saved
	host      *host.Host
	executor  *executor.Executor
	systemd   Systemd
	kubelet   *kubelet.Monitor
	conflicts map[string]*writer.Conflict
	failures  map[string]failure
}

type failure struct {
	at  time.Time
	err error
}

// load reads the state file. A reboot has reset every value.
func (l *ledger) load() error {
	l.saved = saved{l.host.BootID(), map[string]*entry{}, map[string]change.NetNamespace{}, nil}

	s, err := host.LoadState[saved]("the record of original limits and weights", filepath.Join(l.host.StateDir(), StateFile))
	if err != nil {
		return err
	}

	if s.BootID == l.BootID {
		maps.DeleteFunc(s.Entries, func(_ string, e *entry) bool { return e == nil })
		maps.Copy(l.Entries, s.Entries)
		maps.Copy(l.Egress, s.Egress)
		l.Baselines = s.Baselines
	}
	return nil
}

func (l *ledger) save() error {
	return host.SaveState(filepath.Join(l.host.StateDir(), StateFile), l.saved)
}

// saveBaselines writes the file if they have changed. They are nil before the detector's first step.
func (l *ledger) saveBaselines(b neighbor.Baselines) error {
	if b == nil || len(b)+len(l.Baselines) == 0 || reflect.DeepEqual(b, l.Baselines) {
		return nil
	}
	l.Baselines = b
	return l.save()
}

// read returns the write of a setting, with the current value in Old.
func (l *ledger) read(s setting) (change.FileChange, error) {
	f, err := l.host.Cgroups().PlanWrite(s.Cgroup, s.File, s.Value)
	if err == nil {
		f.Old, err = cgroup.Read(f)
	}
	return f, err
}

// errYield means that another program owns a control.
var errYield = errors.New("another program, such as the kubelet, manages it")

// enforce applies the settings of a goal.
func (l *ledger) enforce(g goal, now time.Time) error {
	var writes []change.FileChange
	next := map[string]*entry{}
	for _, s := range g.settings {
		f, err := l.read(s)
		if err != nil {
			return err
		}

		e, err := l.decide(g.pod, s, f, now)
		if err != nil {
			return err
		}
		if e != nil {
			f.New = e.Value
			next[s.key()] = e
			writes = append(writes, f)
		}
	}

	if len(writes) > 0 {
		if err := l.commit(g.pod, next, writes); err != nil {
			return err
		}
	}

	for _, s := range g.settings {
		if e := l.Entries[s.key()]; e != nil && !e.recorded {
			if err := l.record(s, e.Value); err != nil {
				return fmt.Errorf("a systemd reload would revert it: %w", err)
			}
			e.recorded = true
		}
	}
	return nil
}

// commit saves the entries and then writes. It does not repeat an attempt that has failed recently, because each one
// syncs the disk.
func (l *ledger) commit(pod string, entries map[string]*entry, writes []change.FileChange) error {
	maps.DeleteFunc(l.failures, func(_ string, f failure) bool { return time.Since(f.at) > writer.RetryInterval })
	if f, ok := l.failures[fmt.Sprint(writes)]; ok {
		return f.err
	}

	maps.Copy(l.Entries, entries)
	err := l.save()
	if err == nil {
		err = l.write(pod, writes...)
	}
	if err != nil {
		l.failures[fmt.Sprint(writes)] = failure{time.Now(), err}
	}
	return err
}

// decide returns the entry for a control that must be written, or nil. f holds its current value.
func (l *ledger) decide(pod string, s setting, f change.FileChange, now time.Time) (*entry, error) {
	if l.conflicts[s.key()] == nil {
		l.conflicts[s.key()] = &writer.Conflict{}
	}

	conflict := l.conflicts[s.key()]
	e := l.Entries[s.key()]
	next := &entry{setting: s, Pod: pod, CgroupID: f.CgroupID, Original: f.Old, Previous: f.Old}
	known := e != nil && e.CgroupID == f.CgroupID
	ours := known && (f.Old == e.Value || !e.recorded && f.Old == e.Previous)
	if ours {
		next.Original = e.Original
		next.Millicores = e.Millicores
		next.shape = e.shape
	} else {
		if known {
			// A fault or cap that has just started is not another program.
			if err := l.executor.Prepare(l.operation(pod, f)); err != nil {
				return nil, err
			}
		}

		delete(l.Entries, s.key())
		// The kubelet sets a new weight when it resizes a pod. From Kubernetes 1.37, every update of a container also
		// clears memory.low (generateLinuxContainerResources in pkg/kubelet/kuberuntime). Neither is a conflict.
		next.Millicores = l.millicores(s)
		next.shape = l.shapeOf(s)
		if known && next.Millicores == e.Millicores && (f.Old != s.Unset || next.shape == e.shape) {
			conflict.Record(now)
		}
	}

	if s.direction != 0 && cmp.Compare(number(next.Original), number(s.Value)) == s.direction {
		next.Value = next.Original
	}

	switch {
	case s.File == "memory.low" && number(readFile(l.host.Cgroups().Dir("memory", s.Cgroup), "memory.min")) > 0:
		return nil, fmt.Errorf("memory.min is set: %w", errYield) // the kubelet's MemoryQoS
	case f.Old == next.Value && (!ours || e.Value == next.Value):
		return nil, nil
	case now.Before(conflict.Until()):
		return nil, fmt.Errorf("%s is left alone until %s: %w", s.File, units.Time(conflict.Until()), errYield)
	case !ours && s.Unset != "" && f.Old != s.Unset:
		return nil, fmt.Errorf("%s is already %q: %w", s.File, f.Old, errYield)
	}
	return next, nil
}

// millicores returns the CPU limit of the cgroup of a CPU weight, or 0.
func (l *ledger) millicores(s setting) int64 {
	if s.Unset != "" {
		return 0
	}
	now, _ := l.host.Cgroups().Settings(s.Cgroup) // a write to a removed cgroup fails anyway
	return now.CPUMillicores
}

// shapeOf returns a text that changes with each resize or pin of the cgroup of a memory.low, and "" for other settings.
// It includes the kubelet's shared CPUs, because the agent soon undoes their effect on a pinned container.
func (l *ledger) shapeOf(s setting) string {
	if s.File != "memory.low" {
		return ""
	}

	var shape []string
	dir := l.host.Cgroups().Dir("memory", s.Cgroup)
	for _, file := range []string{"cpu.max", "cpu.weight", "memory.max", "memory.high", "cpuset.cpus", "cpuset.mems"} {
		shape = append(shape, readFile(dir, file))
	}

	assigned, _ := l.kubelet.Assignments() // an unknown pool differs from a known one, so it causes no conflict
	return fmt.Sprint(shape, assigned.Shared.String())
}

func (l *ledger) operation(pod string, files ...change.FileChange) *change.Operation {
	op := &change.Operation{ID: "isolate/" + pod, Kind: "isolate", Instance: pod, BootID: l.BootID}
	for i := range files {
		op.Changes = append(op.Changes, change.Change{Class: change.File, File: &files[i]})
	}
	return op
}

func (l *ledger) write(pod string, files ...change.FileChange) error {
	op := l.operation(pod, files...)
	err := l.executor.Apply(context.Background(), op, false)
	// The entries cover a failed rollback, and an open record would block the next attempt.
	return errors.Join(err, l.executor.GiveUp(op.ID))
}

// record gives a value to systemd, if that would otherwise overwrite it.
func (l *ledger) record(s setting, value string) error {
	if property := unitProperties[s.File]; property != "" {
		return l.systemd.Set(path.Base(s.Cgroup), property, uint64(number(value)))
	}
	return nil
}

// restoreExcept restores and forgets all entries that keep rejects.
func (l *ledger) restoreExcept(keep func(*entry) bool) error {
	var errs []error
	count := len(l.Entries)
	// In this order, iocost is disabled before it loses its model.
	for _, key := range slices.Backward(slices.Sorted(maps.Keys(l.Entries))) {
		if e := l.Entries[key]; keep(e) {
			continue
		} else if err := l.restore(e); err != nil && !errors.Is(err, cgroup.ErrGone) && !errors.Is(err, fs.ErrNotExist) {
			errs = append(errs, fmt.Errorf("restore %s: %w", e.File, err))
			continue
		}
		delete(l.Entries, key)
	}

	if len(l.Entries) < count {
		errs = append(errs, l.save())
	}
	return errors.Join(errs...)
}

// restore writes the original value, unless another program has replaced the agent's.
func (l *ledger) restore(e *entry) error {
	f, err := l.read(e.setting)
	if err != nil || f.CgroupID != e.CgroupID {
		return err
	}

	f.New = e.Original
	if e.Millicores > 0 && !l.kubelet.MayReport(kubelet.ContainerWeight) { // a resize would have scaled the weight
		weight := l.host.Cgroups().ResizedWeight(e.Cgroup, int64(number(e.Original)), e.Millicores, l.millicores(e.setting))
		f.New = strconv.FormatInt(weight, 10)
	}
	if f.Old != f.New && (f.Old == e.Value || f.Old == e.Previous) {
		err = l.write(e.Pod, f)
	} else {
		// This fails if the value is that of a fault, which will restore the agent's.
		f.New = f.Old
		err = l.executor.Prepare(l.operation(e.Pod, f))
	}

	if err != nil {
		return err
	}
	return l.record(e.setting, f.New)
}
