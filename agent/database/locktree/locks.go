package locktree

import "slices"

// maxBlockers limits the blockers of one request, because a lock can have thousands of holders and waiters.
const maxBlockers = 8

// Request is a session's request for a lock.
type Request struct{ Session, Mode string }

// Lock has the requests for one resource, for servers that do not say which of them blocks which.
type Lock struct{ Granted, Pending []Request }

// conflicts lists each pair of incompatible modes once, apart from the exclusive modes.
var conflicts = map[string][]string{
	// MongoDB: LockConflictsTable in lock_manager.cpp.
	"S": {"IX"},
	// MySQL and MariaDB: m_granted_incompatible in sql/mdl.cc.
	"SHARED":            {"INTENTION_EXCLUSIVE"},
	"SHARED_UPGRADABLE": {"SHARED_UPGRADABLE"},
	"SHARED_READ_ONLY":  {"SHARED_WRITE", "SHARED_WRITE_LOW_PRIO"},
	"SHARED_NO_WRITE":   {"SHARED_WRITE", "SHARED_WRITE_LOW_PRIO", "SHARED_UPGRADABLE", "SHARED_NO_WRITE"},
	"SHARED_NO_READ_WRITE": {
		"SHARED_READ", "SHARED_WRITE", "SHARED_WRITE_LOW_PRIO", "SHARED_UPGRADABLE", "SHARED_READ_ONLY",
		"SHARED_NO_WRITE", "SHARED_NO_READ_WRITE",
	},
	"BACKUP_FTWRL1": {"BACKUP_DML", "BACKUP_TRANS_DML", "BACKUP_SYS_DML", "BACKUP_DDL", "BACKUP_ALTER_COPY"},
}

func excludes(a, b string) bool {
	return a == "X" || a == "EXCLUSIVE" || slices.Contains(conflicts[a], b)
}

// AddLock records the waits for a lock. A request that conflicts with no holder is queued behind one that does.
func (g *Graph) AddLock(l Lock) {
	var blocked, queued []Request
	for _, r := range l.Pending {
		if g.blockOn(r, l.Granted) {
			blocked = append(blocked, r)
		} else {
			queued = append(queued, r)
		}
	}

	for _, r := range queued {
		// MariaDB shows an upgraded lock in its original mode, so any holder could be the blocker.
		if !g.blockOn(r, blocked) && g.blockOn(Request{r.Session, "X"}, l.Granted) {
			g.Guess = true
		}
	}
}

// blockOn makes r wait for the requests that conflict with it, and reports whether there are any.
func (g *Graph) blockOn(r Request, others []Request) bool {
	n := 0
	for _, o := range others {
		if n < maxBlockers && o.Session != r.Session && (excludes(r.Mode, o.Mode) || excludes(o.Mode, r.Mode)) {
			g.Block(r.Session, o.Session)
			n++
		}
	}
	return n > 0
}
