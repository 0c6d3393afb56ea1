package sqltext

// Dialect is an engine, combined with flags for the known settings of the session. The flags only make
// the result more detailed. Without a flag, literals are removed for every value of that setting.
type Dialect uint8

// The engines.
const (
	MySQL      Dialect = 1 + iota // also MariaDB, TiDB, OceanBase, GoldenDB, TDSQL
	PostgreSQL                    // also openGauss, KingbaseES, TDSQL-PG
	Redis                         // RESP bytes, or an inline command
	MongoDB                       // the BSON document of an OP_MSG section of kind 0, and optionally a section of kind 1
)

// Session flags, which can be combined with MySQL or PostgreSQL by bitwise OR.
const (
	// Backslash: a backslash escapes in '..' (MySQL: the status bit
	// SERVER_STATUS_NO_BACKSLASH_ESCAPES is clear; PostgreSQL:
	// standard_conforming_strings is off).
	Backslash Dialect = 1 << (3 + iota)
	// NoBackslash: a backslash in '..' is an ordinary character.
	NoBackslash
	// SafeCharset: no character of the client's character set has a second
	// byte below 0x80: UTF-8, single bytes, EUC; not GBK, GB18030, Big5, SJIS.
	SafeCharset
	// QuotedNames: ".." is an identifier (MySQL with ANSI_QUOTES).
	QuotedNames
	// QuotedStrings: ".." is a string (MySQL without ANSI_QUOTES, or a PostgreSQL-compatible engine in a
	// MySQL mode).
	QuotedStrings

	// Complete: the text is not truncated, so a reading with an unterminated string can be rejected. Use
	// it instead of Backslash or NoBackslash when the escape mode is unknown.
	Complete = Backslash | NoBackslash

	engines Dialect = 7
)

// Engine returns the dialect without its session flags.
func (d Dialect) Engine() Dialect { return d & engines }

// mark shows where a text was truncated or could not be normalized safely.
const mark = "…"

// Key returns a 64-bit hash of the normalized token sequence of text. It is stable across restarts. It
// allocates memory only for ambiguous texts.
func Key(d Dialect, text []byte) uint64 {
	var l lexer
	l.begin(d, text)
	l.run()
	if l.ambiguous {
		if _, key, ok := chooseReading(d, text); ok {
			return key
		}
	}
	return finish(l.h)
}

// AppendNormalized appends the normalized text to dst, as at most limit bytes of valid UTF-8 without
// literals. A longer text is truncated at a token boundary and marked with "…".
func AppendNormalized(dst []byte, d Dialect, text []byte, limit int) []byte {
	if limit < len(mark) {
		return dst
	}
	var l lexer
	l.begin(d, text)
	l.print(dst, limit)
	return l.dst
}

// print appends the normalized text to dst and stores the result in l.dst.
func (l *lexer) print(dst []byte, limit int) {
	l.keep = true
	l.slow = true
	l.special = true
	l.dst = dst
	l.base = len(dst)
	l.border = len(dst)
	l.limit = limit
	l.run()
	if !l.ambiguous || l.trial {
		return
	}

	if r, _, ok := chooseReading(l.d, l.text); ok {
		everyRow := l.everyRow
		l.assume(l.d, r)
		l.everyRow = everyRow
		l.print(dst, limit)
	}
}

// run reads the whole text by the rules of its engine.
func (l *lexer) run() {
	switch l.d & engines {
	case MySQL, PostgreSQL:
		l.sql()
	case Redis:
		l.redis()
	case MongoDB:
		l.mongo()
	default:
		l.literal()
	}
}
