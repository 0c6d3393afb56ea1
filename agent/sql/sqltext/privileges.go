package sqltext

// ddlVerbs contains the DDL verbs that are followed by an object type.
var ddlVerbs = set("create alter drop rename")

// accounts contains the object types that can have privileges.
var accounts = set("user role group")

// redisPrivilegeCommands contains the ACL subcommands that change permissions.
var redisPrivilegeCommands = set("setuser deluser load")

// mongoPrivilegeCommands contains the MongoDB commands that change permissions.
var mongoPrivilegeCommands = set(`createRole createUser dropAllRolesFromDatabase dropAllUsersFromDatabase dropRole dropUser grantPrivilegesToRole
	grantRolesToRole grantRolesToUser revokePrivilegesFromRole revokeRolesFromRole revokeRolesFromUser updateRole updateUser`)

// Privileges reports whether any statement in a text changes permissions. This covers GRANT, REVOKE, and
// creating, changing or dropping an account or role, including password changes. It returns false if the
// text is truncated before the relevant keywords. It does not retain the text.
func Privileges(d Dialect, text []byte) bool {
	switch d & engines {
	case MySQL, PostgreSQL:
		w, _ := classifyText(d, text)
		return w.privileges
	case Redis:
		cmd, sub, _ := redisCommand(text)
		var a, b [16]byte
		return string(lower(a[:0], cmd[:min(len(cmd), len(a))])) == "acl" &&
			redisPrivilegeCommands[string(lower(b[:0], sub[:min(len(sub), len(b))]))]
	case MongoDB:
		s := bsonOf(text)
		cmd, ok := s.next()
		return ok && mongoPrivilegeCommands[string(cmd.name)]
	}
	return false
}

// recordPrivilege records whether the next word of a statement indicates a privilege change.
func (w *classifier) recordPrivilege(s string) {
	switch {
	case w.n == 1:
		w.named = false
		w.privileges = w.privileges || s == "grant" || s == "revoke"
	case w.first == "set":
		// SET PASSWORD, and MySQL's SET DEFAULT ROLE.
		w.privileges = w.privileges || w.n == 2 && (s == "password" || s == "default")
	case w.named || !ddlVerbs[w.first] || s == "or" || s == "replace":
	default:
		w.named = true
		// PostgreSQL also has ALTER DEFAULT PRIVILEGES and DROP OWNED, which revokes privileges.
		w.privileges = w.privileges || accounts[s] || w.first == "alter" && s == "default" || w.first == "drop" && s == "owned"
	}
}
