package injector

import (
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/faults/exhaust"
	"github.com/mooring-dev/mooring/agent/faults/reboot"
	"github.com/mooring-dev/mooring/agent/node/keeper"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/command"
	"github.com/mooring-dev/mooring/agent/system/devmapper"
	"github.com/mooring-dev/mooring/agent/system/proc"
	"github.com/mooring-dev/mooring/agent/system/systemd"
)

// The types in this file add the interfaces of class.go to the handlers of other packages.

// controlFile observes changes to a cgroup control file.
type controlFile struct{}

func (controlFile) observe(c change.Change) (string, []string, error) {
	value, err := cgroup.Read(*c.File)
	return filepath.Base(c.File.Path), []string{value}, markGone(err, cgroup.ErrGone)
}

func (h controlFile) endedWith(c change.Change, target container) bool {
	return removedWith(h, c, target)
}

// limitHandler lowers limits. Their hits are relative to the start of the fault, so activeFault.limitHits counts them.
type limitHandler struct {
	cgroup.Files
	controlFile
}

func (limitHandler) setByOthers(c change.Change, observed []string) bool {
	return !cgroup.Same(*c.File, observed[0], c.File.New) && !cgroup.Same(*c.File, observed[0], c.File.Old)
}

// Ended reports a limit that was overwritten. Writing it again could race with the watchdog and outlast
// the deadline.
func (limitHandler) Ended(c change.Change) string {
	now, err := cgroup.Read(*c.File)
	if err != nil || cgroup.Same(*c.File, now, c.File.New) {
		return ""
	}
	return fmt.Sprintf("another program changed %s to %q, as systemd does at a reload", filepath.Base(c.File.Path), now)
}

type freezeHandler struct {
	cgroup.Files
	controlFile
	hitsOnce
}

func (freezeHandler) Ended(c change.Change) string {
	if now, err := cgroup.Read(*c.File); err != nil || now != c.File.Old {
		return ""
	}
	return "another program thawed the cgroup"
}

type stallHandler struct{ keeper.Stalls }

func (stallHandler) observe(c change.Change) (string, []string, error) {
	return controlFile{}.observe(c.Stall.Freeze())
}

func (stallHandler) Hits(c change.Change) (uint64, error) { return keeper.Stalled(c.Stall) }

func (h stallHandler) endedWith(c change.Change, target container) bool {
	return removedWith(h, c, target)
}

type processHandler struct {
	proc.Handler
	hitsOnce
}

func (h processHandler) observe(c change.Change) (string, []string, error) {
	stopped, err := h.Stands(c.Process)
	return fmt.Sprintf("process %d", c.Process.PID), []string{fmt.Sprintf("stopped %t", stopped)}, markGone(err, proc.ErrEnded)
}

func (h processHandler) Ended(c change.Change) string {
	switch stopped, err := h.Stands(c.Process); {
	case errors.Is(err, proc.ErrEnded):
		return err.Error()
	case err == nil && !stopped:
		return "another process resumed the suspended process"
	}
	return ""
}

func (h processHandler) endedWith(c change.Change, target container) bool {
	return h.Ended(c) != "" && target.exited()
}

type loadHandler struct{ *exhaust.Handler }

func (h loadHandler) observe(c change.Change) (string, []string, error) {
	lines, err := h.Remains(c)
	return fmt.Sprintf("load on the %s of process %d", c.Load.Resource, c.Load.PID), lines, err
}

func (loadHandler) cleanupName() string { return "clean up a previous load" }

func (h loadHandler) endedWith(c change.Change, target container) bool {
	return h.Ended(c) != "" && target.exited()
}

func (h loadHandler) Renew(time.Duration) error { return h.Handler.Renew() }

type commandHandler struct {
	command.Handler
	hitsOnce
}

// observe can report only whether the revert program has run, because the effects of a command are unknown.
func (commandHandler) observe(c change.Change) (subject string, lines []string, err error) {
	if command.Owed(c.Command) {
		lines = []string{"not reverted"}
	}
	return fmt.Sprintf("command %q", c.Command.Name), lines, nil
}

type tableHandler struct{ *devmapper.Delays }

func (h tableHandler) observe(c change.Change) (string, []string, error) {
	lines, err := h.Read(c)
	return "table of device " + c.Table.Device(), lines, markGone(err, devmapper.ErrGone)
}

func (tableHandler) setByOthers(c change.Change, observed []string) bool {
	return devmapper.Theirs(c, observed)
}

type serviceHandler struct {
	*systemd.Handler
	hitsOnce
}

func (h serviceHandler) observe(c change.Change) (string, []string, error) {
	lines, err := h.Observe(c.Service)
	return c.Service.Unit, lines, err
}

// machineHandler counts no hits: while the agent runs, the node has not gone down.
type machineHandler struct{ *reboot.Handler }

func (machineHandler) observe(c change.Change) (string, []string, error) {
	lines, err := reboot.Observe(c.Machine)
	return "clock of the machine", lines, err
}

func (h machineHandler) Ended(change.Change) string { return h.Failed() }
