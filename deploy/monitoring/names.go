package monitoring

import (
	"regexp"
	"strings"
)

var (
	quoted         = regexp.MustCompile(`"(\\.|[^"\\])*"`)
	bracketed      = regexp.MustCompile(`\{[^}]*\}|\[[^\]]*\]`)
	grouping       = regexp.MustCompile(`\b(by|without|on|ignoring|group_left|group_right)\s*\([^)]*\)`)
	offsetModifier = regexp.MustCompile(`\boffset\s+[0-9a-z]+`)
	word           = regexp.MustCompile(`[a-zA-Z_:][a-zA-Z0-9_:]*\s*\(?`)
	number         = regexp.MustCompile(`\b[0-9][0-9.]*(e-?[0-9]+)?\b`)
)

// Names returns the metric names in one of this package's expressions, in order. It only strips
// functions, keywords, labels and strings, and relies on promtool to check the syntax.
func Names(expr string) []string {
	for _, re := range []*regexp.Regexp{quoted, bracketed, grouping, offsetModifier, number} {
		expr = re.ReplaceAllString(expr, " ")
	}

	var names []string
	for _, w := range word.FindAllString(expr, -1) {
		w = strings.TrimSpace(w)
		switch {
		case strings.HasSuffix(w, "("), w == "and", w == "or", w == "unless", w == "bool":
		default:
			names = append(names, w)
		}
	}
	return names
}
