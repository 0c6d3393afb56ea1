package rules

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/ordering"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/sql/indexddl"
)

// builtIn has the accounts that servers and their packages create for administration. A member of an InnoDB Cluster
// logs in with its own only to rejoin.
var builtIn = []string{"postgres", "root", "default", "mysql", "mariadb.sys", "debian-sys-maint", "healthcheck", "mysql_innodb_*"}

// observed is the part of the lookback period for which all logins are known.
func (in *Input) observed() time.Duration {
	return min(in.Now.Sub(in.Access.Since), in.Policy.GetLookback().AsDuration())
}

// entry is an account or a part of an allowlist.
type entry struct {
	name, remedy string
	admits       func(Login) bool
}

// Listed returns the names of the accounts and allowlist entries that can be unused.
func Listed(in *Input) (names []string) {
	for _, e := range slices.Concat(in.accountEntries(), in.allowlistEntries()) {
		names = append(names, e.name)
	}
	return names
}

func (in *Input) accountEntries() (all []entry) {
	for _, a := range in.Accounts {
		if !a.CanLogin || a.Name == in.OwnUser || matchesAny(builtIn, a.Name) || in.isOperators(a.Name) {
			continue
		}

		remedy := "ALTER USER " + in.account(a) + " ACCOUNT LOCK;"
		switch in.Engine {
		case state.PostgreSQL:
			remedy = "ALTER ROLE " + in.account(a) + " NOLOGIN;"
		case state.Redis:
			remedy = "ACL DELUSER " + indexddl.JSON(a.Name)
		case state.MongoDB:
			remedy = fmt.Sprintf("db.getSiblingDB(%s).dropUser(%s)", indexddl.JSON(a.Database), indexddl.JSON(a.Name))
		}
		all = append(all, entry{a.ID(), remedy, func(l Login) bool { return mayAdmit(a, l) }})
	}
	return all
}

func (in *Input) allowlistEntries() (all []entry) {
	const remedy = "remove it from spec.sessions.expected of the policy"
	inside := func(n netip.Prefix, l Login) bool {
		return !l.Socket && (!l.Address.IsValid() || n.Contains(l.Address))
	}
	for _, user := range in.ExpectedUsers {
		if user != in.OwnUser {
			all = append(all, entry{"expected user " + user, remedy, func(l Login) bool { return l.User == user }})
		}
	}

	for _, n := range in.ExpectedNetworks {
		if !n.Contains(loopback4) && !n.Contains(netip.IPv6Loopback()) {
			all = append(all, entry{"expected network " + n.String(), remedy, func(l Login) bool { return inside(n, l) }})
		}
	}

	for _, rule := range in.Allowlist {
		// Packages ship rules for loopback, and operators rules for all addresses.
		n, ok := catalog.ParseNetwork(rule.Address)
		if !ok || n.Bits() == 0 || n.Contains(loopback4) || n.Contains(netip.IPv6Loopback()) || rule.Method == "reject" {
			continue
		}
		remedy := "remove it from " + cmp.Or(in.Policy.GetSources()["allowlist"], "pg_hba.conf, and reload")
		all = append(all, entry{rule.String(), remedy, func(l Login) bool {
			// A group or a pattern may include anybody.
			names := func(user string) bool { return user == l.User || user == "all" || strings.ContainsAny(user, "+/") }
			return inside(n, l) && slices.ContainsFunc(rule.Users, names)
		}})
	}
	return all
}

func unusedAccounts(in *Input, r *result) {
	entries := in.accountEntries()
	r.describe(in.withSource("ask its owner, then disable the account", "accounts"),
		"checked %s for a login within %s", units.Counted(len(entries), "account"), period(in.Policy.GetUnusedAfter().AsDuration()))
	unusedEntries(in, r, entries)
}

func unusedAllowlist(in *Input, r *result) {
	entries := in.allowlistEntries()
	if len(entries) == 0 && !r.Incomplete {
		r.notApplicable("no client rule or expected access names a remote network or a user")
		return
	}
	r.needs(catalog.Sessions)
	r.describe("remove the entries that no client needs",
		"checked %s for a login within %s", units.Counted(len(entries), "entry"), period(in.Policy.GetUnusedAfter().AsDuration()))
	unusedEntries(in, r, entries)
}

func unusedEntries(in *Input, r *result, entries []entry) {
	r.EveryMember = true
	_, unseen := in.Gaps[catalog.Sessions] // a session can be older than the period
	for _, e := range entries {
		var last time.Time
		for _, l := range in.Access.Logins {
			if l.Last.After(last) && e.admits(l) {
				last = l.Last
			}
		}

		switch {
		case in.Now.Sub(last) < in.Policy.GetUnusedAfter().AsDuration():
		case in.Access.Since.IsZero():
			r.lacks(unreadLogins)
		case !unseen:
			r.addUnused(e.name, e.remedy, "no login", ordering.Latest(last, in.Access.Since, in.Access.Listed[e.name]))
		}
	}
}
