package units

import (
	"fmt"
	"strings"
)

// Abbreviate joins up to limit names and counts the rest: "a, b and 3 more".
func Abbreviate[T ~string](names []T, limit int) string { return joinUpTo(names, limit, " and") }

// AbbreviateWithComma is Abbreviate with a comma before the count: "a, b, and 3 more".
func AbbreviateWithComma[T ~string](names []T, limit int) string {
	return joinUpTo(names, limit, ", and")
}

func joinUpTo[T ~string](names []T, limit int, conjunction string) string {
	var shown []string
	for _, name := range names[:min(len(names), limit)] {
		shown = append(shown, string(name))
	}

	text := strings.Join(shown, ", ")
	if len(names) <= limit {
		return text
	}

	return fmt.Sprintf("%s%s %d more", text, conjunction, len(names)-limit)
}
