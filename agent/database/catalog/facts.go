package catalog

import (
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Facts is what an inspection has read from one server.
type Facts struct {
	// Engine is the result of Catalog. It is MariaDB also for one that was declared as MySQL.
	Engine state.Engine
	// Fork is Valkey if that is what answers as Redis, and otherwise "".
	Fork     state.Engine
	Version  string
	Settings map[string]Setting
	// FromFiles is true if Settings has only what the server's files and arguments set. The others have their defaults.
	FromFiles bool
	// Overrides has the values of PostgreSQL's synchronous_commit for single databases and roles.
	Overrides []Override
	// Sessions are those that are open, without repetitions.
	Sessions []Session
	Accounts []Account
	// Allowlist has PostgreSQL's rules for clients. The hosts of MySQL are part of its accounts.
	Allowlist []HostRule
	Tables    []*Table
	Objects   []Object
	// Hints are the index hints in the stored programs and views of MySQL and MariaDB.
	Hints []StoredHint
	// CountedSince is the start of the counters in Index.Scans, or zero if that is unknown.
	CountedSince time.Time
	// CountsRows is true if those counters miss a lookup that finds no row, and can have been off for a while.
	CountsRows bool
	// Archiver is nil if the server does not archive its log.
	Archiver *Archiver
	Risks    Risks
	// Gaps has the parts that are missing or incomplete.
	Gaps map[Part]Gap
}

// Part is a part of the Facts that can be missing by itself. Its value names it in messages.
type Part string

// The parts.
const (
	Settings  Part = "settings"
	Sessions  Part = "sessions"
	Accounts  Part = "accounts"
	Passwords Part = "login methods"
	Allowlist Part = "client rules"
	Tables    Part = "tables"
	IndexUse  Part = "index statistics"
	Modified  Part = "counts of changed rows"
	Routines  Part = "triggers and procedures"
	Archiving Part = "archiver statistics"

	Privileges Part = "privileges"
	Sequences  Part = "values of sequences"
	References Part = "foreign keys"
	FreeSpace  Part = "widths of rows"
	Slots      Part = "replication slots"
	Prepared   Part = "prepared transactions"
	Hints      Part = "index hints of procedures and views"
)

// Gap says why a part is incomplete, and how to complete it. It contains no text from the server.
type Gap struct {
	Reason, Remedy string
	// Denied is true if the server has rejected a request.
	Denied bool
}

// Setting is the value of a listed setting.
type Setting struct {
	// Value is as the server shows it. Native is PostgreSQL's number in the setting's own unit.
	Value, Native string
	// Own is true if members differ in it by design, and Restart if PostgreSQL changes it only at its start.
	Own, Restart bool
	// CommandLine is true if PostgreSQL has it from an argument.
	CommandLine bool
}

// Override replaces a setting in the sessions of a role, a database or both.
type Override struct{ Role, Database, Name, Value string }

// Session says who is connected.
type Session struct {
	User, Application string
	// Address is invalid if it is unknown, or if the session uses a Unix socket.
	Address netip.Addr
	Socket  bool
}

// Account is an account or a role.
type Account struct {
	// Host is the pattern of MySQL, and Database the authentication database of MongoDB.
	Name, Host, Database string
	CanLogin, NoPassword bool
	// Superuser is true if it has or can assume all privileges, also through a role.
	Superuser bool
	// Roles has the IDs of those that were granted to it.
	Roles []string
	// Privileges are those of its own that apply to the whole server and can do harm, such as FILE or CREATEROLE.
	Privileges []string
	// SystemGrant is the database pattern through which it may write to the schema mysql, or "".
	SystemGrant string
	// HasSchemaGrants is true if it has privileges on single databases of MySQL.
	HasSchemaGrants bool
}

// ID is unique among the accounts of a server.
func (a Account) ID() string { return strings.TrimSuffix(a.Name+"@"+a.Host+a.Database, "@") }

// inheritSuperuser marks the accounts that reach a superuser through their roles.
func inheritSuperuser(all []Account) {
	members := map[string][]*Account{}
	var queue []*Account
	for i := range all {
		for _, role := range all[i].Roles {
			members[role] = append(members[role], &all[i])
		}
		if all[i].Superuser {
			queue = append(queue, &all[i])
		}
	}

	for ; len(queue) > 0; queue = queue[1:] {
		for _, m := range members[queue[0].ID()] {
			if !m.Superuser {
				m.Superuser = true
				queue = append(queue, m)
			}
		}
	}
}

// HostRule is a line of pg_hba.conf without its options, which can contain a password.
type HostRule struct {
	Type, Method     string
	Databases, Users []string
	// Address is a network, a host name or a keyword. It is empty for a Unix socket.
	Address string
}

func (r HostRule) String() string {
	words := []string{r.Type, strings.Join(r.Databases, ","), strings.Join(r.Users, ","), r.Address, r.Method}
	return strings.Join(strings.Fields(strings.Join(words, " ")), " ")
}

// Feature is a kind of object that a policy can forbid. Its value is that of the policy.
type Feature string

// The features.
const (
	ForeignKeys Feature = "ForeignKeys"
	Triggers    Feature = "Triggers"
	Procedures  Feature = "Procedures"
	Views       Feature = "Views"
)

// Object is a foreign key, trigger, procedure or view.
type Object struct {
	Feature Feature
	// Kind is its keyword in DDL. Table is empty unless it belongs to one.
	Kind, Database, Schema, Table, Name string
	// Arguments has the types of a procedure's parameters, in PostgreSQL.
	Arguments string
}

// Archiver describes the archiving of PostgreSQL's log.
type Archiver struct {
	Succeeded, Failed time.Time
	// Discards is true if the archive command cannot store a segment, although it may succeed.
	Discards bool
	// Known is true if it runs a known archiver, and fails when that does.
	Known bool
	// Waiting counts the segments that are not archived, and Oldest is the age of the first.
	Waiting int64
	Oldest  time.Duration
}

// AtLeast reports whether a version starts with numbers that are not below the given ones.
func AtLeast(version string, numbers ...int) bool {
	parts := strings.FieldsFunc(version, func(r rune) bool { return r < '0' || r > '9' })
	for i, least := range numbers[:min(len(numbers), len(parts))] {
		if n, _ := strconv.Atoi(parts[i]); n != least {
			return n > least
		}
	}
	return len(parts) >= len(numbers)
}

// ParseNetwork accepts an address, alone or with the length of a prefix or a netmask after a slash.
func ParseNetwork(text string) (netip.Prefix, bool) {
	address, suffix, _ := strings.Cut(text, "/")
	ip, err := netip.ParseAddr(address)
	if err != nil {
		return netip.Prefix{}, false
	}

	bits := ip.BitLen()
	if mask, err := netip.ParseAddr(suffix); err == nil {
		bits, _ = net.IPMask(mask.AsSlice()).Size()
	} else if n, err := strconv.Atoi(suffix); err == nil {
		bits = n
	}

	network, err := ip.Prefix(bits)
	return network, err == nil
}
