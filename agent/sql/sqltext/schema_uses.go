package sqltext

import (
	"slices"
	"strings"
)

// everyTable is the name of a TableUse that stands for all tables of its schema.
const everyTable = "*"

// schemaUses returns a use of everyTable for each schema that a DDL statement changes as a whole.
func schemaUses(d Dialect, tokens []string) (uses []TableUse) {
	verb := tokenAt(tokens, 0)
	object := tokenAt(tokens, 1)
	changes := verb == "drop" || verb == "alter" || verb == "flashback"
	grants := verb == "grant" || verb == "revoke"
	everything := []TableUse{{Name: everyTable, Does: Defines}}

	switch {
	case grants && onlyInspects(tokens):
		return nil
	case verb == "drop" && object == "database" && d.Engine() == PostgreSQL:
		return everything
	case changes && (object == "schema" || object == "database" && d.Engine() == MySQL):
		uses = schemaList(tokens[2:])
		if tokenAt(tokens, 3) == "rename" {
			uses = append(uses, schemaList(tokens[min(5, len(tokens)):])...)
		}
		return uses
	}

	for i, token := range tokens {
		switch before := tokenAt(tokens, i-1); {
		case token == "schema" && (before == "in" || before == "on"):
			uses = append(uses, schemaList(tokens[i+1:])...)
		case token == "schema" && before == "set" && object == "table" && len(uses) == 0:
			uses = movedTables(tokens, i)
		case token == "tables" && before == "all" && object == "publication":
			return everything
		case token == everyTable && grants && before == "on":
			return everything
		case token == everyTable && grants && before == ".":
			// MySQL reads the name of the database as a pattern of LIKE.
			schema := strings.ReplaceAll(unquoted(tokenAt(tokens, i-2)), `\`, "")
			if strings.Contains(schema, "%") {
				return everything
			}
			uses = append(uses, TableUse{Schema: schema, Name: everyTable, Does: Defines})
		}
	}
	return uses
}

// inspectingPrivileges let an account neither use the rows of a table nor change it.
var inspectingPrivileges = []string{"process", "references", "replication client", "replica monitor", "show databases"}

// onlyInspects reports whether a GRANT or REVOKE has no other privileges.
func onlyInspects(tokens []string) bool {
	on := slices.Index(tokens, "on")
	if on < 0 {
		return false
	}

	for privilege := range strings.SplitSeq(strings.Join(tokens[1:on], " "), " , ") {
		if !slices.Contains(inspectingPrivileges, privilege) {
			return false
		}
	}
	return true
}

// schemaList reads names that are separated by commas.
func schemaList(tokens []string) (uses []TableUse) {
	if tokenAt(tokens, 0) == "if" && tokenAt(tokens, 1) == "exists" {
		tokens = tokens[2:]
	}

	for i := 0; i < len(tokens); i += 2 {
		if tokens[i] == placeholder {
			return append(uses, unseen)
		}
		uses = append(uses, TableUse{Schema: unquoted(tokens[i]), Name: everyTable, Does: Defines})
		if tokenAt(tokens, i+1) != "," {
			break
		}
	}
	return uses
}

// movedTables returns the new name of the table in ALTER TABLE ... SET SCHEMA. at is the index of SCHEMA.
func movedTables(tokens []string, at int) []TableUse {
	return []TableUse{{Schema: unquoted(tokenAt(tokens, at+1)), Name: unquoted(tokenAt(tokens, at-2)), Does: Defines}}
}

// hidesTables reports whether a statement can use tables that its normalized text does not name.
func hidesTables(d Dialect, tokens []string) bool {
	verb := tokenAt(tokens, 0)
	object := tokenAt(tokens, 1)
	switch verb {
	case "":
		return false
	case "do": // the code is a string
		return d.Engine() == PostgreSQL
	case "execute": // the digest is that of the prepared statement if the agent knows it
		return true
	case "truncate":
		return slices.Contains(tokens, "cascade")
	case "drop":
		removesColumns := object == "type" || object == "domain" || object == "extension"
		return object == "owned" || removesColumns && slices.Contains(tokens, "cascade")
	}
	return !startsStatement(verb)
}
