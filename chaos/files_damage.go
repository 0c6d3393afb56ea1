package chaos

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
)

// rowsParam returns the confirmation parameter for kinds that can make table files inaccessible.
func rowsParam() Param {
	return Param{
		Name:    "accept",
		Help:    "damage to allow the fault on PostgreSQL table files, which can permanently lose rows or restore deleted rows, and on engines that are not verified to recover from it; otherwise none",
		Default: "none",
		Example: damage,
	}
}

// rowsDamage describes the risk that rowsParam confirms.
const rowsDamage = "If the fault affects PostgreSQL table files, rows can be lost or deleted rows can reappear permanently."

// MayDamage describes the permanent damage that the fault can cause with some engines or parameters, or
// returns "".
func (k Kind) MayDamage() string {
	if slices.Contains(k.Params, rowsParam()) {
		return rowsDamage
	}
	if slices.Contains(k.Params, unflushedParam()) {
		return unflushedDamage
	}
	if slices.Contains(k.Params, exitParam()) {
		return exitDamage
	}

	if slices.Contains(k.Params, riskParam()) {
		return riskDamage
	}
	return k.Damage
}

// tableFolders lists the PostgreSQL directories that contain rows or transaction status.
var tableFolders = []string{"", tablesDirectory, "global", "pg_tblspc", "pg_xact", "pg_clog", "pg_multixact", "pg_subtrans", "pg_commit_ts"}

// tableFileRule is like fileRule, but requires confirmation if the errors can damage PostgreSQL tables. If
// PostgreSQL cannot open a table segment for writing, it assumes that the table ends there, whatever the
// errno (mdnblocks in md.c). If it cannot truncate a table, deleted rows can reappear (release notes of
// 17.3).
func tableFileRule(p *params, errno syscall.Errno, r change.IORule) build {
	accepted := p.choice("accept", "none", damage) == damage
	below := p.path("path")
	directory := p.directory("directory")
	plan := fileRule(p, errno, r)
	instead := "set path to other files, such as base/pgsql_tmp"
	if r.Descriptors {
		instead = "use connection-flood to block clients"
	}

	return func(t Target, deadline time.Duration) ([]change.Change, error) {
		if !accepted && t.Instance.Engine.Wire() == state.WirePostgreSQL && holdsTables(t.Instance, directory, below) {
			return nil, fmt.Errorf("instance %q could permanently lose rows, or deleted rows could reappear: %s, or set accept=damage",
				t.Instance.ID, instead)
		}
		return plan(t, deadline)
	}
}

// holdsTables reports whether a path can contain PostgreSQL table files. A policy directory outside the
// data directory counts as a tablespace, unless its name suggests logs, archives or backups.
func holdsTables(in state.Instance, directory, below string) bool {
	if folder, err := folderOf(in, directory); err == nil && directory != dataDirectory {
		inside, err := filepath.Rel(in.DataDir, folder)
		if err != nil || !filepath.IsLocal(inside) {
			return !slices.ContainsFunc([]string{"log", "wal", "archive", "backup"}, func(s string) bool {
				return strings.Contains(directory, s)
			})
		}
		below = filepath.Join(inside, below)
	}
	folders := strings.Split(strings.TrimPrefix(below, "."), "/")
	return slices.Contains(tableFolders, folders[0]) && !slices.Contains(folders, temporaryFolder)
}
