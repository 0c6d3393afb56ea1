package cgroup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
)

const (
	// freezeTimeout is how long Files waits for a cgroup to become frozen or
	// thawed. A task in uninterruptible sleep delays it.
	freezeTimeout = 2 * time.Second
	freezePoll    = 5 * time.Millisecond
)

// PlanFreeze returns the write that freezes the cgroup and its descendants. On cgroup v2, it requires
// Linux 5.2.
func (g *Group) PlanFreeze() (change.FileChange, error) {
	at, err := g.changeable("freezer")
	if err != nil {
		return change.FileChange{}, fmt.Errorf("freeze cgroup %q: %w", g.Path(), err)
	}
	if g.fs.version == 1 {
		return at.file("freezer.state", "FROZEN"), nil
	}
	return at.file("cgroup.freeze", "1"), nil
}

// awaitFreezer waits up to freezeTimeout for the cgroup to reach the state that was written to the
// control file.
func awaitFreezer(dir, file, value string) error {
	deadline := time.Now().Add(freezeTimeout)
	for {
		state, done, err := freezerState(dir, file, value)
		if done || err != nil {
			return err
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("%s is %q after %s and the cgroup still reports %q: %s",
				file, value, freezeTimeout, state, freezerHint(file, value))
		}
		time.Sleep(freezePoll)
	}
}

// freezerState returns the freezer's state and whether it has reached value. On cgroup v2 it reads
// cgroup.events. On v1 it reads freezer.state, which shows FREEZING during the transition.
func freezerState(dir, file, value string) (state string, done bool, err error) {
	if file == "freezer.state" {
		state, err = readValue(filepath.Join(dir, file))
		return state, state == value, err
	}

	keys, err := readKeys(filepath.Join(dir, "cgroup.events"))
	if err != nil {
		return "", false, err
	}

	frozen, ok := keys["frozen"]
	if !ok {
		return "", false, errors.New("cgroup.events has no frozen field: the freezer requires Linux 5.2")
	}

	state = fmt.Sprintf("frozen %d", frozen)
	return state, state == "frozen "+value, nil
}

func freezerHint(file, value string) string {
	if isFrozenValue(file, value) {
		return "a task did not stop, possibly because it is waiting for a disk or NFS"
	}
	return "a parent cgroup may also be frozen"
}

func isFrozenValue(file, value string) bool {
	return file == "cgroup.freeze" && value == "1" || file == "freezer.state" && value == "FROZEN"
}

// checkNotFrozen returns an error if another program has frozen the cgroup. A rollback would then either
// leave the cgroup frozen or undo that program's freeze.
func checkNotFrozen(file, now string) error {
	if file == "freezer.state" && now != "THAWED" || file == "cgroup.freeze" && now != "0" {
		return fmt.Errorf("%s is already %q: another program has frozen this cgroup", file, now)
	}
	return nil
}

func isMissing(err error) bool { return errors.Is(err, os.ErrNotExist) }
