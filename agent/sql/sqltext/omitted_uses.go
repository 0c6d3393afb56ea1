package sqltext

import "math"

// Omitted describes the tables of a text whose normalized form does not determine them.
type Omitted struct {
	// Tables are all tables of the text.
	Tables TableUses
	// InValues is true if they depend on values, which the kernel's hash of a text leaves out.
	InValues bool
}

// OmittedUses reads the parts of a text that normalization skips: the later rows of a list, what follows an ambiguous
// quote, and the values of a MongoDB command. It returns false if they add nothing to the result of UsesOf.
func OmittedUses(d Dialect, text []byte, truncated bool) (Omitted, bool) {
	switch d.Engine() {
	case MySQL, PostgreSQL:
		return omittedTables(d, text, truncated)
	case MongoDB:
		uses, inValues := commandUses(text)
		if !inValues {
			return Omitted{}, false
		}
		return Omitted{Tables: listOf(uses), InValues: len(uses) > 0}, true
	}
	return Omitted{}, false
}

func omittedTables(d Dialect, text []byte, truncated bool) (Omitted, bool) {
	var l lexer
	l.begin(d, text)
	l.run()
	if !l.blind && !(l.skippedRows && mentionsQuery(text)) {
		return Omitted{}, false
	}

	l = lexer{}
	l.begin(d, text)
	l.everyRow = true
	l.print(nil, math.MaxInt)
	whole := string(l.dst)
	normalized := normalizedOf(d, text)
	if truncated {
		normalized += " " + mark
	}
	if truncated || l.blind {
		whole += " " + mark
	}

	tables := UsesOf(d, whole)
	return Omitted{Tables: tables}, tables != UsesOf(d, normalized)
}

// mentionsQuery reports whether a text can have a subquery, without lexing it.
func mentionsQuery(text []byte) bool {
	const (
		wSelect = 's' | 'e'<<8 | 'l'<<16 | 'e'<<24 | 'c'<<32 | 't'<<40
		wTable  = 't' | 'a'<<8 | 'b'<<16 | 'l'<<24 | 'e'<<32
	)
	for i := range text {
		word := fold(load(text, i))
		if word&firstBytes[len("select")] == wSelect || word&firstBytes[len("table")] == wTable {
			return true
		}
	}
	return false
}
