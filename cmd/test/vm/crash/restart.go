package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

const (
	// keptState is where the agent's state is while the machine is to restart, and
	// restartsFile where this program notes how far it is. Both are on the disk that stays.
	keptState    = "/scratch/agent"
	restartsFile = "/scratch/restarts.json"
)

// reboots is what the crash suite has to know once the machine has restarted, when it begins
// anew.
type reboots struct {
	// Results are how the rounds before came out.
	Results []string
	// UIDs are the faults that were in force as the machine went down, and Before is how the
	// node was before them.
	UIDs, Before []string
	// Rows is how many rows orders had confirmed by then.
	Rows int
}

// happened says that the databases have their data from before a restart.
func (r *reboots) happened() bool { return r != nil && len(r.UIDs) > 0 }

func readRestarts() (*reboots, error) {
	b, err := os.ReadFile(restartsFile)
	if errors.Is(err, os.ErrNotExist) {
		return &reboots{}, nil
	}

	r := &reboots{}
	if err == nil {
		err = json.Unmarshal(b, r)
	}
	if err != nil {
		return nil, fmt.Errorf("read how far the suite was: %w", err)
	}
	return r, nil
}

// surviveRestarts has the machine restart in the middle of faults, once for each
// round, and looks at what is left afterwards. It returns only when all have been; until then
// the program begins anew each time.
func (d *suite) surviveRestarts(ctx context.Context) error {
	r := d.restarts
	if r.happened() {
		result := "ok"
		if err := errors.Join(d.CheckRestored(ctx, r.Before, r.UIDs), d.CheckNeighbor(ctx), d.CheckData(ctx),
			d.nothingLost(ctx)); err != nil {
			result = failed
			d.Logf("after a restart: %v", err)
		}
		d.Logf("restarted in the middle of %v: %s", r.UIDs, result)
		r.Results = append(r.Results, result)
	}
	all := d.rounds()
	for d.wanted(restart) && len(r.Results) < len(all) {
		round := len(r.Results)
		if !d.rotation.selects(round, restart, d.events()) {
			r.Results = append(r.Results, notTried)
			continue
		}

		// It returns only when there was no restart.
		d.Logf("no restart: %v", d.restartDuring(ctx, all[round]))
		r.Results = append(r.Results, failed)
	}
	// The rest is with a disk that can be filled.
	d.Agent.Kill()
	if err := unix.Unmount(bed.StateDir, 0); err != nil {
		return fmt.Errorf("take away the agent's disk: %w", err)
	}
	if err := bed.MountState(); err != nil {
		return err
	}
	return d.Agent.Start(ctx)
}

// restartDuring restarts the machine while a round of faults is in force and clients write.
func (d *suite) restartDuring(ctx context.Context, round []bed.Fault) error {
	// What was made until now is to be there again; what follows is for the databases and the
	// agent to save.
	unix.Sync()
	t, err := d.begin(ctx, round, false)
	if err != nil {
		return err
	}
	defer t.close()
	d.restarts.Before = t.before
	d.restarts.UIDs = t.uids()
	d.restarts.Rows = d.callers.confirmed()
	b, err := json.Marshal(d.restarts)
	if err != nil {
		return fmt.Errorf("note how far the suite is: %w", err)
	}

	f, err := os.Create(restartsFile)
	if err != nil {
		return fmt.Errorf("note how far the suite is: %w", err)
	}

	_, err = f.Write(b)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return fmt.Errorf("note how far the suite is: %w", err)
	}

	d.Logf("the machine restarts while there is %v", d.restarts.UIDs)
	return fmt.Errorf("restart the machine: %w", unix.Reboot(unix.LINUX_REBOOT_CMD_RESTART))
}
