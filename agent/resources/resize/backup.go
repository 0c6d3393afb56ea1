package resize

import (
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/agent/statements/session"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/proc"
)

// The agent detects backup tools by their processes in the server's pod, and remote ones by their sessions and statements
// or, for MongoDB, by the server's log. backupviews.go covers those that only a login shows.

// backupPrograms lists the process names of backup and dump tools. The kernel keeps 15 bytes of a name.
var backupPrograms = map[state.Wire][]string{
	state.WirePostgreSQL: {"pg_basebackup", "pg_dump", "pg_dumpall", "barman-cloud-ba"},
	state.WireMySQL: {
		"mariabackup", "mariadb-backup", "xtrabackup", "mysqlbackup", "mysqldump", "mariadb-dump", "mysqlpump", "mydumper",
	},
	state.WireMongoDB: {"mongodump"},
}

// backupCommands lists the programs that also do other work, such as archiving the log, and their arguments for a backup.
var backupCommands = map[string][]string{
	"pgbackrest": {"backup", "backup:local", "backup:remote"},
	"wal-g":      {"backup-push", "xtrabackup-push", "binary-backup-push", "catchup-push"},
	"barman":     {"backup"},
}

// isBackup reports whether a process takes or serves a backup. PostgreSQL's title is from SendBaseBackup in
// src/backend/backup/basebackup.c.
func (p process) isBackup(engine state.Engine) bool {
	commands := backupCommands[p.name]
	return slices.Contains(backupPrograms[engine.Wire()], p.name) ||
		slices.ContainsFunc(p.arguments, func(argument string) bool { return slices.Contains(commands, argument) }) ||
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
	status := si.latestStatus(in)
	switch {
	case status.DumpConnected:
		return "a backup is running (mongodump is connected)"
	case status.BackupLocked:
		return "a backup is running (the server has logged an fsyncLock or a backup cursor)"
	case in.Engine.Wire() == state.WireMongoDB, si.statements.Digests() == nil:
		return ""
	}

	open, followed := si.statements.Backups(in.ID)
	if i := slices.IndexFunc(open, si.stillConnected(in, open)); i >= 0 {
		return fmt.Sprintf("a backup is running (a session %s)", open[i].Names[0])
	}

	text, at := si.statements.Digests().Latest(in.ID, func(text string) bool {
		return isDumpStatement(text) || !followed && hasStep(in.Engine, text, sqltext.BeginBackup)
	})
	ago := time.Since(at)
	if text == "" || ago > backupPause && !si.openSince(in, ago) {
		return ""
	}
	return fmt.Sprintf("a backup is running (%v ago a client sent: %s)", ago.Round(time.Second), state.Truncate(text, 80, "…"))
}

// stillConnected returns a test that asks the kernel, because the probe can lose the event that ends a session.
func (si *serverInspector) stillConnected(in *state.Instance, open []session.Backup) func(session.Backup) bool {
	if len(open) == 0 {
		return nil
	}

	sockets, err := proc.Sockets(si.host.ProcRoot(), in.MainPID, proc.Established)
	return func(b session.Backup) bool {
		client := netip.AddrPortFrom(b.Client.Addr().Unmap(), b.Client.Port())
		return err != nil || !client.IsValid() || slices.ContainsFunc(sockets, func(s proc.Socket) bool { return s.Remote == client })
	}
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

// isDumpStatement reports whether a normalized statement is one with which tools copy data. Applications can send
// these too, so they say nothing about the rest of their session.
func isDumpStatement(text string) bool {
	if rest, ok := strings.CutPrefix(text, "select sql_no_cache "); ok {
		// mysqldump and mydumper read whole tables, and quote all names.
		return strings.HasPrefix(rest, "* from `") || strings.HasPrefix(rest, "`")
	}
	return strings.HasPrefix(text, "start transaction with consistent snapshot") || strings.HasPrefix(text, "clone local data directory")
}

// hasStep reports whether a normalized statement has an effect on its session.
func hasStep(engine state.Engine, text string, action sqltext.Action) bool {
	dialect := sqltext.MySQL
	if engine.Wire() == state.WirePostgreSQL {
		dialect = sqltext.PostgreSQL
	}

	steps := sqltext.Steps(dialect, []byte(text))
	return slices.ContainsFunc(steps, func(s sqltext.Step) bool { return s.Action == action })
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
