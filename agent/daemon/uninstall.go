package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/mooring-dev/mooring/agent/advisor/inspection"
	"github.com/mooring-dev/mooring/agent/node/collect"
	"github.com/mooring-dev/mooring/agent/node/statedisk"
	"github.com/mooring-dev/mooring/agent/resources/admission"
	"github.com/mooring-dev/mooring/agent/resources/isolation"
	"github.com/mooring-dev/mooring/agent/resources/placement"
	"github.com/mooring-dev/mooring/agent/resources/resize"
	"github.com/mooring-dev/mooring/agent/resources/trendfile"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/statements/monitor"
	"github.com/mooring-dev/mooring/agent/storage/history"
	"github.com/mooring-dev/mooring/agent/system/atomicfile"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

// Uninstall reverts the agent's changes to this node and removes its files. It rolls back open
// operations, restores pinned cpusets, I/O limits and weights, and removes the helper cgroups, the socket and
// the state files. It prints each step to w. Resized limits are kept, and so is what the agent has measured and
// recorded, unless purge is set.
//
// Uninstall fails while an agent is running. If a rollback fails, it keeps the state directory so that
// it can be run again.
func Uninstall(ctx context.Context, cfg Config, purge bool, log *slog.Logger, w io.Writer) error {
	if c, err := net.Dial("unix", cfg.Socket); err == nil {
		return errors.Join(fmt.Errorf("an agent is listening on %s: stop it first", cfg.Socket), c.Close())
	}
	if _, err := os.Stat(cfg.StateDir); err == nil {
		cfg.Kubernetes = false
		cfg.Listen = ""
		a, err := New(cfg, log)
		if err != nil {
			return err
		}
		// Hold the journal's lock until everything is removed. Otherwise an agent that starts meanwhile
		// would lose its journal.
		defer a.Close()
		if err := a.undoAll(ctx, w); err != nil {
			return err
		}
	}
	return errors.Join(removeCgroups(ctx, cfg.CgroupRoot, w), removeSocket(cfg.Socket, w), removeState(cfg.StateDir, purge, w))
}

// undoAll unpins all instances. Its error also lists the operations that New could not roll back.
func (a *Agent) undoAll(ctx context.Context, w io.Writer) error {
	errs := []error{a.recoverErr, a.checkJournal()}
	for _, f := range a.faults.Unfinished() {
		errs = append(errs, fmt.Errorf("fault %q on %q is not rolled back: %s", f.UID, f.Instance, f.Err))
	}
	for _, note := range a.pendingNotes() {
		errs = append(errs, errors.New(note))
	}
	for _, id := range a.resizes.InProgress() {
		errs = append(errs, fmt.Errorf("the resize of %q is still in progress: start the agent and let it finish, or roll it back with `mooringctl resize %s --abort`", id, id))
	}
	return errors.Join(append(errs, a.isolation.RestoreAll(w), a.placement.UnpinAll(ctx, w))...)
}

// checkJournal returns an error if a corrupted journal might list operations that were not rolled back. That
// includes journals that an earlier start renamed to journal.damaged-*.
func (a *Agent) checkJournal() error {
	aside, err := filepath.Glob(filepath.Join(a.cfg.StateDir, "journal.damaged-*"))
	if err != nil {
		return fmt.Errorf("list corrupted journals: %w", err)
	}
	if len(aside) == 0 {
		if a.damage == "" {
			return nil
		}
		return fmt.Errorf("unknown operations might still be active; inspect the node and run uninstall again: %s", a.damage)
	}

	return fmt.Errorf("a corrupted journal might list operations that are not rolled back: inspect %s, remove it and run uninstall again",
		strings.Join(aside, ", "))
}

// removeCgroups removes the agent's helper cgroups from the cgroup v2 root, or from the root of each v1
// hierarchy.
func removeCgroups(ctx context.Context, root string, w io.Writer) error {
	tree, err := cgroup.New(root)
	if err != nil {
		return fmt.Errorf("open cgroup file system: %w", err)
	}

	roots := []string{root}
	if tree.Mode() != "unified" {
		roots = nil
		entries, err := os.ReadDir(root)
		if err != nil {
			return fmt.Errorf("list cgroup hierarchies: %w", err)
		}
		for _, e := range entries {
			// Skip symbolic links, which are aliases of other hierarchies.
			if e.IsDir() {
				roots = append(roots, filepath.Join(root, e.Name()))
			}
		}
	}

	var errs []error
	for _, r := range roots {
		for _, name := range []string{"mooring.keeper", "mooring.probe"} {
			errs = append(errs, removeBusy(ctx, filepath.Join(r, name), w))
		}
	}
	return errors.Join(errs...)
}

