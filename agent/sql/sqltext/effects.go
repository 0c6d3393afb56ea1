package sqltext

import "bytes"

// Deeds is a bit set of the effects of the statements in a text.
type Deeds uint8

// The possible effects.
const (
	Reads Deeds = 1 << iota
	Writes
	// Defines means a change to the schema, to permissions or to the server's operation.
	Defines
	// Unclear means that a statement starts with an unknown keyword, or that no statement was found.
	Unclear
)

// starts maps the first keyword of a statement to its effect. The kernel classifies the first statement
// of a text in the same way (see Audit in package probe).
var starts = effectsByKeyword(map[Deeds]string{
	Reads:  "select with values table declare show explain describe desc help fetch move close handler " + tidbWrappers,
	Writes: "insert update delete replace merge call execute exec do copy load",
	Defines: `create alter drop truncate rename grant revoke comment import vacuum analyze analyse reindex refresh cluster check
		checkpoint checksum optimize repair flush kill lock unlock purge change stop shutdown restart install uninstall ` + tidbChanges,
	0: "begin start commit rollback end savepoint release abort xa set reset discard use prepare deallocate listen notify unlisten",
})

// changesRows contains the keywords that start a write inside another statement.
var changesRows = set("insert update delete merge")

// explains contains the synonyms of EXPLAIN, and TiDB's PLAN REPLAYER. With ANALYZE, they also execute the statement.
var explains = set("explain describe desc plan")

// files contains the keywords with which MySQL's SELECT ... INTO writes a file. globalScopes contains the
// SET scopes that affect other sessions.
var (
	files        = set("outfile dumpfile")
	globalScopes = set("global persist persist_only")
)

// byteOrderMark is the UTF-8 BOM, which some editors add to the start of a file.
var byteOrderMark = []byte("\ufeff")

func effectsByKeyword(words map[Deeds]string) map[string]Deeds {
	m := map[string]Deeds{}
	for d, w := range words {
		for word := range set(w) {
			m[word] = d
		}
	}
	return m
}

// Does returns the combined effects of all statements in a MySQL or PostgreSQL text, including those in
// WITH clauses, blocks and executable comments. If in doubt, it includes an effect. For MongoDB it
// classifies only aggregations, and for Redis it returns 0. It does not retain the text.
func Does(d Dialect, text []byte) Deeds {
	switch d.Engine() {
	case MySQL, PostgreSQL:
	case MongoDB:
		return mongoDoes(text)
	default:
		return 0
	}
	text = bytes.TrimPrefix(text, byteOrderMark)
	w, gaveUp := classifyText(d, text)
	return w.deeds(d, text, gaveUp)
}

// deeds completes the effects of a classified text.
func (w *classifier) deeds(d Dialect, text []byte, gaveUp bool) Deeds {
	if gaveUp || w.blind {
		w.does |= effectsAfterSemicolons(text)
	}
	if hasBlock(d, text, w.ends) {
		w.does |= Writes
	}
	if w.first == "" {
		w.does |= Unclear
	}

	if w.privileges {
		w.does |= Defines
	}
	return w.does
}

// effectsAfterSemicolons is the fallback for ambiguous texts. It assumes that every semicolon, even inside
// quotes, can start a statement.
func effectsAfterSemicolons(text []byte) Deeds {
	var does Deeds
	for {
		_, rest, found := bytes.Cut(text, []byte{';'})
		if !found {
			return does
		}
		text = rest
		rest = bytes.TrimLeft(rest, " \t\r\n\f\v(")
		if len(rest) > 0 && (rest[0] == '/' || rest[0] == '-' || rest[0] == '#') {
			does |= Unclear // a comment
		}
		var b [16]byte
		does |= starts[string(lower(b[:0], rest[:min(wordEnd(rest, 0), len(b))]))]
	}
}

// inner reports whether the next word starts a nested statement, as in MariaDB's SET STATEMENT a = 1 FOR
// ... and BEGIN NOT ATOMIC ...
func (w *classifier) inner() bool {
	return w.first == "set statement" && w.last == "for" || w.first == "begin" && w.n == 4 && w.last == "atomic"
}

// recordEffect records the effect that the next word of a statement implies. before is the kind of the previous
// token.
func (w *classifier) recordEffect(s string, before kind) {
	does, known := starts[s]
	switch {
	case w.n == 1:
		if !known {
			does = Unclear
		}
		w.earlier = w.does
		w.does |= does
		w.runs = s == "analyze" || s == "analyse"
	case w.again, w.first == "begin" && w.n == 2:
		// A statement can start after an executable comment or at the start of a block.
		w.does |= does | w.secondWordEffect(s)
	case w.secondWordEffect(s) != 0:
		w.does = w.earlier | w.secondWordEffect(s)
	case w.first == "start" && w.n == 2 && s != "transaction":
		w.does |= Defines
	case w.runs && known:
		w.does |= does &^ Reads // ANALYZE TABLE returns no table data
		w.runs = false
		w.first = s
	case changesRows[s] && (before == opening || before == closing):
		w.does |= Writes
	case explains[w.first] && (s == "analyze" || s == "analyse"):
		w.runs = true
	case w.last == "into" && files[s]:
		w.does |= Writes
	case s == "into" && w.pg && (w.first == "select" || w.first == "with") && !changesRows[w.last]:
		w.does |= Defines // SELECT INTO creates a table
	case w.first == "set" && w.n == 2 && s == "statement":
		w.first = "set statement"
	case w.first == "declare" && s == "handler" && !w.pg:
		w.does |= Unclear // an error handler can run any statement
	case w.first == "set" && globalScopes[s]:
		w.does |= Defines
	case w.first == "prepare" && w.n <= 3 && s == "from", w.last == "execute" && s == "immediate":
		w.does |= Unclear // the statement is a string, or even a variable
	}

	w.again = false
	w.last = s
}
