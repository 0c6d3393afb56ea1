package inspection

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/advisor/rules"
	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/catalog"
)

const (
	// maxLogins limits the pairs of a user and an address.
	maxLogins = 4096
	maxName   = 128
	// maxUnwatched is a pause that does not restart the period: that of a restart of the agent or the server.
	maxUnwatched = 5 * time.Minute
)

// hidesLogins has the reasons of state.Statements.Lost for which a login can be missed.
var hidesLogins = []string{"connections_full", "pids_full", "sessions"}

type loginKey struct {
	user    string
	address netip.Addr
	socket  bool
}

// loginLog has who has logged in to one server.
type loginLog struct {
	byKey map[loginKey]*rules.Login
	// All logins after since are known. missed is when one was last unreadable, and timed when the probe last worked.
	since, missed, timed time.Time
	// probed is true while it works. hidden is the sum of its counters of what it could not read, once counted is true.
	probed, counted   bool
	hidden            uint64
	listed, baselines map[string]time.Time
}

func (l *loginLog) miss(now time.Time) { l.since, l.missed = now, now }

// check restarts the period if the statement probe can have missed a login.
func (l *loginLog) check(in *state.InstanceStatus, now time.Time) {
	l.probed = in.Statements != nil
	if !l.probed {
		return
	}

	if now.Sub(l.timed) > maxUnwatched {
		l.since = now
	}
	hidden := in.Statements.Unread.Encrypted
	for _, reason := range hidesLogins {
		hidden += in.Statements.Lost[reason]
	}
	if l.counted && hidden > l.hidden {
		l.miss(now)
	}
	l.hidden, l.counted, l.timed = hidden, true, now
}

func name(text string) string {
	return strings.Clone(state.Truncate(strings.ToValidUTF8(text, "?"), maxName, ""))
}

// entry returns the entry of a session, and whether it is new.
func (l *loginLog) entry(s catalog.Session, p *agentpb.InspectionPolicy, now time.Time) (*rules.Login, bool) {
	key := loginKey{name(s.User), s.Address, s.Socket}
	if e := l.byKey[key]; e != nil {
		e.Last = now
		return e, false
	}
	e := &rules.Login{User: key.user, Address: s.Address, Socket: s.Socket, Last: now, NetworkSince: now}
	var oldest *rules.Login
	network := rules.NetworkOf(s.Address, p)
	for _, other := range l.byKey {
		if other.User == e.User && other.NetworkSince.Before(e.NetworkSince) && network.Contains(other.Address) {
			e.NetworkSince = other.NetworkSince
		}
		if oldest == nil || other.Last.Before(oldest.Last) {
			oldest = other
		}
	}
	if len(l.byKey) >= maxLogins {
		delete(l.byKey, keyOf(oldest))
		if oldest.Last.After(l.since) {
			l.since = oldest.Last
		}
	}
	l.put(e)
	return e, true
}

func keyOf(e *rules.Login) loginKey { return loginKey{e.User, e.Address, e.Socket} }

func (l *loginLog) put(e *rules.Login) {
	if l.byKey == nil {
		l.byKey = map[loginKey]*rules.Login{}
	}
	l.byKey[keyOf(e)] = e
}

// setApplication keeps the name of an application, even if a tool uses the same account and address later.
func setApplication(e *rules.Login, application string, isNew bool) {
	if tool := rules.IsTool(application); isNew || e.Tool && !tool {
		e.Tool, e.Application = tool, name(application)
	}
}

func (l *loginLog) takeLogin(s state.Session, p *agentpb.InspectionPolicy, at time.Time) {
	if s.User == "" {
		l.miss(at)
		return
	}
	client, _ := netip.ParseAddrPort(s.Client) // invalid if it is unknown
	e, isNew := l.entry(catalog.Session{User: s.User, Address: client.Addr().Unmap(), Socket: s.Client == state.ClientLocal}, p, at)
	e.Count++
	setApplication(e, s.Application, isNew)
}

// takeSessions counts an open session as a use of its account, because a pool may never log in again.
func (l *loginLog) takeSessions(all []catalog.Session, p *agentpb.InspectionPolicy, now time.Time) {
	open := map[*rules.Login]bool{}
	for _, s := range all {
		e, isNew := l.entry(s, p, now)

		open[e] = true
		if isNew || s.Application != "" { // MySQL's list has no applications
			setApplication(e, s.Application, isNew)
		}
	}
	for _, e := range l.byKey {
		e.Open++
		if !open[e] {
			e.Open = 0
		}
	}
}

func (l *loginLog) export() *rules.Access {
	a := &rules.Access{Since: l.since, Listed: l.listed, Baselines: l.baselines}
	for _, e := range l.byKey {
		a.Logins = append(a.Logins, *e)
	}
	slices.SortFunc(a.Logins, func(x, y rules.Login) int { return cmp.Or(cmp.Compare(x.User, y.User), x.Address.Compare(y.Address)) })
	return a
}

// access returns the logins for an inspection, which has found the listed entries. It replaces its maps, so that they
// can be shared.
func (l *loginLog) access(listed []string, now time.Time) *rules.Access {
	first, baselines := map[string]time.Time{}, map[string]time.Time{}
	for _, entry := range listed {
		first[entry] = cmp.Or(l.listed[entry], now)
	}
	for _, e := range l.byKey {
		if e.Address.IsValid() {
			baselines[e.User] = cmp.Or(l.baselines[e.User], now)
		}
	}
	if len(listed) > 0 { // a failed reading must not restart the periods
		l.listed = first
	}
	l.baselines = baselines
	a := l.export()
	if !l.probed || now.Sub(l.missed) < maxUnwatched {
		a.Since = time.Time{}
	}
	return a
}

// restore adds what an earlier agent had seen until a time.
func (l *loginLog) restore(a *rules.Access, p *agentpb.InspectionPolicy, until time.Time) {
	if l.since.Sub(until) <= maxUnwatched && l.missed.IsZero() {
		l.since = a.Since
	}
	recent := l.byKey
	l.byKey = nil
	for i := range a.Logins {
		l.put(&a.Logins[i])
	}
	for _, again := range recent {
		e, isNew := l.entry(catalog.Session{User: again.User, Address: again.Address, Socket: again.Socket}, p, again.Last)
		setApplication(e, again.Application, isNew)
	}
	l.listed, l.baselines = a.Listed, a.Baselines
}
