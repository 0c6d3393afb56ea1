package state

import "strings"

// This file matches patterns in which only one mark has a meaning, because names can contain any character.

// MatchWildcard reports whether text equals a pattern in which * stands for any characters.
func MatchWildcard(pattern, text string) bool { return MatchWildcardWith("*", pattern, text) }

// MatchWildcardWith is like Match for another mark than *.
func MatchWildcardWith(mark, pattern, text string) bool {
	start, pattern, open := strings.Cut(pattern, mark)
	text, ok := strings.CutPrefix(text, start)
	for ok && open {
		var part string

		part, pattern, open = strings.Cut(pattern, mark)
		if !open {
			return strings.HasSuffix(text, part)
		}

		_, text, ok = strings.Cut(text, part)
	}
	return ok && text == ""
}
