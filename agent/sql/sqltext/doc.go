// Package sqltext normalizes statements. It produces a readable text without literals, and a 64-bit key
// that is equal for statements that differ only in their literals.
//
// # Design
//
// The lexer emits one token sequence, which feeds both the hash (Key) and the text (AppendNormalized),
// so the two always agree. The hashed encoding of the sequence is unambiguous and contains no bytes of
// any literal. A fast path handles common tokens (fastpath.go), and a general path handles the rest
// (lex.go). Tests check that both produce the same sequence.
//
// # Normalization
//
// The lexer ignores letter case outside quotes, whitespace, comments and a trailing semicolon. Quoted
// identifiers keep their case and quotes. Each of these becomes one "?": a number with its sign, a
// string with its prefix, NULL, TRUE and FALSE (except after IS and NOT), ?, $1, :name and @name. So do
// savepoint names, cursor names, the names that drivers generate for DEALLOCATE (names.go), and a name
// that is the value of a setting (settings.go).
//
// A sequence of literals and commas becomes one "?", so the length of a list or LIMIT clause does not
// matter. Only the first row of VALUES and of IN ((..),(..)) is emitted. In an IN list or array with
// casts, only the first value is emitted (casts.go). Open lists are closed at the end of the text, so
// truncation inside a list does not change the key.
//
// FoldTables is an optional second pass that removes the numbers from table names. Split finds the
// statements of a text, and Steps what they do to their session. The results of both contain literals.
//
// # Invalid texts
//
// A normalized text is free of values only if the statement is valid. Until a server has shown that,
// publish its Outline or its Guarded form. Accounts describes the statements that can have a password.
//
// # Ambiguous texts
//
// No literal may reach the output, even though sessions can interpret the same bytes differently. Each
// interpretation is called a reading. Readings differ in backslash escapes (NO_BACKSLASH_ESCAPES,
// standard_conforming_strings), double quotes (ANSI_QUOTES), comments that only some servers execute,
// and q'[..]' and -- in Oracle modes. They also differ by character set. In GBK, GB18030, Big5, SJIS and
// JOHAB, the second byte of a character can look like a backslash (0x5c) or a backtick (0x60), but never
// like ' or ". Any byte from 0x80 up counts as a possible first byte.
//
// The caller can pass known session settings as Dialect flags. Without them, the lexer emits all tokens
// up to the first byte at which readings differ, and then enters blind mode. In blind mode, it emits
// only placeholders, commas and parentheses. Any other token ends the sequence with an ellipsis.
//
// If readings differ at a backslash before a quote, the lexer tries each one (readings.go). It rejects a
// reading that has a backslash outside quotes, or a word directly after a string, like the s in 'it\'s'.
// An unterminated string rejects a reading only in a Complete text, because truncation inside a literal
// would otherwise reject the correct reading. If the remaining readings agree, the whole text is
// normalized. Does reports the effects of all readings.
//
// If double quotes may enclose a string, their content is kept only where no string is legal (position.go).
//
// An identifier in backticks that is valid UTF-8 is read as UTF-8. See checkBackticks for the checks
// that protect GBK sessions.
//
// Hints and executable comments (/*+ */, /*! */, /*M! */, /*T! */) are lexed as code. If a literal or
// comment inside them contains "*/", the lexer enters blind mode.
//
// # Redis and MongoDB
//
// For Redis, the output is the first command of a pipeline and its subcommand, as in CONFIG GET. Both
// must be in fixed lists, because the name of a renamed command is a secret. Arguments become at most
// two placeholders, or none if they can be passwords. Scripts and functions are identified (redisScript).
//
// For MongoDB, the output is the command, the collection and the field names in filters and similar
// documents. Updates and inserted documents contribute only their operators. The keys of subdocuments
// are hashed, but shown only if they consist of common words (mongo_keys.go).
// In a bulk write, each
// distinct shape among the first eight statements appears once, whether they are inside the command or
// in a document sequence after it.
//
// # Limitations
//
// Different column names produce different digests, even if the names contain data. Words in executable
// comments are kept. PostgreSQL-compatible engines in a MySQL mode need
// QuotedStrings, and # is lexed as an operator for them. Keys do not match MySQL's DIGEST or
// PostgreSQL's queryid.
package sqltext
