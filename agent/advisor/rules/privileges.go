package rules

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/database/catalog"
)

// serverRoles are the roles of PostgreSQL that reach the operating system, and through it all privileges.
var serverRoles = []string{"pg_execute_server_program", "pg_read_server_files", "pg_write_server_files"}

// writePrivileges also cover the tables of accounts if they apply to all databases of MySQL.
var writePrivileges = []string{"INSERT", "UPDATE", "DELETE", "DROP", "ALTER"}

// dangerousPrivileges leaves superusers to superuserLogins.
func dangerousPrivileges(in *Input, r *result) {
	r.describe(in.withSource("check that no job needs the privilege, then revoke it", "accounts"),
		"checked %s", units.Counted(len(in.Accounts), "account"))

	users := in.usersByRole()
	for _, a := range in.Accounts {
		user, used := users[a.ID()]
		if !used {
			continue
		}

		privileges, remedy := in.postgresPrivileges(a)
		if in.Engine != state.PostgreSQL {
			privileges, remedy = in.mysqlPrivileges(a)
		}
		if len(privileges) == 0 {
			continue
		}

		evidence := "has " + strings.Join(privileges, "; ")
		if user != a.ID() {
			evidence += "; " + user + " has this role"
		}
		r.add(a.ID(), remedy, "%s", evidence)
	}
}

// usersByRole maps each ordinary account to itself, and each role that such accounts can assume to one of them.
func (in *Input) usersByRole() map[string]string {
	roles := map[string][]string{}
	users := map[string]string{}
	var queue []string
	for _, a := range in.Accounts {
		roles[a.ID()] = a.Roles
		isEveryone := in.Engine == state.MariaDB && a.ID() == "PUBLIC"
		if isEveryone || a.CanLogin && !a.Superuser && !in.isOperators(a.Name) && !matchesAny(builtIn, a.Name) {
			users[a.ID()] = a.ID()
			queue = append(queue, a.ID())
		}
	}

	for ; len(queue) > 0; queue = queue[1:] {
		for _, role := range roles[queue[0]] {
			if users[role] == "" {
				users[role] = users[queue[0]]
				queue = append(queue, role)
			}
		}
	}
	return users
}

func (in *Input) postgresPrivileges(a catalog.Account) (privileges []string, remedy string) {
	var statements []string
	roles := slices.DeleteFunc(slices.Clone(serverRoles), func(role string) bool { return !slices.Contains(a.Roles, role) })
	if len(roles) > 0 {
		privileges = append(privileges, strings.Join(roles, ", ")+", and so access to the server's files or programs")
		statements = append(statements, fmt.Sprintf("REVOKE %s FROM %s;", strings.Join(roles, ", "), in.account(a)))
	}
	if slices.Contains(a.Privileges, "CREATEROLE") && !catalog.AtLeast(in.Version, 16) {
		privileges = append(privileges, "CREATEROLE, with which it can grant itself any role except a superuser")
		statements = append(statements, fmt.Sprintf("ALTER ROLE %s NOCREATEROLE;", in.account(a)))
	}
	return privileges, strings.Join(statements, " ")
}

// mysqlPrivileges returns a remedy that keeps the account's writes to the applications' databases.
func (in *Input) mysqlPrivileges(a catalog.Account) (privileges []string, remedy string) {
	const maxSchemas = 5
	writes := slices.DeleteFunc(slices.Clone(a.Privileges), func(p string) bool { return !slices.Contains(writePrivileges, p) })
	revoke := fmt.Sprintf("REVOKE %s ON *.* FROM %s", strings.Join(a.Privileges, ", "), in.account(a))
	if len(a.Privileges) > 0 {
		privileges = append(privileges, strings.Join(a.Privileges, ", ")+" on *.*")
	}
	if a.SystemGrant != "" {
		privileges = append(privileges, "writes on "+a.SystemGrant+".*, which includes the tables of accounts")
		return privileges, "grant it the same on each database that it uses, then revoke all on " + in.identifier(a.SystemGrant) + ".*"
	}
	if len(writes) == 0 {
		return privileges, revoke + ";"
	}

	// The server applies only one grant that matches a database, so a new one could hide an existing one.
	_, incomplete := in.Gaps[catalog.Tables]
	if a.HasSchemaGrants || incomplete || len(in.Risks.Schemas) > maxSchemas {
		return privileges, "grant it " + strings.Join(writes, ", ") + " on each database that it writes to, then run " + revoke
	}

	for _, schema := range in.Risks.Schemas {
		if !in.is("partial_revokes", "on") { // the name is then a pattern
			schema = wildcards.Replace(schema)
		}
		remedy += fmt.Sprintf("GRANT %s ON %s.* TO %s; ", strings.Join(writes, ", "), in.identifier(schema), in.account(a))
	}
	return privileges, remedy + revoke + ";"
}

var wildcards = strings.NewReplacer(`\`, `\\`, "_", `\_`, "%", `\%`)
