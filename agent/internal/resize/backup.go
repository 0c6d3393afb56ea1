package resize

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/cgroup"
	"github.com/mooring-dev/mooring/agent/internal/host"
	"github.com/mooring-dev/mooring/agent/state"
)

// MySQL and MongoDB have others take their backups. Such a program is seen where it runs in the
// server's pod, and elsewhere by the statements that dumps and backups of MySQL begin with. What
// mongodump asks for from afar looks like anybody's reads, and what a server sends to one that
// clones itself from it like replication: neither is told.

// backupPrograms are the names that the kernel has for programs which copy or dump the data of a
// server.
var backupPrograms = map[state.Wire][]string{
	state.WireMySQL:   {"mariabackup", "mariadb-backup", "xtrabackup", "mysqlbackup", "mysqldump", "mariadb-dump", "mysqlpump", "mydumper"},
	state.WireMongoDB: {"mongodump"},
}

// backupPause is how far apart the statements of one backup are at most, where none takes longer.
const backupPause = time.Minute

// backedUp says who backs a server up, "" where nobody is seen to. own are the processes of its cgroup.
func (si *serverInspector) backedUp(in *state.Instance, own []int) string {
	programs := backupPrograms[in.Engine.Wire()]
	if programs == nil {
		return ""
	}
	for _, pid := range slices.Concat(own, si.podProcesses(in)) {
		if p := si.process(pid); slices.Contains(programs, p.name) {
			return fmt.Sprintf("a backup is running (process %d, %s)", pid, p.name)
		}
	}
	if in.Engine.Wire() != state.WireMySQL || si.statements.Digests() == nil {
		return ""
	}
	text, at := si.statements.Digests().Latest(in.ID, begunByBackup)
	ago := time.Since(at)
	if text == "" || ago > backupPause && !si.openSince(in, ago) {
		return ""
	}
	return fmt.Sprintf("a backup is running (%v ago a client sent: %s)", ago.Round(time.Second), state.Truncate(text, 80, "…"))
}

// podProcesses are those of an instance's pod, its other containers among them. Where it has none,
// or they cannot be listed, there are none.
func (si *serverInspector) podProcesses(in *state.Instance) []int {
	if in.PodUID == "" || host.OutsidePodCgroup(in) {
		return nil
	}
	above := map[string]string{}
	if in.Cgroup.Version == 2 {
		above[""] = cgroup.PodPath(in.Cgroup.Path)
	}
	for controller, p := range in.Cgroup.Paths {
		above[controller] = cgroup.PodPath(p)
	}
	g, err := si.host.Cgroups().Open(above)
	if err != nil {
		return nil
	}
	pids, _ := g.Procs()
	return pids
}

// begunByBackup says that a normalised text is one of those with which programs of MySQL and MariaDB
// dump a table, or keep a server still for a backup.
func begunByBackup(text string) bool {
	if rest, ok := strings.CutPrefix(text, "select sql_no_cache "); ok {
		// mysqldump and mydumper read whole tables, and quote all names.
		return strings.HasPrefix(rest, "* from `") || strings.HasPrefix(rest, "`")
	}
	for _, begin := range []string{
		"start transaction with consistent snapshot", "flush tables with read lock", "lock instance for backup", "lock tables for backup",
		"lock binlog for backup", "backup stage ", "clone local data directory",
	} {
		if strings.HasPrefix(text, begin) {
			return true
		}
	}
	return false
}

// openSince says that the oldest request or transaction of an instance began about so long ago: what
// somebody began then goes on. An older one of somebody else hides it.
func (si *serverInspector) openSince(in *state.Instance, ago time.Duration) bool {
	snap := si.snapshots.Latest()
	if snap == nil {
		return false
	}
	now, err := snap.Find(in.ID)
	if err != nil || now.Statements == nil {
		return false
	}
	for _, age := range []time.Duration{now.Statements.OldestInFlight, now.Statements.OldestTransaction} {
		if age > 0 && (ago-age).Abs() <= backupPause {
			return true
		}
	}
	return false
}
