package activity

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/locktree"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/agent/system/panics"
)

// strength is how much a statement locks.
type strength int

const (
	reads strength = iota
	locksRows
	locksTables
)

// likelihood ranks the evidence that one session blocks another.
type likelihood int

const (
	unrelated likelihood = iota
	olderTransaction
	sameTable
	conflicting
)

var lockingClause = regexp.MustCompile(` for (no key |key )?(update|share)\b| lock in share mode|^with .*\b(update|delete)\b`)

// kind is all that matters about a session to a guess, apart from its age. A pile-up has many sessions of few kinds.
type kind struct {
	text, operation, database, state, wait string
	class                                  state.WaitClass
	inTransaction                          bool
}

// suspect is a kind of session, with what its current or last statement locks.
type suspect struct {
	// Session is the first of the kind.
	Session
	strength strength
	tables   []string
	// flushes is true for a flush of all tables, which waits for every older statement and holds up the later ones.
	flushes bool
	// members has the indexes of its sessions.
	members []int
}

var flushStatement = regexp.MustCompile(`(?i)^flush (local |no_write_to_binlog )?tables?( with read lock)?$`)

func suspectOf(s Session) suspect {
	x := suspect{Session: s, tables: tablesOf(s.Text), flushes: flushStatement.MatchString(s.Text)}
	switch s.Operation {
	case "ddl", "admin":
		x.strength = locksTables
	case "insert", "update", "delete", "replace", "call":
		x.strength = locksRows
	default:
		if lockingClause.MatchString(s.Text) {
			x.strength = locksRows
		}
	}
	return x
}

// tablesOf runs during a tick, on a normalized text of bounded length.
func tablesOf(normalized string) []string {
	defer panics.Recover(nil)
	return sqltext.Tables(normalized)
}

// isWaiting reports whether a statement is seen to sleep, or the server reports its lock wait. One whose time is
// unattributed may be working.
func (s Session) isWaiting() bool {
	return s.Class == state.WaitAsleep || s.mayBeBlocked() && locktree.FamilyOf(s.Wait).IsLock()
}

// suspects groups the sessions whose state is known by kind.
func suspects(sessions []Session) (all []*suspect) {
	byKind := map[kind]*suspect{}
	for i := range sessions {
		s := &sessions[i]
		if s.State == state.SessionUnknown {
			continue
		}

		k := kind{s.Text, s.Operation, s.Database, s.State, s.Wait, s.Class, s.TransactionAge > 0}
		x := byKind[k]
		if x == nil {
			x = new(suspectOf(*s))
			byKind[k] = x
			all = append(all, x)
		}
		x.members = append(x.members, i)
	}
	return all
}

// candidate is a session that may block a kind of waiter.
type candidate struct {
	session    int
	likelihood likelihood
}

// candidates returns the possible blockers of a kind of waiter, the most likely first. Two sessions of each kind are
// enough, because they are the oldest, and one may be the waiter itself.
func candidates(engine state.Engine, all []*suspect, waiter *suspect) (found []candidate) {
	for _, holder := range all {
		if l := blocks(engine, holder, waiter); l != unrelated {
			for _, i := range holder.members[:min(2, len(holder.members))] {
				found = append(found, candidate{i, l})
			}
		}
	}
	slices.SortFunc(found, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(b.likelihood, a.likelihood), cmp.Compare(a.session, b.session))
	})
	return found
}

// guess gives each sleeping statement its most likely blocker. Of equally likely sessions, it takes the first. The
// sessions must be ordered by age, oldest first.
func guess(now time.Time, engine state.Engine, sessions []Session) *locktree.Graph {
	all := suspects(sessions)
	waiters := map[int][]int{}
	for _, x := range all {
		if !x.isWaiting() {
			continue
		}

		possible := candidates(engine, all, x)
		for _, i := range x.members {
			first := slices.IndexFunc(possible, func(c candidate) bool {
				return c.session != i && max(sessions[c.session].Age, sessions[c.session].TransactionAge) > sessions[i].Age
			})
			if first >= 0 {
				blocker := possible[first].session
				waiters[blocker] = append(waiters[blocker], i)
			}
		}
	}
	return graphOf(now, sessions, waiters)
}

// graphOf takes the waiters of each blocker as indexes of sessions. It only counts those that a chain cannot show.
func graphOf(now time.Time, sessions []Session, waiters map[int][]int) *locktree.Graph {
	g := locktree.NewGraph(now)
	g.Guess = true
	node := func(i int, change func(*locktree.Node)) {
		n := g.Nodes[strconv.Itoa(i)]
		n.Session = sessions[i].Session
		change(&n)
		g.Nodes[strconv.Itoa(i)] = n
	}
	for blocker, direct := range waiters {
		slices.SortFunc(direct, func(a, b int) int { return cmp.Or(cmp.Compare(sessions[b].Age, sessions[a].Age), cmp.Compare(a, b)) })
		unlisted := 0
		for position, i := range direct {
			if position >= locktree.MaxTree && waiters[i] == nil {
				unlisted++
				continue
			}
			node(i, func(n *locktree.Node) {
				n.Blocked = true
				n.BlockedBy = []string{strconv.Itoa(blocker)}
			})
		}
		node(blocker, func(n *locktree.Node) { n.Unlisted = unlisted })
	}
	return g
}

// blocks returns how likely an older session of one kind blocks a waiting one of another.
func blocks(engine state.Engine, holder, waiter *suspect) likelihood {
	apart := engine.Wire() == state.WirePostgreSQL && holder.Database != waiter.Database &&
		holder.Database != "" && waiter.Database != ""
	if apart {
		return unrelated
	}

	shared := slices.ContainsFunc(waiter.tables, func(t string) bool { return slices.Contains(holder.tables, t) })
	switch {
	case waiter.flushes && holder.State == state.SessionRunning && len(holder.tables) > 0,
		holder.flushes && holder.mayBeBlocked() && len(waiter.tables) > 0:
		return conflicting
	case waiter.strength == reads && shared && holder.strength == locksTables:
		return conflicting
	case waiter.strength != reads && shared && waiter.Class == state.WaitAsleep && holder.Class == state.WaitUnattributed:
		return sameTable // it may be working
	case waiter.strength == reads, holder.mayBeBlocked() && holder.strength != reads: // another waiter
		return unrelated
	case shared && (holder.strength != reads || waiter.strength == locksTables):
		return conflicting
	case shared && holder.TransactionAge > 0:
		return sameTable
	case waiter.Class == state.WaitAsleep && holder.TransactionAge > 0:
		return olderTransaction // its earlier statements are not known
	}
	return unrelated
}
