package screen

import (
	"fmt"
	"strings"
	"unicode"

	"golang.org/x/text/width"
)

// Clean makes untrusted text safe for a terminal. All whitespace becomes spaces. Control characters,
// bidirectional overrides and invalid UTF-8 become "?".
func Clean(s string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case unicode.IsSpace(r):
			return ' '
		case r == unicode.ReplacementChar, !unicode.IsGraphic(r):
			return '?'
		}
		return r
	}, s)
}

// CleanLines is like Clean, but keeps line breaks.
func CleanLines(s string) string {
	lines := strings.Split(s, "\n")
	for i := range lines {
		lines[i] = Clean(lines[i])
	}
	return strings.Join(lines, "\n")
}

// cells returns the width of a rune in terminal columns.
func cells(r rune) int {
	if unicode.In(r, unicode.Mn, unicode.Me) {
		return 0
	}
	switch width.LookupRune(r).Kind() {
	case width.EastAsianWide, width.EastAsianFullwidth:
		return 2
	}
	return 1
}

// Width returns the width of sanitized text in terminal columns.
func Width(s string) int {
	n := 0
	for _, r := range s {
		n += cells(r)
	}
	return n
}

// Cut truncates sanitized text to the given number of columns.
func Cut(s string, columns int) string {
	if Width(s) <= columns {
		return s
	}
	if columns < 1 {
		return ""
	}

	n := 0
	for i, r := range s {
		n += cells(r)
		if n > columns-1 {
			return s[:i] + "…"
		}
	}
	return s
}

// wrap breaks sanitized text at spaces into lines of the given width. It splits words that are longer
// than a line.
func wrap(s string, columns int) []string {
	columns = max(columns, 8)
	var lines []string
	line := ""
	n := 0
	for _, word := range strings.Fields(s) {
		for Width(word) > columns {
			head := strings.TrimSuffix(Cut(word, columns), "…")
			if line != "" {
				lines = append(lines, line)
				line = ""
				n = 0
			}
			lines = append(lines, head)
			word = word[len(head):]
		}

		if w := Width(word); line == "" {
			line = word
			n = w
		} else if n+1+w <= columns {
			line = line + " " + word
			n = n + 1 + w
		} else {
			lines = append(lines, line)
			line = word
			n = w
		}
	}

	if line != "" || len(lines) == 0 {
		lines = append(lines, line)
	}
	return lines
}

// writeLine writes wrapped text. first is the prefix of the first line.
func writeLine(b *strings.Builder, columns int, indent, first, text string) {
	for _, l := range wrap(Clean(text), columns-len(indent)-len(first)) {
		fmt.Fprintln(b, indent+first+l)
		first = strings.Repeat(" ", len(first))
	}
}

// table aligns cells by their display width. Columns are right-aligned unless they are listed in left.
type table struct {
	head []string
	left map[int]bool
	rows [][]string
}

func (t *table) add(row ...string) {
	for i := range row {
		row[i] = Clean(row[i])
	}
	t.rows = append(t.rows, row)
}

func (t *table) lines() []string {
	widths := make([]int, len(t.head))
	all := append([][]string{t.head}, t.rows...)
	for _, row := range all {
		for i, cell := range row {
			widths[i] = max(widths[i], Width(cell))
		}
	}

	var out []string
	for _, row := range all {
		var b strings.Builder
		for i, cell := range row {
			if i > 0 {
				b.WriteString("  ")
			}
			gap := strings.Repeat(" ", widths[i]-Width(cell))
			if t.left[i] {
				b.WriteString(cell + gap)
			} else {
				b.WriteString(gap + cell)
			}
		}
		out = append(out, strings.TrimRight(b.String(), " "))
	}
	return out
}

// dash returns the value if it is known, and otherwise "-".
func dash(known bool, figure string) string {
	if !known {
		return "-"
	}
	return figure
}
