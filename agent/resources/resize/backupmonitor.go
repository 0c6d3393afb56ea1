package resize

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// backupPeriod is how often each declared instance is checked for a backup.
const backupPeriod = 5 * time.Second

// backupMonitor reports the backups that would delay a shrink, so that the controller keeps faults away from them too.
type backupMonitor struct {
	servers *serverInspector

	mu sync.Mutex
	// checks is by instance ID. findBackups replaces it as a whole.
	checks map[string]backupCheck
}

type backupCheck struct {
	running bool
	at      time.Time
	// settled has the processes that were seen, and is true for those that can no longer become a backup. A server can
	// have thousands, and each is read only twice.
	settled map[int]bool
}

// findBackups checks the instances that are due. It can wait for a process, so it must not run in the tick.
func (bm *backupMonitor) findBackups(_ context.Context, snap *state.Snapshot) {
	before := bm.latestChecks()
	checks := map[string]backupCheck{}
	for i := range snap.Instances {
		in := &snap.Instances[i]
		if in.Declared == nil || backupPrograms[in.Engine.Wire()] == nil {
			continue
		}
		c := before[in.ID]
		if snap.Time.Sub(c.at) >= backupPeriod {
			c = bm.check(&in.Instance, c.settled)
			c.at = snap.Time
		}
		checks[in.ID] = c
	}

	bm.mu.Lock()
	defer bm.mu.Unlock()
	bm.checks = checks
}

func (bm *backupMonitor) check(in *state.Instance, before map[int]bool) backupCheck {
	c := backupCheck{settled: map[int]bool{in.MainPID: true}} // its children serve the backups
	for _, pid := range slices.Concat(in.PIDs, bm.servers.podProcesses(in)) {
		if _, listed := c.settled[pid]; listed {
			continue
		}

		settled, seen := before[pid]
		if !settled {
			p := bm.servers.process(pid)
			isBackup := p.isBackup(in.Engine)
			c.running = c.running || isBackup
			// A new process still has its parent's title, and any other program can be replaced by a backup tool.
			settled = seen && !isBackup && strings.HasPrefix(p.title, "postgres: ") && !strings.Contains(p.title, "sender ")
		}
		c.settled[pid] = settled
	}

	c.running = c.running || bm.servers.remoteBackup(in) != ""
	return c
}

// ReportBackups marks the instances of a snapshot that are being backed up. It does not block.
func (bm *backupMonitor) ReportBackups(next *state.Snapshot) {
	checks := bm.latestChecks()
	for i := range next.Instances {
		in := &next.Instances[i]
		in.BackupRunning = checks[in.ID].running
	}
}

func (bm *backupMonitor) latestChecks() map[string]backupCheck {
	bm.mu.Lock()
	defer bm.mu.Unlock()
	return bm.checks
}
