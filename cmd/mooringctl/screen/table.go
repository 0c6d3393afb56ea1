package screen

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"unicode"
)

// Table starts a table with the given headings. The caller must flush it.
func Table(w io.Writer, head ...string) *tabwriter.Writer {
	t := tabwriter.NewWriter(w, 0, 8, 2, ' ', 0)
	fmt.Fprintln(t, strings.Join(head, "\t"))
	return t
}

// Row prints a table row on one line. Empty cells are printed as a dash.
func Row(t io.Writer, cells ...any) { row(t, OneLine, cells) }

// CleanRow is Row with Clean, which keeps spaces and shows where it has replaced a character.
func CleanRow(t io.Writer, cells ...any) { row(t, Clean, cells) }

func row(t io.Writer, clean func(string) string, cells []any) {
	s := make([]string, len(cells))
	for i, cell := range cells {
		s[i] = clean(fmt.Sprint(cell))
		if s[i] == "" {
			s[i] = "-"
		}
	}
	fmt.Fprintln(t, strings.Join(s, "\t"))
}

// OneLine collapses whitespace and removes control and format characters, so that untrusted text cannot break a
// table or control the terminal.
func OneLine(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.In(r, unicode.Cc, unicode.Cf) {
			return -1
		}
		return r
	}, strings.Join(strings.Fields(s), " "))
}

// YesNo formats a Boolean as "yes" or "no".
func YesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// Prefixed returns text with a prefix, or "" if text is empty.
func Prefixed(prefix, text string) string {
	if text == "" {
		return ""
	}
	return prefix + text
}
