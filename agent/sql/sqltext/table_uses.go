package sqltext

import (
	"iter"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// maxUsesBytes limits the result of UsesOf.
const maxUsesBytes = 4096

// TableUse is one table of a statement, and what the statement does to it.
type TableUse struct {
	// Schema is empty if the statement names none. Neither has quotes.
	Schema, Name string
	Does         Deeds
}

// String returns the name as the statement has it, without quotes.
func (u TableUse) String() string {
	if u.Schema == "" {
		return u.Name
	}
	return u.Schema + "." + u.Name
}

// Matches compares the table with a name such as cards or billing.cards, in which * stands for any characters. It
// ignores case. A table without a schema can be in any, and a folded one can have any number. The name * stands for
// all tables of a schema.
func (u TableUse) Matches(pattern string) bool {
	schema, name, qualified := strings.Cut(pattern, ".")
	inSchema := !qualified || u.Schema == "" || nameMatches(schema, u.Schema)
	if u.Name == everyTable {
		return inSchema && !u.IsOwnBeside(pattern)
	}
	// The name of a collection can contain a dot.
	return nameMatches(pattern, u.Name) || qualified && inSchema && nameMatches(name, u.Name)
}

// ownSchema has only what the scripts of Mooring's login create.
const ownSchema = "mooring"

// IsOwnBeside reports whether the table is in Mooring's own schema, and a pattern does not name that schema.
func (u TableUse) IsOwnBeside(pattern string) bool {
	return u.Schema == ownSchema && !strings.HasPrefix(strings.ToLower(pattern), ownSchema+".")
}

func nameMatches(pattern, name string) bool {
	pattern = strings.ToLower(pattern)
	name = strings.ToLower(name)
	if parent, ok := strings.CutSuffix(pattern, AnyPartition); ok {
		stem, _, _ := strings.Cut(parent, "*")
		return strings.HasPrefix(name, stem) &&
			slices.ContainsFunc(ParentsByName(name), func(p string) bool { return state.MatchWildcard(parent, p) })
	}
	if state.MatchWildcard(pattern, name) {
		return true
	}

	if stem, open := strings.CutSuffix(pattern, "*"); open {
		pattern = stem + "0" // it can stand for the rest of a number
	}
	return state.MatchWildcard(withoutNumber(pattern), name) && strings.HasSuffix(name, placeholder)
}

// TableUses is a list that can be compared with ==.
type TableUses string

// The separators of TableUses. No server accepts them in a name without quotes.
const (
	afterUse    = "\x00"
	afterSchema = "\x01"
)

// placeholder replaces a folded number, and a name that could be a literal.
const placeholder = "?"

// incomplete ends a list that may lack tables.
const incomplete = afterUse

// Incomplete reports whether the statement can name further tables, because its text was cut or ambiguous.
func (l TableUses) Incomplete() bool {
	return l == incomplete || strings.HasSuffix(string(l), afterUse+incomplete)
}

// AsIncomplete returns the list, marked as one that may lack tables.
func (l TableUses) AsIncomplete() TableUses {
	if l.Incomplete() {
		return l
	}
	return l + incomplete
}

// All yields each table once.
func (l TableUses) All() iter.Seq[TableUse] {
	return func(yield func(TableUse) bool) {
		for use := range strings.SplitSeq(string(l), afterUse) {
			if use == "" {
				return
			}
			schema, name, _ := strings.Cut(use[1:], afterSchema)
			if !yield(TableUse{schema, name, Deeds(use[0] - '0')}) {
				return
			}
		}
	}
}

// Only returns the tables that keep selects. The result is incomplete if it lacks any.
func (l TableUses) Only(keep func(TableUse) bool) TableUses {
	uses := slices.Collect(l.All())
	for i, u := range uses {
		if !keep(u) {
			uses[i] = unseen
		}
	}
	if l.Incomplete() {
		uses = append(uses, unseen)
	}
	return listOf(uses)
}

// With returns the list with further tables.
func (l TableUses) With(more ...TableUse) TableUses {
	uses := append(slices.Collect(l.All()), more...)
	if l.Incomplete() {
		uses = append(uses, unseen)
	}
	return listOf(uses)
}

// UsesOf returns the tables that a normalized text names, or a MongoDB command's collection. The names of common table
// expressions count as tables, because they can hide one.
func UsesOf(d Dialect, normalized string) TableUses {
	var uses []TableUse
	switch d.Engine() {
	case MySQL, PostgreSQL:
		for tokens := range statementsOf(nameTokens(normalized)) {
			uses = append(uses, statementUses(d, tokens)...)
			if hidesTables(d, tokens) {
				uses = append(uses, unseen)
			}
		}
		if strings.Contains(normalized, mark) {
			uses = append(uses, unseen)
		}
	case MongoDB:
		uses = collectionUses(normalized)
	}
	return listOf(uses)
}

// statementsOf yields the tokens of each statement that has any.
func statementsOf(tokens []string) iter.Seq[[]string] {
	return func(yield func([]string) bool) {
		for len(tokens) > 0 {
			end := slices.Index(tokens, ";")
			if end < 0 {
				end = len(tokens)
			}
			if end > 0 && !yield(tokens[:end]) {
				return
			}
			tokens = tokens[min(end+1, len(tokens)):]
		}
	}
}

// listOf merges the uses of each table. A table that it cannot list makes the result incomplete.
func listOf(uses []TableUse) TableUses {
	var tables []TableUse
	deeds := map[TableUse]Deeds{}
	complete := true
	for _, u := range uses {
		table := TableUse{Schema: u.Schema, Name: u.Name}
		if u.Name == placeholder || strings.ContainsAny(u.Schema+u.Name, afterUse+afterSchema) {
			complete = false
			continue
		}
		if _, listed := deeds[table]; !listed {
			tables = append(tables, table)
		}
		deeds[table] |= u.Does
	}

	var list strings.Builder
	for _, table := range tables {
		if list.Len() >= maxUsesBytes {
			complete = false
			break
		}
		list.WriteString(string('0'+rune(deeds[table])) + table.Schema + afterSchema + table.Name + afterUse)
	}
	if !complete {
		list.WriteString(incomplete)
	}
	return TableUses(list.String())
}

// nameTokens is tokenize without hints, and with a folded name as one token. It quotes the word after a dot, which is
// a name even if it is spelled like a keyword.
func nameTokens(normalized string) (names []string) {
	tokens, starts := tokenize([]byte(normalized))
	inHint := false
	for i, token := range tokens {
		switch before, rest := normalized[:starts[i]], normalized[starts[i]:]; {
		case inHint:
			inHint = token != "/" || !strings.HasSuffix(before, "*")
		case strings.HasPrefix(rest, "/*+"):
			inHint = true
		case token == placeholder && i > 0 && isWord(before[len(before)-1]):
			names[len(names)-1] += token
		default:
			names = append(names, token)
		}
	}

	for i, name := range names {
		if tokenAt(names, i-1) == "." && name != "…" && isWord(name[0]) {
			names[i] = `"` + name + `"`
		}
	}
	return names
}

var (
	// nestedVerbs can start a statement inside another, such as EXPLAIN, COPY or DECLARE.
	nestedVerbs = set("select insert update delete replace merge with")
	// beforeBody precede a statement inside DDL, or one that MariaDB's ANALYZE executes.
	beforeBody = set("as do instead also atomic begin row analyze")
	// beforeTarget precede the table that a statement writes.
	beforeTarget = set("into update insert replace merge")
	// beforeSubject precede the tables of DDL, and beforeSubjectOn are the objects whose table follows ON.
	beforeSubject   = set("table tables truncate lock view references like inherits inherit")
	beforeSubjectOn = set("index trigger policy grant revoke")
	subjectModifier = set("table tables only if not exists (")
	// otherObjects follow the ON of a grant. They are the names of tables only before a token of afterGrantedTable.
	otherObjects      = set("function procedure routine database")
	afterGrantedTable = set("to from for using . , (")
	// beforeRelative precede a parent, a partition or a new name.
	beforeRelative = map[string]bool{"partition of": true, "attach partition": true, "detach partition": true, "rename as": true}
)

// queryStart returns the index of the part of a statement that reads or writes rows, or the length.
func queryStart(tokens []string) int {
	verb := tokenAt(tokens, 0)
	switch {
	case foldedVerbs[verb]:
		return 0
	case verb == "load" && slices.Contains(tokens, "select"):
		return slices.Index(tokens, "select")
	case verb == "grant", verb == "revoke", verb == "load": // these have verbs as options
		return len(tokens)
	}

	for i, token := range tokens {
		if token == "select" || nestedVerbs[token] && (starts[verb] != Defines || beforeBody[tokenAt(tokens, i-1)]) {
			return i
		}
	}
	return len(tokens)
}

func statementUses(d Dialect, tokens []string) (uses []TableUse) {
	verb := tokenAt(tokens, 0)
	query := queryStart(tokens)
	uses = queryUses(d, tokens[query:])
	head := tokens[:query]
	for i, token := range tokens {
		// TABLE is short for SELECT * FROM.
		if token == "table" && (isTableQuery(tokens, i) || !namesSubjects(verb)) {
			uses = appendUse(uses, tokens, afterOnly(tokens, i+1), Reads)
		}
	}

	target := 1
	if verb == "copy" && tokenAt(tokens, 1) == "binary" {
		target = 2
	}

	switch {
	case verb == "copy" && tokenAt(tokens, 1) == "(":
	case verb == "import" && tokenAt(tokens, 1) == "into":
		return appendUse(uses, head, 2, Writes)
	case verb == "copy" && slices.Contains(head, "from"):
		return appendUse(uses, head, target, Writes)
	case verb == "copy", verb == "handler":
		return appendUse(uses, head, target, Reads)
	case verb == "load":
		return append(uses, subjects(head, Writes)...)
	case verb == "truncate":
		return append(uses, subjects(head, Defines|Writes)...)
	case starts[verb] == Defines:
		uses = append(uses, subjects(head, Defines)...)
		uses = append(uses, schemaUses(d, head)...)
	}
	return uses
}

// namesSubjects reports whether TABLE in a statement precedes its subject rather than a table that it reads.
func namesSubjects(verb string) bool {
	return verb == "show" || verb == "load" || starts[verb] == Defines
}

// queryUses returns the tables of a statement that reads or writes rows.
func queryUses(d Dialect, tokens []string) (uses []TableUse) {
	written := Writes
	if slices.Contains(tokens, "returning") {
		written |= Reads
	}

	tables := tablesIn(withPlainKeywords(tokens))
	verb := mainVerb(tokens)
	joined := verb + joinedTargets(d, tokens[verb:])
	// depth counts the brackets from the start of the outermost subquery.
	for i, depth := 0, 0; i < len(tokens); i++ {
		if tokens[i] == "(" && (depth > 0 || nestedVerbs[tokenAt(tokens, i+1)]) {
			depth++
		} else if tokens[i] == ")" {
			depth = max(0, depth-1)
		}
		if !tables[i] || tokenAt(tokens, i-1) == "." && tables[i-2] {
			continue
		}

		keyword := i - 1
		for tableModifiers[tokenAt(tokens, keyword)] || tokenAt(tokens, keyword) == "." {
			keyword--
		}

		does := Reads
		switch before := tokenAt(tokens, keyword); {
		case tokens[i] == placeholder && before == "into" && !insertsInto(tokens[:keyword]): // a variable
			continue
		case depth == 0 && i < joined:
			does = Reads | Writes
		case beforeTarget[before], before == "from" && isDelete(tokens[:keyword]):
			does = written
		}
		uses = appendUse(uses, tokens, i, does)
	}
	return uses
}

// insertsInto reports whether tokens end with a verb whose INTO precedes a table.
func insertsInto(tokens []string) bool {
	last := tokenAt(tokens, len(tokens)-1)
	return beforeTarget[last] || tableModifiers[last]
}

// isDelete reports whether tokens end with DELETE and its modifiers.
func isDelete(tokens []string) bool {
	last := len(tokens) - 1
	for tableModifiers[tokenAt(tokens, last)] || tokenAt(tokens, last) == "quick" {
		last--
	}
	return tokenAt(tokens, last) == "delete"
}

// joinedTargets returns the end of the tables of a write to several, any of which it may change. Otherwise it returns 0.
func joinedTargets(d Dialect, tokens []string) int {
	until := func(word string) []string {
		if i := slices.Index(tokens, word); i >= 0 {
			return tokens[:i]
		}
		return tokens
	}
	switch tokenAt(tokens, 0) {
	case "update":
		if list := until("set"); slices.Contains(list, "join") || slices.Contains(list, "straight_join") || slices.Contains(list, ",") {
			return len(list)
		}
	case "delete":
		// PostgreSQL only reads the tables after USING.
		if list := until("where"); !isDelete(until("from")) || d.Engine() == MySQL && slices.Contains(list, "using") {
			return len(list)
		}
	}
	return 0
}

// subjects returns the tables that follow TABLE and similar keywords, alone or as a list.
func subjects(tokens []string, does Deeds) (uses []TableUse) {
	verb := tokenAt(tokens, 0)
	object := slices.IndexFunc(tokens, func(t string) bool { return beforeSubjectOn[t] || beforeSubject[t] || t == "(" })
	followsOn := beforeSubjectOn[tokenAt(tokens, object)]
	isList := verb != "create" && verb != "alter" && verb != "load" || tokenAt(tokens, 1) == "publication"
	definesRule := verb == "create" && slices.Contains(tokens[:min(len(tokens), 4)], "rule")
	expected := false
	for i, token := range tokens {
		switch before := tokenAt(tokens, i-1); {
		case expected && subjectModifier[token]:
		case expected && (token == "schema" && before == "on" || token == "all" || token == "in" || token == "to"): // see schemaUses
			return uses
		case expected && before == "on" && otherObjects[token] && !afterGrantedTable[tokenAt(tokens, i+1)]:
			return uses
		case token == placeholder && (before == "like" || before == "to"): // a pattern or an account
			expected = false
		case expected:
			uses = appendUse(uses, tokens, i, does)
			expected = false
		case (verb == "grant" || verb == "revoke") && (token == "to" || token == "from"):
			return uses
		case isTableQuery(tokens, i), token == "table" && before == "returns":
			return uses
		case token == "on" && followsOn:
			expected = true
			followsOn = false
		case token == "to":
			expected = verb == "rename" || before == "rename" && tokenAt(tokens, 1) != "schema" || definesRule
		case beforeRelative[before+" "+token]:
			expected = true
		default:
			expected = beforeSubject[token] || token == "," && isList && len(uses) > 0
		}
	}
	return uses
}

// appendUse adds the qualified name that starts at a token, if one does.
func appendUse(uses []TableUse, tokens []string, i int, does Deeds) []TableUse {
	u := TableUse{Does: does}
	for ; tokenAt(tokens, i+1) == "."; i += 2 {
		u.Schema = unquoted(tokens[i])
	}
	token := tokenAt(tokens, i)
	u.Name = unquoted(token)
	isName := u.Name != "" && token != "table" && token != "…" && (token != u.Name || isWord(token[0]) || token == placeholder)
	if !isName {
		return uses
	}
	return append(uses, u)
}

func unquoted(token string) string {
	if len(token) < 2 || token[0] != '"' && token[0] != '`' {
		return token
	}
	return strings.ReplaceAll(token[1:len(token)-1], token[:1]+token[:1], token[:1])
}
