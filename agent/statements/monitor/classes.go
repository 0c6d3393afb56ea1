package monitor

import (
	"slices"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/statements/record"
)

// These stand for the kinds that a stream has only with an audit.
const (
	auditedDDL      = "audited ddl"
	auditedSessions = "audited sessions"
)

// recordedKinds returns the kinds and classes of which the settings record every statement.
func recordedKinds(p state.StatementsPolicy, sessions state.SessionsPolicy) []string {
	isAudited := func(class state.Audit) bool { return p.Audit&(class|state.AuditAll) != 0 }
	seesChanges := !p.DigestsOff || isAudited(state.AuditDDL)

	kinds := []string{record.KindRefused}
	for kind, recorded := range map[string]bool{
		record.KindSlow:        p.Slow > 0,
		record.KindFailed:      p.Slow > 0,
		record.KindTransaction: sessions.LongTransaction > 0,
		record.KindRead:        isAudited(state.AuditRead),
		record.KindWrite:       isAudited(state.AuditWrite),
		record.KindStatement:   isAudited(state.AuditAll),
		record.KindDDL:         seesChanges,
		record.KindDrop:        !p.DigestsOff,
		record.KindPrivilege:   !p.DigestsOff,
		auditedDDL:             isAudited(state.AuditDDL),
		auditedSessions:        p.Audit&state.AuditSession != 0,
	} {
		if recorded {
			kinds = append(kinds, kind)
		}
	}
	return kinds
}

// classBook knows since when each instance has recorded each kind. The zero value is ready, and safe for concurrent use.
type classBook struct {
	mu        sync.Mutex
	instances map[string]instanceClasses
}

type instanceClasses struct {
	watched time.Time
	since   map[string]time.Time
}

// watch takes the recorded kinds by instance.
func (b *classBook) watch(recorded map[string][]string, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()

	next := make(map[string]instanceClasses, len(recorded))
	for id, kinds := range recorded {
		before, known := b.instances[id]
		x := instanceClasses{watched: before.watched, since: make(map[string]time.Time, len(kinds))}
		if !known {
			x.watched = now
		}

		for _, kind := range kinds {
			since, continues := before.since[kind]
			if !continues {
				since = now
			}
			x.since[kind] = since
		}
		next[id] = x
	}
	b.instances = next
}

// UnrecordedUntil returns the time before which an instance may not have recorded every statement of a kind. That is now
// if it does not record them, and zero if nothing suggests a gap. Any goroutine may call it.
//
// For the time before this agent has watched the instance, it assumes the default settings.
func (mo *Monitor) UnrecordedUntil(id, kind string, now time.Time) time.Time {
	mo.classes.mu.Lock()
	defer mo.classes.mu.Unlock()

	needsAudit := slices.Contains([]string{record.KindRead, record.KindWrite, record.KindStatement}, kind)
	x, watched := mo.classes.instances[id]
	since, recorded := x.since[kind]
	switch {
	case !needsAudit && (!watched || since.Equal(x.watched)):
		return time.Time{}
	case recorded:
		return since
	}
	return now
}

// Streams reports whether the subscribers of an instance now get every record of a kind. Any goroutine may call it.
func (mo *Monitor) Streams(id, kind string) bool {
	switch kind {
	case record.KindGap:
		return true
	case record.KindDDL, record.KindPrivilege:
		kind = auditedDDL
	case record.KindLogin, record.KindRefused, record.KindLogout:
		kind = auditedSessions
	}

	mo.classes.mu.Lock()
	defer mo.classes.mu.Unlock()

	_, recorded := mo.classes.instances[id].since[kind]
	return recorded
}
