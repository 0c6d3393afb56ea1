package digest

import (
	"hash/fnv"
	"math"
	"regexp"
	"strings"

	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/agent/system/panics"
)

// foldedText is the Lexer for one text whose table numbers were folded.
type foldedText struct {
	Lexer
	text string
}

// foldTables returns the lexer to use for a text. A text without numbered tables keeps its lexer, and so its key.
func foldTables(lexer Lexer, text []byte) Lexer {
	if folded, ok := sqltext.FoldTables(lexer.AppendNormalized(nil, text, math.MaxInt)); ok {
		return foldedText{lexer, folded}
	}
	return lexer
}

func (f foldedText) Key([]byte) uint64 { return foldedKey(f.text) }

func (f foldedText) AppendNormalized(dst, _ []byte, limit int) []byte {
	return append(dst, sqltext.Shorten(f.text, limit)...)
}

func foldedKey(text string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(text))
	return h.Sum64()
}

// refold folds a digest that was cached before folding was enabled. That needs its complete text.
func (in *instance) refold(k Kept) Kept {
	if in.FoldTables && !strings.Contains(k.Text, omitted) {
		if folded, ok := sqltext.FoldTables([]byte(k.Text)); ok {
			if parts := k.cover.shortened(); parts.guarded == k.Text {
				parts.guarded = folded
				k.cover.parts = &parts
			}
			k.Key = foldedKey(folded)
			k.Text = folded
		}
	}
	return k
}

// foldedName matches the end of a folded name. The placeholder of a literal never touches a name.
var foldedName = regexp.MustCompile(`[\pL_]\?`)

// dropNumbered removes the digests that depend on Server.FoldTables, so that the kernel reports their texts again.
func (t *Table) dropNumbered(in *instance) {
	for _, e := range in.byKey {
		if isNumbered(e.whole) {
			_ = t.drop(in, e) // the failure is counted, and the digest stays valid
		}
	}
}

// isNumbered reports whether a normalized text has numbered tables, folded or not.
func isNumbered(normalized string) bool {
	defer panics.Recover(nil)
	_, numbered := sqltext.FoldTables([]byte(normalized))
	return numbered || foldedName.MatchString(normalized)
}

// Folds reports whether a server folds the tables of a statement, so that its digest covers other statements too.
func (t *Table) Folds(id, statement string) bool {
	server, ok := t.settings(id)
	if !ok || !server.FoldTables {
		return false
	}
	_, numbered := sqltext.FoldTables(server.lexer(false).AppendNormalized(nil, []byte(statement), math.MaxInt))
	return numbered || foldedName.MatchString(statement)
}
