package sqltext

// transactionWords can follow a BEGIN that starts a transaction. NOT also starts MariaDB's BEGIN NOT ATOMIC, whose
// statements are classified one by one.
var transactionWords = set("work transaction isolation read not deferrable optimistic pessimistic")

// IsBlock reports whether a text starts with an anonymous block of Oracle's PL/SQL, which can call any procedure.
// The kernel makes the same distinction (is_block in bpf/probe/headers/keyword.h).
func IsBlock(d Dialect, text []byte) bool {
	s := newScanner(d, text)
	others := transactionWords
	switch first := s.next(); {
	case first.is("declare"):
		// The result must not depend on literals, which the kernel's hash of a text omits.
		if i := s.lexer.gapEnd(s.at); i == len(text) || classes[text[i]] != cWord && text[i] != '"' {
			return false
		}
		s.next()
		others = cursorWords
	case !first.is("begin"):
		return false
	}

	t := s.next()
	for s.lexer.hint && t.kind != none {
		t = s.next()
	}
	if t.kind == name && others[string(lower(nil, t.value))] {
		return s.accept("(", ".", ":") // a procedure, package or variable with that name
	}
	return t.kind != none && !t.is(";")
}

// hasBlock reports whether a block starts the text, or a BEGIN after one of the semicolons at ends starts one.
func hasBlock(d Dialect, text []byte, ends []int) bool {
	for _, end := range ends {
		if rest := text[end+1:]; newScanner(d, rest).accept("begin") && IsBlock(d, rest) {
			return true
		}
	}
	return IsBlock(d, text)
}
