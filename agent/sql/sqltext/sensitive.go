package sqltext

// classifier classifies a text word by word, for Sensitive, Privileges and Does.
type classifier struct {
	first string
	n     int
	found bool
	// named is true once the object type of a DDL statement has been read. privileges is true if the text
	// changes privileges.
	named, privileges bool
	// earlier is the part of does that comes from the previous statements.
	does, earlier Deeds
	// dropsPart is true directly after a DROP or TRUNCATE inside ALTER.
	drops, dropsPart bool
	// last is the previous word. pg is true for the PostgreSQL dialect.
	last string
	pg   bool
	// runs is true if the statement after EXPLAIN is also executed. code is true if an executable
	// comment started the statement. again is true if that comment ended after the previous word.
	runs, code, again bool
	// blind is true if servers can interpret part of the text differently.
	blind bool
	// readsCasts is true if the lexer has read list elements that the key and the normalized text omit.
	readsCasts bool
	// ends has the offsets of the semicolons that end a statement.
	ends []int
}

// plainStarts contains the first keywords of ordinary data statements. In these, a word such as
// "password" is only a column name.
var plainStarts = set("select insert update delete replace merge with table values explain analyze begin commit rollback start use show prepare execute declare fetch close batch")

// accountWords contains the words that indicate credentials in CREATE, ALTER and similar statements.
var accountWords = set(`user role login group password identified encrypted passwd credential server subscription mapping secret
	master_password source_password connection wallet profile`)

// word processes the next word of the text. before is the kind of the previous token.
func (w *classifier) word(b []byte, before kind) {
	var buf [32]byte
	if len(b) > len(buf) {
		b = b[:len(buf)]
	}
	s := string(lower(buf[:0], b))

	w.n++
	if w.n == 1 || w.inner() || w.wrapped(s) {
		w.n = 1
		w.first = s
	}

	selectsRole := s == "role" && (w.first == "set" || w.first == "reset") &&
		(w.n == 2 || w.n == 3 && (w.last == "local" || w.last == "session"))
	w.recordPrivilege(s)
	w.recordDrop(s)
	w.recordEffect(s, before)
	switch {
	case w.n > 1 && !plainStarts[w.first] && accountWords[s] && !selectsRole:
		w.found = true
	case s == "identified":
		w.found = true
	case w.n == 2 && w.first == "start" && (s == "slave" || s == "replica"):
		w.found = true
	}
}

// classifyText classifies a MySQL or PostgreSQL text. gaveUp is true if the lexer stopped before the end. For
// an ambiguous text, the result combines all readings.
func classifyText(d Dialect, text []byte) (w classifier, gaveUp bool) {
	var l lexer
	l.begin(d, text)
	w = l.runClassifier()
	blind := l.blind
	gaveUp = l.gaveUp
	if !l.ambiguous && !l.doubt {
		w.blind = blind
		return w, gaveUp
	}

	if l.ambiguous {
		if r, _, ok := chooseReading(d, text); ok {
			l.assume(d, r)
			w = l.runClassifier()
			gaveUp = l.gaveUp
		}
	}

	for _, r := range readings(d, text, false) {
		l.assume(d, r)
		other := l.runClassifier()
		w.does |= other.does &^ Unclear
		if !l.malformed {
			w.does |= other.does
			w.drops = w.drops || other.drops
			w.found = w.found || other.found
			w.privileges = w.privileges || other.privileges
		}
	}

	w.blind = blind
	return w, gaveUp
}

// runClassifier lexes the text and returns its classification.
func (l *lexer) runClassifier() classifier {
	w := classifier{pg: l.pg}
	l.slow = true
	l.special = true
	l.classifier = &w
	l.run()
	return w
}

func (w *classifier) sensitive(gaveUp bool) bool {
	return w.found || gaveUp && w.n > 0 && !plainStarts[w.first]
}

// Sensitive reports whether even the normalized text of a statement must not be stored. This applies to
// logins, and to statements that create or change users, passwords or connections with credentials. If
// in doubt, it returns true.
func Sensitive(d Dialect, text []byte) bool {
	switch d & engines {
	case MySQL, PostgreSQL:
		w, gaveUp := classifyText(d, text)
		return w.sensitive(gaveUp)
	case Redis:
		cmd, sub, _ := redisCommand(text)
		return redisSecret(cmd, sub)
	case MongoDB:
		return mongoSecret(text)
	}
	return true
}
