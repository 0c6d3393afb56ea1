package rules

import (
	"cmp"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/sql/indexddl"
)

// scriptedLogins is the number of logins from which a tool is not run by a person.
const scriptedLogins = 100

var tools = regexp.MustCompile(`(?i)^(psql|pg_\w+|pgadmin.*|patroni.*|walreceiver|dbeaver.*|mysql(admin|dump|sh)?|` +
	`mariadb(-\w+)?|mongosh.*|mongodb (shell|compass).*|mongo(dump|restore)|redis-cli|sentinel-.*|replica|mooring)$`)

// IsTool reports whether an application's name is that of an administrator's program.
func IsTool(application string) bool { return tools.MatchString(application) }

var unreadLogins = catalog.Gap{
	Reason: "the agent cannot read every login",
	Remedy: "check the statement probe with `kubectl mooring doctor`; for TLS, set spec.statements.tlsText",
}

func (l *Login) local() bool { return l.Socket || l.Address.IsLoopback() }

func (l *Login) source() string {
	source := "an unknown address"
	if l.Address.IsValid() {
		source = l.Address.String()
	}
	if l.Application != "" {
		source += " (" + l.Application + ")"
	}
	return source
}

// recentLogins returns those of the lookback period.
func (in *Input) recentLogins() []Login {
	return slices.DeleteFunc(slices.Clone(in.Access.Logins), func(l Login) bool {
		return in.Now.Sub(l.Last) > in.Policy.GetLookback().AsDuration()
	})
}

// mayAdmit reports whether a login can have used an account. A host name cannot be resolved, so it admits all.
func mayAdmit(a catalog.Account, l Login) bool {
	if a.Name != l.User {
		return false
	}

	network, isNetwork := catalog.ParseNetwork(a.Host)
	switch prefix, _, _ := strings.Cut(strings.ReplaceAll(a.Host, "_", "%"), "%"); {
	case prefix == "":
		return true
	case a.Host == "localhost":
		return l.local()
	case l.Socket:
		return isNetwork && network.Addr().IsLoopback()
	case !l.Address.IsValid():
		return true
	case isNetwork:
		return network.Contains(l.Address)
	case strings.Trim(prefix, "0123456789.") == "":
		return strings.HasPrefix(l.Address.String(), prefix)
	}
	return true
}

// accountOf returns the most specific account that admits a login, as MySQL chooses it.
func (in *Input) accountOf(l Login) (found catalog.Account) {
	rank := func(a catalog.Account) int {
		if strings.Contains(a.Host, "%") {
			return len(a.Host)
		}
		return 1 << 10
	}
	for _, a := range in.Accounts {
		if a.CanLogin && mayAdmit(a, l) && (found.Name == "" || rank(a) > rank(found)) {
			found = a
		}
	}
	return found
}

func (in *Input) isOperators(user string) bool {
	return matchesAny(in.Policy.GetOperatorAccounts(), user)
}

func matchesAny(patterns []string, user string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool { return state.MatchWildcard(pattern, user) })
}

func noPassword(in *Input, r *result) {
	switch in.Engine {
	case state.PostgreSQL:
		trustRules(in, r)
	case state.MongoDB:
		r.describe("create the accounts first", "access control is %s", in.Settings["security.authorization"].Value)

		r.needs(catalog.Settings)
		if in.is("security.authorization", "disabled") {
			r.add("security.authorization", in.set("security.authorization", "enabled"), "is disabled: any client has all privileges")
		}
	case state.Redis:
		openRedis(in, r)
	default:
		r.needs(catalog.Accounts)
		r.describe(in.withSource("set a password, or lock the account", "accounts"), "checked %s",
			units.Counted(len(in.Accounts), "account"))
		for _, a := range in.Accounts {
			if a.CanLogin && a.NoPassword {
				r.add(a.ID(), "ALTER USER "+in.account(a)+" IDENTIFIED BY <password>;", "is %s logs in without a password", kindOf(a))
			}
		}
	}
}

func kindOf(a catalog.Account) string {
	if a.Superuser {
		return "a superuser that"
	}
	return "an account that"
}

