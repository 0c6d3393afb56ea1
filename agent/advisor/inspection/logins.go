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
	// maxNameBytes limits the name of a user or an application.
	maxNameBytes = 128
	// maxProbeGap is a pause that does not restart the observation: that of a restart of the agent or the server.
	maxProbeGap = 5 * time.Minute
)

// loginLossReasons has the reasons of state.Statements.Lost for which a login can be missed.
var loginLossReasons = []string{"connections_full", "pids_full", "sessions"}

// loginKey identifies a client.
type loginKey struct {
	user    string
	address netip.Addr
	socket  bool
}

func keyOf(login *rules.Login) loginKey {
	return loginKey{
		user:    login.User,
		address: login.Address,
		socket:  login.Socket,
	}
}

// loginLog records who has logged in to one server.
type loginLog struct {
	// byClient has one entry for all logins of a client.
	byClient map[loginKey]*rules.Login
	// completeSince is the time after which no login is missing.
	completeSince time.Time
	// lastMiss is when a login last was unreadable, or zero.
	lastMiss time.Time

	// probeRunning is true if the statement probe measured the server in the latest tick.
	probeRunning bool
	// lastProbed is the latest such tick.
	lastProbed time.Time
	// unreadCount is the probe's count of what can hide a login. It is nil before the first measurement.
	unreadCount *uint64

	// firstListed is rules.Access.Listed. It is replaced instead of modified, so that it can be shared.
	firstListed map[string]time.Time
	// baselines is rules.Access.Baselines, and is shared likewise.
	baselines map[string]time.Time
}

func newLoginLog(now time.Time) *loginLog {
	return &loginLog{
		byClient:      map[loginKey]*rules.Login{},
		completeSince: now,
		lastProbed:    now,
	}
}

// recordMiss restarts the observation, because a login was unreadable.
func (l *loginLog) recordMiss(now time.Time) {
	l.completeSince = now
	l.lastMiss = now
}

// observeProbe restarts the observation if the statement probe can have missed a login.
func (l *loginLog) observeProbe(statements *state.Statements, now time.Time) {
	l.probeRunning = statements != nil
	if !l.probeRunning {
		return
	}

	if now.Sub(l.lastProbed) > maxProbeGap {
		l.completeSince = now
	}
	l.lastProbed = now

	unread := statements.Unread.Encrypted
	for _, reason := range loginLossReasons {
		unread += statements.Lost[reason]
	}

	if l.unreadCount != nil && unread > *l.unreadCount {
		l.recordMiss(now)
	}
	l.unreadCount = &unread
}

// recordLogin counts a login that the statement probe has seen.
func (l *loginLog) recordLogin(session state.Session, policy *agentpb.InspectionPolicy, at time.Time) {
	if session.User == "" {
		l.recordMiss(at)
		return
	}

	client, _ := netip.ParseAddrPort(session.Client) // it stays invalid if it is unknown
	key := loginKey{
		user:    storedName(session.User),
		address: client.Addr().Unmap(),
		socket:  session.Client == state.ClientLocal,
	}

	login, isNew := l.touch(key, policy, at)
	login.Count++
	setApplication(login, session.Application, isNew)
}

// recordSessions counts an open session as a use of its account, because a pool may never log in again.
func (l *loginLog) recordSessions(sessions []catalog.Session, policy *agentpb.InspectionPolicy, now time.Time) {
	connected := map[loginKey]bool{}
	for _, session := range sessions {
		key := loginKey{
			user:    storedName(session.User),
			address: session.Address,
			socket:  session.Socket,
		}
		connected[key] = true

		login, isNew := l.touch(key, policy, now)
		if isNew || session.Application != "" { // MySQL's list has no applications
			setApplication(login, session.Application, isNew)
		}
	}

	for key, login := range l.byClient {
		if connected[key] {
			login.Open++
		} else {
			login.Open = 0
		}
	}
}

