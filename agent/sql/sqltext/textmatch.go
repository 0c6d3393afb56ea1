package sqltext

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// This file finds a digest among the statements that a server lists in its own views.

// Omission marks where a text was shortened.
const Omission = "…"

var (
	skeletonToken = regexp.MustCompile(`[\pL\pN_$]+|[<>=!]+|[*…]`)
	plainWord     = regexp.MustCompile(`[a-z0-9_]+`)
	comparedWord  = regexp.MustCompile("([a-z0-9_]+)[\"`]? (?:[<>=]|in |like )")
)

// synonyms has the words that MySQL's digests replace, because they store tokens instead of text (sql/lex.h).
var synonyms = map[string]string{
	"distinctrow": "distinct", "<>": "!=", "rlike": "regexp", "schema": "database", "integer": "int",
	"character": "char", "substr": "substring", "mid": "substring", "current_timestamp": "now", "current_date": "curdate",
	"current_time": "curtime", "system_user": "user", "session_user": "user", "fields": "columns",
}

// Skeleton returns the words and comparisons of a normalized statement, each between two spaces. Servers differ from
// Mooring in everything else: quotes, spacing, placeholders and lists.
func Skeleton(normalized string) string {
	var b strings.Builder
	for _, token := range skeletonToken.FindAllString(strings.ToLower(normalized), -1) {
		token = strings.TrimPrefix(token, "sql_tsi_")
		if token != "null" {
			b.WriteString(" " + cmp.Or(synonyms[token], token) + " ")
		}
	}
	return strings.ReplaceAll(b.String(), " count  * ", " count ") // TiDB has count(?)
}

// FitsSkeleton reports whether a server's complete skeleton equals ours, in which an omission stands for any tokens.
func FitsSkeleton(ours, theirs string) bool {
	return state.MatchWildcardWith(" "+Omission+" ", ours, theirs)
}

// SearchPattern returns a regular expression with a table of each statement and a column that it then compares. More
// words would make the server backtrack. It is safe inside quotes.
func SearchPattern(texts []string) string {
	longest := func(words []string) string {
		return slices.MaxFunc(append(words, "."), func(a, b string) int { return len(a) - len(b) })
	}
	var chosen []string
	for _, text := range texts {
		text = strings.ToLower(text)
		pattern := longest(plainWord.FindAllString(cmp.Or(strings.Join(Tables(text), " "), text), -1))
		_, rest, _ := strings.Cut(text, pattern)
		var columns []string
		for _, m := range comparedWord.FindAllStringSubmatch(rest, -1) {
			if synonyms[m[1]] == "" {
				columns = append(columns, m[1])
			}
		}

		if columns != nil {
			pattern += `[^;]*` + longest(columns) // in MySQL, a dot does not match a newline
		}
		chosen = append(chosen, pattern)
	}
	return strings.Join(chosen, "|")
}
