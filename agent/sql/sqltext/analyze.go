package sqltext

import "bytes"

// Analysis has the results of the functions with the same names for one text.
type Analysis struct {
	Key                          uint64
	Does                         Deeds
	Drops, Privileges, Sensitive bool
	// Normalized is the result of AppendNormalized without a limit.
	Normalized []byte
}

// Analyze reads an SQL text in one pass. It returns false for other engines, and for the few texts that need several
// passes, such as those whose quoting depends on the session. The result does not refer to text.
func Analyze(d Dialect, text []byte) (Analysis, bool) {
	if d.Engine() != MySQL && d.Engine() != PostgreSQL || bytes.HasPrefix(text, byteOrderMark) {
		return Analysis{}, false
	}

	const (
		usualLength = 1024
		unlimited   = 1 << 30
	)
	var l lexer
	l.begin(d, text)
	l.keep = true
	l.dst = make([]byte, 0, min(len(text), usualLength))
	l.limit = unlimited
	w := l.runClassifier()
	if l.ambiguous || l.doubt || w.readsCasts {
		return Analysis{}, false
	}

	w.blind = l.blind
	return Analysis{
		Key: finish(l.h), Normalized: l.dst, Does: w.deeds(d, text, l.gaveUp),
		Drops: w.dropsData(), Privileges: w.privileges, Sensitive: w.sensitive(l.gaveUp),
	}, true
}