// touch sets the time of a client's last login, and creates its entry if it is new.
func (l *loginLog) touch(key loginKey, policy *agentpb.InspectionPolicy, now time.Time) (login *rules.Login, isNew bool) {
	if known := l.byClient[key]; known != nil {
		known.Last = now
		return known, false
	}

	login = &rules.Login{
		User:         key.user,
		Address:      key.address,
		Socket:       key.socket,
		Last:         now,
		NetworkSince: l.firstLoginFrom(rules.NetworkOf(key.address, policy), key.user, now),
	}

	if len(l.byClient) >= maxLogins {
		l.evictOldest()
	}
	l.byClient[key] = login

	return login, true
}

// firstLoginFrom returns when a user first logged in from a network, or now.
func (l *loginLog) firstLoginFrom(network netip.Prefix, user string, now time.Time) time.Time {
	first := now
	for _, login := range l.byClient {
		if login.User == user && login.NetworkSince.Before(first) && network.Contains(login.Address) {
			first = login.NetworkSince
		}
	}

	return first
}

// evictOldest removes the client with the oldest last login. The log is then complete only after that.
func (l *loginLog) evictOldest() {
	var oldest *rules.Login
	for _, login := range l.byClient {
		if oldest == nil || login.Last.Before(oldest.Last) {
			oldest = login
		}
	}

	delete(l.byClient, keyOf(oldest))
	if oldest.Last.After(l.completeSince) {
		l.completeSince = oldest.Last
	}
}

// setApplication keeps the name of an application, even if a tool uses the same account and address later.
func setApplication(login *rules.Login, application string, isNew bool) {
	isTool := rules.IsTool(application)
	replacesTool := login.Tool && !isTool
	if !isNew && !replacesTool {
		return
	}

	login.Tool = isTool
	login.Application = storedName(application)
}

// storedName returns a valid, short copy of a name that a client has chosen.
func storedName(text string) string {
	valid := strings.ToValidUTF8(text, "?")
	return strings.Clone(state.Truncate(valid, maxNameBytes, ""))
}

// recordInspection starts the periods of the accounts and allowlist entries that an inspection has listed for the first
// time, and makes the networks of new users their baseline.
func (l *loginLog) recordInspection(listed []string, now time.Time) {
	if len(listed) > 0 { // a failed reading must not restart the periods
		firstListed := map[string]time.Time{}
		for _, name := range listed {
			firstListed[name] = cmp.Or(l.firstListed[name], now)
		}
		l.firstListed = firstListed
	}

	baselines := map[string]time.Time{}
	for _, login := range l.byClient {
		if login.Address.IsValid() {
			baselines[login.User] = cmp.Or(l.baselines[login.User], now)
		}
	}
	l.baselines = baselines
}

// export returns a copy of the log.
func (l *loginLog) export() *rules.Access {
	access := &rules.Access{
		Since:     l.completeSince,
		Listed:    l.firstListed,
		Baselines: l.baselines,
	}
	for _, login := range l.byClient {
		access.Logins = append(access.Logins, *login)
	}

	slices.SortFunc(access.Logins, func(a, b rules.Login) int {
		return cmp.Or(cmp.Compare(a.User, b.User), a.Address.Compare(b.Address))
	})

	return access
}

// access is like export, for the rules. It has no Since while logins cannot be read.
func (l *loginLog) access(now time.Time) *rules.Access {
	access := l.export()
	if !l.probeRunning || now.Sub(l.lastMiss) < maxProbeGap {
		access.Since = time.Time{}
	}

	return access
}

// restore adds what an earlier agent had seen until it stopped.
func (l *loginLog) restore(stored *rules.Access, policy *agentpb.InspectionPolicy, stopped time.Time) {
	uninterrupted := l.completeSince.Sub(stopped) <= maxProbeGap && l.lastMiss.IsZero()
	if uninterrupted {
		l.completeSince = stored.Since
	}
	l.firstListed = stored.Listed
	l.baselines = stored.Baselines

	recent := l.byClient
	l.byClient = map[loginKey]*rules.Login{}
	for i := range stored.Logins {
		login := &stored.Logins[i]
		l.byClient[keyOf(login)] = login
	}

	for key, seen := range recent {
		login, isNew := l.touch(key, policy, seen.Last)
		setApplication(login, seen.Application, isNew)
	}
}
