package resize

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

// The agent detects backup tools by their processes in the server's pod, and remote ones by their statements or,
// for mongodump, by the server's log. backupviews.go covers those that only a login shows.

// backupPrograms lists the process names of backup and dump tools. The kernel keeps 15 bytes of a name.
var backupPrograms = map[state.Wire][]string{
	state.WirePostgreSQL: {"pg_basebackup", "pg_dump", "pg_dumpall", "barman-cloud-ba"},
	state.WireMySQL:      {"mariabackup", "mariadb-backup", "xtrabackup", "mysqlbackup", "mysqldump", "mariadb-dump", "mysqlpump", "mydumper"},
	state.WireMongoDB:    {"mongodump"},
}

// isBackup reports whether a process takes or serves a backup. PostgreSQL's title is from SendBaseBackup in
// src/backend/backup/basebackup.c.
func (p process) isBackup(engine state.Engine) bool {
	return slices.Contains(backupPrograms[engine.Wire()], p.name) ||
		engine.Wire() == state.WirePostgreSQL && strings.Contains(p.title, " sending backup ")
}

// backupPause is the longest expected idle time between the statements of one backup.
const backupPause = time.Minute

// runningBackup describes a running backup of a server, or returns "" if none is detected. own lists the
// processes in the server's cgroup.
func (si *serverInspector) runningBackup(in *state.Instance, own []int) string {
	if backupPrograms[in.Engine.Wire()] == nil {
		return ""
	}
	for _, pid := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(own, si.podProcesses(in))))) {
		if p := si.process(pid); p.isBackup(in.Engine) {
			return fmt.Sprintf("a backup is running (process %d, %s)", pid, p.name)
		}
	}
	return si.remoteBackup(in)
}

// remoteBackup is runningBackup for a tool outside the pod.
func (si *serverInspector) remoteBackup(in *state.Instance) string {
	if si.latestStatus(in).DumpConnected {
		return "a backup is running (mongodump is connected)"
	}
	if in.Engine.Wire() == state.WireMongoDB || si.statements.Digests() == nil {
		return ""
	}
	text, at := si.statements.Digests().Latest(in.ID, isBackupStatement)
	ago := time.Since(at)
	if text == "" || ago > backupPause && !si.openSince(in, ago) {
		return ""
	}
	return fmt.Sprintf("a backup is running (%v ago a client sent: %s)", ago.Round(time.Second), state.Truncate(text, 80, "…"))
}

// podProcesses returns the processes in all containers of an instance's pod. It returns nil outside a
// pod or on error.
func (si *serverInspector) podProcesses(in *state.Instance) []int {
	if in.PodUID == "" || host.OutsidePodCgroup(in) {
		return nil
	}

	pod := cgroup.PodPath(in.Cgroup.Path)
	if pod == "/" {
		return nil
	}

	pids, _ := cgroup.ProcsBelow(si.host.Cgroups().Dir("memory", pod), math.MaxInt)
	return pids
}

// openPod returns the cgroup of an instance's pod.
func (si *serverInspector) openPod(in *state.Instance) (*cgroup.Group, error) {
	above := map[string]string{}
	if in.Cgroup.Version == 2 {
		above[""] = cgroup.PodPath(in.Cgroup.Path)
	}
	for controller, p := range in.Cgroup.Paths {
		above[controller] = cgroup.PodPath(p)
	}
	return si.host.Cgroups().Open(above)
}

// isBackupStatement reports whether a normalized statement is one that backup tools use to dump a table, to lock the
// server or to start a backup.
func isBackupStatement(text string) bool {
	if rest, ok := strings.CutPrefix(text, "select sql_no_cache "); ok {
		// mysqldump and mydumper read whole tables, and quote all names.
		return strings.HasPrefix(rest, "* from `") || strings.HasPrefix(rest, "`")
	}
	for _, begin := range []string{
		"start transaction with consistent snapshot", "flush tables with read lock", "lock instance for backup", "lock tables for backup",
		"lock binlog for backup", "backup stage ", "clone local data directory",
		"set synchronize_seqscans ", // pg_dump
	} {
		if strings.HasPrefix(text, begin) {
			return true
		}
	}
	// pgBackRest and WAL-G call these within a larger query.
	calls := func(function string) bool { return strings.Contains(text, function+"(") }
	return strings.HasPrefix(text, "select ") && (calls("pg_backup_start") || calls("pg_start_backup"))
}

// openSince reports whether the age of an instance's oldest open request or transaction is close to ago.
// That suggests that a backup which started then is still running. An older request or transaction of
// another client hides it.
func (si *serverInspector) openSince(in *state.Instance, ago time.Duration) bool {
	now := si.latestStatus(in)
	if now.Statements == nil {
		return false
	}
	for _, age := range []time.Duration{now.Statements.OldestInFlight, now.Statements.OldestTransaction} {
		if age > 0 && (ago-age).Abs() <= backupPause {
			return true
		}
	}
	return false
}

// latestStatus returns an instance's last measurements, which are empty if there are none.
func (si *serverInspector) latestStatus(in *state.Instance) *state.InstanceStatus {
	snap := si.snapshots.Latest()
	if snap == nil {
		return &state.InstanceStatus{}
	}

	status, err := snap.Find(in.ID)
	if err != nil {
		return &state.InstanceStatus{}
	}

	return status
}