// trustRules ignores roles without a password, because no method that asks for one admits them.
func trustRules(in *Input, r *result) {
	r.needs(catalog.Allowlist)
	place := cmp.Or(in.Policy.GetSources()["allowlist"], "pg_hba.conf, and reload")
	r.describe("give the accounts passwords, then replace trust by scram-sha-256 or peer in "+place,
		"checked %s", units.Counted(len(in.Allowlist), "client rule"))
	for _, rule := range in.Allowlist {
		if rule.Method != "trust" {
			continue
		}
		who := "clients"
		for _, a := range in.Accounts {
			if a.CanLogin && a.Superuser && (slices.Contains(rule.Users, "all") || slices.Contains(rule.Users, a.Name)) {
				who = "the superuser " + a.Name
				break
			}
		}
		r.add(rule.String(), "", "admits %s without a password", who)
	}
}

// The brackets make the server reject the command until a password replaces the placeholder.
const setRedisPassword = "ACL SETUSER default [>password]"

func openRedis(in *Input, r *result) {
	r.needs(catalog.Passwords)
	r.describe("give the password to clients and replicas first, and also set it in the configuration file",
		"tried a command without a login")
	for _, a := range in.Accounts {
		switch {
		case a.NoPassword && in.is("protected-mode", "yes"):
			r.add(a.Name, setRedisPassword, "needs no password; protected mode admits only clients on loopback")
		case a.NoPassword:
			r.add(a.Name, setRedisPassword, "needs no password")
		case a.Name != "default" && a.Name != in.OwnUser:
			r.add(a.Name, "look for nopass in ACL GETUSER "+indexddl.JSON(a.Name)+", then exempt it",
				"is not checked: Redis shows its flags only together with password hashes").Tentative = true
		}
	}
}

// isApplication is false for people, health checks and Mooring. A local client counts if it stays connected.
func (in *Input) isApplication(l Login) bool {
	if l.local() {
		return !l.Socket && !l.Tool && l.Open > 1 && l.User != in.OwnUser
	}
	return !l.Tool || l.Count >= scriptedLogins
}

func superuserLogins(in *Input, r *result) {
	logins := in.recentLogins()
	sources := map[string][]string{}
	r.describe(in.withSource("give the application an account with only the privileges that it needs", "accounts"),
		"checked who has logged in during the last %s, and who is connected", period(in.observed()))
	if in.Access.Since.IsZero() {
		r.Summary = "checked who is connected once a minute"
		r.lacks(unreadLogins)
	}

	for _, l := range logins {
		if !in.isApplication(l) || in.isOperators(l.User) {
			continue
		}
		if a := in.accountOf(l); a.Superuser {
			sources[a.ID()] = append(sources[a.ID()], l.source())
		}
	}

	for id, from := range sources {
		r.add(id, "", "is a superuser, and logs in from %s", some(from))
	}
}

func some(names []string) string {
	const listed = 3
	slices.Sort(names)
	return units.Abbreviate(names, listed)
}

func newNetworks(in *Input, r *result) {
	if in.Access.Since.IsZero() {
		r.lacks(unreadLogins)
	}

	r.describe("find out who it is; if it is legitimate, add the network to spec.sessions.expected.networks or exempt it",
		"compared the logins of the last %s with the networks that each account used before", period(in.observed()))
	sources := map[string][]string{}
	for _, l := range in.recentLogins() {
		baseline, known := in.Access.Baselines[l.User]
		isNew := known && l.NetworkSince.After(baseline) && in.Now.Sub(l.NetworkSince) <= in.Policy.GetLookback().AsDuration()
		expected := slices.ContainsFunc(in.ExpectedNetworks, func(n netip.Prefix) bool { return n.Contains(l.Address) })
		if isNew && !expected && l.Address.IsValid() && l.Address != loopback4 && l.Address != netip.IPv6Loopback() {
			object := fmt.Sprintf("%s from %s", l.User, NetworkOf(l.Address, in.Policy))
			sources[object] = append(sources[object], l.source())
		}
	}

	for object, from := range sources {
		r.add(object, "", "is new for this account: %s", some(from))
	}
}

var loopback4 = netip.MustParseAddr("127.0.0.1")