// removeBusy removes a cgroup and retries while it is busy. A disarmed watchdog takes up to a second to
// exit.
func removeBusy(ctx context.Context, dir string, w io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	for {
		err := removeOne(dir, w)
		if !errors.Is(err, syscall.EBUSY) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(100 * time.Millisecond):
		}
	}
}

func removeSocket(socket string, w io.Writer) error {
	err := removeOne(socket, w)
	if dir := filepath.Dir(socket); strings.Contains(filepath.Base(dir), "mooring") {
		err = errors.Join(err, removeOne(dir, w))
	}
	return err
}

// ownFiles lists the files that the agent creates in the state directory.
var ownFiles = []string{
	"journal", "policy.json", "seen.json", "faults.json", admission.ProfilesFile, collect.RefusedFile, placement.PinsFile,
	resize.SizesFile, resize.CachesFile, resize.OperationsFile, placement.MovesFile, writer.PendingFile,
	monitor.HandoverFile, collect.TickedFile, collect.IdentitiesFile, isolation.StateFile, trendfile.Name, "epoch", "lock",
}

// isStateFile reports whether name is one of ownFiles, or a temporary or corrupted copy of one.
func isStateFile(name string) bool {
	name, _, _ = strings.Cut(strings.TrimSuffix(name, atomicfile.TempSuffix), ".damaged-")
	return slices.Contains(ownFiles, name) || strings.HasPrefix(name, statedisk.CheckPrefix)
}

// storedData describes an entry of the state directory that holds measurements or records, or returns "".
func storedData(e fs.DirEntry) string {
	switch name := e.Name(); {
	case e.IsDir() && name == history.Dir:
		return "history, incidents and records"
	case e.IsDir() && name == inspection.Dir:
		return "inspections"
	case !e.Type().IsRegular():
		return ""
	case name == admission.ProfilesFile:
		return "usage profiles"
	case name == trendfile.Name:
		return "usage trends"
	case name == collect.IdentitiesFile:
		return "instance IDs of the history"
	case filepath.Ext(name) == ".jsonl":
		return "statement records"
	}
	return ""
}

// removeState removes the agent's state files, then the lock file, and then the directory if it is
// empty. Without purge, it keeps and lists the stored data.
func removeState(dir string, purge bool, w io.Writer) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("list state directory: %w", err)
	}

	var left []string
	var errs []error
	kept := false
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		switch data := storedData(e); {
		case data != "" && purge:
			errs = append(errs, removeTree(path, w))
		case data != "":
			kept = true
			fmt.Fprintf(w, "kept %s: %s; --purge deletes them\n", path, data)
		case e.IsDir() && e.Name() == "keepers":
			errs = append(errs, removeKeepers(path, w))
		case e.IsDir() && e.Name() == "commands":
			if err := removeOne(path, w); err != nil {
				errs = append(errs, fmt.Errorf(
					"a custom command might not be reverted; check its effects, then remove the files in this directory: %w", err))
			}
		case !e.Type().IsRegular() || !isStateFile(e.Name()):
			left = append(left, path)
		case e.Name() != "lock":
			errs = append(errs, removeOne(path, w))
		}
	}

	errs = append(errs, removeOne(filepath.Join(dir, "lock"), w))
	if len(left) > 0 {
		errs = append(errs, fmt.Errorf("the state directory was kept because it contains other files; move them and run uninstall again: %s", strings.Join(left, ", ")))
	}
	if err := errors.Join(errs...); err != nil || kept {
		return err
	}
	return removeOne(dir, w)
}

// removeKeepers removes the marker files of watchdog processes, and their directory.
func removeKeepers(dir string, w io.Writer) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("list watchdogs: %w", err)
	}
	var errs []error
	for _, e := range entries {
		if e.Type().IsRegular() {
			errs = append(errs, removeOne(filepath.Join(dir, e.Name()), w))
		}
	}
	return errors.Join(append(errs, removeOne(dir, w))...)
}

func removeTree(dir string, w io.Writer) error {
	if err := os.RemoveAll(dir); err != nil {
		return fmt.Errorf("remove: %w", err)
	}
	fmt.Fprintf(w, "removed %s\n", dir)
	return nil
}

// removeOne removes a file or an empty directory, if it is there.
func removeOne(path string, w io.Writer) error {
	err := os.Remove(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("remove: %w", err)
	}
	fmt.Fprintf(w, "removed %s\n", path)
	return nil
}
