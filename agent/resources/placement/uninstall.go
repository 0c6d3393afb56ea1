package placement

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/cri"
	"github.com/mooring-dev/mooring/numa"
)

// restorer reverts pins when the agent is uninstalled.
type restorer struct {
	host        *host.Host
	writer      *writer.Writer
	runtimeSync *writer.RuntimeSync
	pins        *pinStore
	migrator    *migrator
	runtime     *cri.Runtime
}

// UnpinAll restores the original cpusets of all pinned cgroups, and describes each step on w.
func (rs *restorer) UnpinAll(ctx context.Context, w io.Writer) error {
	tx := rs.writer.Lock()
	defer tx.Unlock()
	pins, err := readPins(rs.host.StateDir())
	errs := []error{err}
	for _, p := range pins {
		if err := rs.restore(ctx, tx, p, w); err != nil {
			errs = append(errs, fmt.Errorf("unpin %q: %w", p.Instance, err))
		}
	}
	return errors.Join(errs...)
}

// restore restores a cgroup's original cpuset. It skips a cgroup that was removed or recreated, or whose
// cpuset another process has changed since.
func (rs *restorer) restore(ctx context.Context, tx *writer.Tx, p pin, w io.Writer) error {
	in := &state.InstanceStatus{Instance: state.Instance{ID: p.Instance, Cgroup: p.Cgroup}}
	if p.BootID != rs.host.BootID() {
		return rs.pins.forget(&in.Instance)
	}
	var back []pinFile
	for _, f := range p.Files {
		if !f.exists() {
			return rs.pins.forget(&in.Instance)
		}
		now, err := f.read()
		switch {
		case err != nil:
			return err
		case filepath.Base(f.Path) == memoryMigrateFile: // restored last, below
		case host.SameList(now, f.Old): // the pin's write failed or was already reverted
		case f.ours(now):
			back = append(back, f)
		default:
			fmt.Fprintf(w, "%s: skipped, because %s contains %q instead of the pinned %q\n", p.Instance, f.Path, now, f.New)
			return rs.pins.forget(&in.Instance)
		}
	}
	files, err := rs.planRestore(&in.Instance, back)
	var stays int64
	if err == nil {
		files, stays, err = rs.leaveMemory(&in.Instance, files)
	}
	if errors.Is(err, cgroup.ErrGone) {
		return rs.pins.forget(&in.Instance)
	}
	if err != nil {
		return err
	}
	if stays > 0 {
		fmt.Fprintf(w, "%s: keeps its pinned memory nodes in addition to its original ones: %dMi is on them, and migrating it would block container starts on the node\n", p.Instance, stays>>20)
	}

	files = append(files, p.restoreMemoryMigrate()...)
	if len(files) > 0 {
		out, err := rs.pins.write(ctx, tx, in, files, false)
		if errors.Is(err, cgroup.ErrGone) {
			return rs.pins.forget(&in.Instance)
		}
		if err != nil {
			return err
		}
		if err := rs.runtimeSync.Sync(ctx, &in.Instance, true, rs.runtime.Once); err != nil {
			return err
		}
		for _, c := range out.Changes {
			fmt.Fprintf(w, "%s: %s\n", p.Instance, c)
		}
	}

	return rs.pins.forget(&in.Instance)
}

// planRestore returns the writes that restore the original lists. It uses the parent's list if the original
// was empty, which the kernel rejects for a cgroup with processes, or if none of it is still available.
func (rs *restorer) planRestore(in *state.Instance, back []pinFile) ([]change.FileChange, error) {
	if len(back) == 0 {
		return nil, nil
	}

	g, err := rs.host.Open(in)
	if err != nil {
		return nil, err
	}

	cpus, mems, err := g.Allowed()
	if err != nil {
		return nil, err
	}

	var files, all []change.FileChange
	for _, f := range back {
		allowed := cpus
		if filepath.Base(f.Path) == "cpuset.mems" {
			allowed = mems
		}
		if old := stillAllowed(f.Old, allowed); old != "" {
			files = append(files, change.FileChange{Path: f.Path, CgroupID: f.CgroupID, New: old})
			continue
		}
		if all == nil {
			all, err = g.PlanPin("", "")
			if err != nil {
				return nil, err
			}
		}

		for _, c := range all {
			if c.Path == f.Path {
				files = append(files, c)
			}
		}
	}
	return files, nil
}

// leaveMemory keeps the pinned nodes in the restored cpuset.mems if more than maxSyncBytes bytes would have to
// leave them, because the kernel would move those synchronously. It returns the adjusted writes and the
// bytes that stay.
func (rs *restorer) leaveMemory(in *state.Instance, files []change.FileChange) ([]change.FileChange, int64, error) {
	i := slices.IndexFunc(files, func(c change.FileChange) bool { return filepath.Base(c.Path) == "cpuset.mems" && c.New != "" })
	if i < 0 {
		return files, 0, nil
	}
	g, err := rs.host.Open(in)
	if err != nil {
		return nil, 0, err
	}
	huge, errHuge := rs.migrator.hugePages(g)
	now, errNow := host.ReadCgroup(g)
	has, errHas := numa.ParseCPUSet(now.MemoryNodes)
	original, errOriginal := numa.ParseCPUSet(files[i].New)
	stray, _, errStray := rs.migrator.remoteMemory(g, original)
	if err := errors.Join(errHuge, errNow, errHas, errOriginal, errStray); err != nil {
		return nil, 0, fmt.Errorf("read its memory placement: %w", err)
	}

	stray += bytesOutside(original.List(), state.Resources{NodeBytes: huge})
	if stray <= maxSyncBytes {
		return files, 0, nil
	}

	files[i].New = original.Union(has).String()
	return files, stray, nil
}

// stillAllowed removes from an original list what the parent cgroup no longer allows, such as offline
// CPUs. The kernel would reject the list otherwise.
func stillAllowed(old, allowed string) string {
	was, errWas := numa.ParseCPUSet(old)
	is, errIs := numa.ParseCPUSet(allowed)
	if errors.Join(errWas, errIs) != nil || was.Minus(is).Len() == 0 {
		return old
	}
	return was.Intersect(is).String()
}
