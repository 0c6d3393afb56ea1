package probe

import (
	"strings"
	"sync"
)

// The kernel hashes SQL without its literals and comments, so that texts of one digest need one event
// and not one each. It does so by running the automaton that this file defines.
//
// Two texts may get the same hash only if every session reads them as the same statement. Wherever
// servers, modes or character sets could disagree, the automaton gives up, and the text is hashed as it is.

// Bits of a transition. See SHAPE_... in headers/shape.h.
const (
	// shapeEmits is the number of bytes that go into the hash: the input, then the marker.
	shapeEmits   = 3
	shapeCursor  = 4   // the byte belongs to the name of a cursor
	shapeTrace   = 8   // a W3C trace context follows
	shapeSeveral = 16  // another statement follows a semicolon
	shapeRaw     = 32  // the text must be hashed as it is
	shapeString  = 64  // inside a string that only a quote, a backslash or a zero byte can affect
	shapePlain   = 128 // in ordinary code or a quoted identifier, where plain_word may skip ahead

	shapeMarkerShift = 8
	shapeNextShift   = 16
	shapeClasses     = 64
	shapeRows        = 1024
)

// Markers record what was omitted before a byte. They never occur as input that is kept.
const (
	markLiteral = iota + 1
	markLiteralComma
	markRowComma
	markName
	markCode
	lastMarker = markCode
)

// shapeContext is the part of a statement that the automaton is in.
type shapeContext uint8

const (
	inStart shapeContext = iota // before the first word
	inStatement
	inFetch   // a FETCH or MOVE, before its cursor
	inDeclare // before the words that make it the declaration of a cursor
	// inAmbiguous follows a name whose closing backtick may be half of a GBK character. What looks
	// like a string may be code there.
	inAmbiguous
	inFirstRow // of VALUES
	inLaterRow // which is left out
)

// shapeToken is the token that the automaton is in, or has just left.
type shapeToken uint8

const (
	atBorder   shapeToken = iota // digits begin a number here
	atWord                       // digits belong to the word
	atWordQ                      // a quote begins a string in Oracle's syntax
	atWordHigh                   // the next byte may be half of a character
	atValues
	atSemicolon
	atMinus
	atMinusMinus
	atSlash
	inNumber
	atDollar
	inParameter
	inString
	inStringHigh
	inStringEscape
	afterLiteral
	afterLiteralComma
	afterRow
	afterRowComma
	inDoubleQuotes
	inBackticks
	inBackticksHigh
	atCommentStart
	atCommentVendor // "/*M" or "/*T"
	inComment
	inCommentStar
	inCommentSlash
	inLineComment
	inLineCommentCR
	inCodeComment // a hint, or code that some versions execute
	inCodeCommentStar
	beforeName // of a savepoint or cursor
	inNamePrefix
	inName
	inQuotedName
	afterName
	atEnd
	atRaw
)

type shapeState struct {
	postgres bool
	context  shapeContext
	token    shapeToken
	// depth counts the open parentheses of a row.
	depth uint8
	// quote ends the name, and cursor is true if the kernel needs that name.
	quote  byte
	cursor bool
	// phrase is the beginning of a keyword that the last bytes spell.
	phrase string
	// tags has what remains of each tagPattern that the comment matches so far.
	tags string
}

type shapeStep struct {
	next   shapeState
	keep   bool
	marker byte
	flags  uint32
}

const maxRowDepth = 3

func isDigit(b byte) bool { return b >= '0' && b <= '9' }
func isBlank(b byte) bool { return b == ' ' || b >= '\t' && b <= '\r' }

func isWordByte(b byte) bool {
	return b >= 'a' && b <= 'z' || isDigit(b) || b == '_' || b >= 0x7f
}

func (s shapeState) at(t shapeToken) shapeState {
	return shapeState{postgres: s.postgres, context: s.context, depth: s.depth, token: t}
}

// plain leaves any context that only saves events.
func (s shapeState) plain() shapeState {
	if s.context != inAmbiguous {
		s.context = inStatement
		s.depth = 0
	}
	return s
}

func (s shapeState) keep(t shapeToken) shapeStep { return shapeStep{next: s.at(t), keep: true} }
func (s shapeState) drop(t shapeToken) shapeStep { return shapeStep{next: s.at(t)} }

func giveUp() shapeStep { return shapeStep{next: shapeState{token: atRaw}, flags: shapeRaw} }

// step consumes one byte, in lower case.
func (s shapeState) step(b byte) shapeStep {
	switch s.token {
	case atRaw, atEnd:
		return shapeStep{next: s}
	case inString, inStringHigh, inStringEscape:
		return s.stringStep(b)
	case atCommentStart, atCommentVendor, inComment, inCommentStar, inCommentSlash, inLineComment, inLineCommentCR:
		return s.commentStep(b)
	}
	if b != 0 && b <= lastMarker {
		return giveUp()
	}

	switch s.token {
	case inDoubleQuotes, inBackticks, inBackticksHigh:
		return s.quotedStep(b)
	case inCodeComment, inCodeCommentStar:
		return s.codeCommentStep(b)
	case beforeName, inNamePrefix, inName, inQuotedName, afterName:
		return s.nameStep(b)
	case inNumber, atDollar, inParameter, afterLiteral, afterLiteralComma:
		return s.literalStep(b)
	case afterRow, afterRowComma:
		return s.betweenRows(b)
	}
	return s.codeStep(b)
}

// mayBeCode reports whether a byte of a string or comment matters to a session that reads it as code.
func (s shapeState) mayBeCode(b byte) bool { return s.context == inAmbiguous && (b == ';' || b == '`') }

func (s shapeState) stringStep(b byte) shapeStep {
	switch {
	case b == 0, s.mayBeCode(b),
		b == '\'' && s.token == inStringEscape, b == '\\' && s.token == inStringHigh:
		return giveUp()
	case b == '\'':
		return s.drop(afterLiteral) // a doubled quote continues as an adjacent string
	case b == '\\' && s.token != inStringEscape:
		return s.drop(inStringEscape)
	}

	step := s.drop(inString)
	if b >= 0x80 {
		step = s.drop(inStringHigh)
	}
	if s.context != inAmbiguous {
		step.flags = shapeString
	}
	return step
}

func (s shapeState) commentStep(b byte) shapeStep {
	line := s.token == inLineComment || s.token == inLineCommentCR
	switch {
	case line && (b == '\n' || b == 0):
		return s.at(atBorder).codeStep(b)
	case b == 0, s.mayBeCode(b),
		s.token == inLineCommentCR,            // only PostgreSQL ends the comment there
		s.token == inCommentSlash && b == '*': // only PostgreSQL nests comments
		return giveUp()
	case line && b == '\r':
		return s.drop(inLineCommentCR)
	case line:
		return s.traceStep(inLineComment, b)
	case s.token == atCommentStart && (b == '+' || b == '!'):
		return shapeStep{next: s.plain().at(inCodeComment), keep: true, marker: markCode}
	case s.token == atCommentVendor && b == '!':
		return giveUp()
	case s.token == inCommentStar && b == '/':
		return s.keep(atBorder)
	case b == '*':
		return s.drop(inCommentStar)
	case b == '/':
		return s.drop(inCommentSlash)
	case s.token == atCommentStart && (b == 'm' || b == 't'):
		return s.traceStep(atCommentVendor, b)
	}
	return s.traceStep(inComment, b)
}

// traceStep looks for the key of a trace context in a comment.
func (s shapeState) traceStep(t shapeToken, b byte) shapeStep {
	const key = "traceparent"
	step := s.drop(t)
	switch phrase := s.phrase + string(b); {
	case s.phrase == key && (b == '=' || b == ':'):
		step.flags = shapeTrace
	case strings.HasPrefix(key, phrase):
		step.next.phrase = phrase
	}
	return step
}

func (s shapeState) codeCommentStep(b byte) shapeStep {
	switch {
	case b == '/' && s.token == inCodeCommentStar:
		return s.keep(atBorder)
	case b == '*':
		return s.keep(inCodeCommentStar)
	case strings.IndexByte("\x00'\"`\\#$-/[", b) >= 0:
		return giveUp()
	}
	return s.keep(inCodeComment)
}

// quotedStep keeps all of a quoted identifier, which may also be a string in double quotes.
func (s shapeState) quotedStep(b byte) shapeStep {
	switch {
	case b == 0, b == '\\':
		return giveUp()
	case s.postgres && s.token == inBackticks && b != '`' && (b < 'a' || b > 'z') && b != '_':
		return giveUp() // an operator in PostgreSQL, and a quote in some of its relatives
	case s.token == inDoubleQuotes && b == '"', s.token == inBackticks && b == '`':
		return s.keep(atWord)
	case s.token == inDoubleQuotes:
		return s.keep(inDoubleQuotes)
	case b == '`':
		s.context = inAmbiguous
		s.depth = 0
		return s.keep(atWord)
	case b >= 0x80:
		return s.keep(inBackticksHigh)
	}
	return s.keep(inBackticks)
}

// nameStep leaves out a generated name. Letters before the first digit or underscore of an unquoted
// name are kept, because they may be a keyword.
func (s shapeState) nameStep(b byte) shapeStep {
	part := isWordByte(b) && b < 0x7f
	step := shapeStep{next: s}
	switch {
	case s.token == beforeName && isBlank(b):
		return step
	case s.token == beforeName && (b == '"' && s.postgres || b == '`' && !s.postgres):
		step.next.token = inQuotedName
		step.next.quote = b
		step.keep = true
		return step
	case s.token == inQuotedName && b == s.quote:
		return s.drop(afterName)
	case s.token == inQuotedName && !part && b != '-', s.token == beforeName && isDigit(b):
		return giveUp()
	case s.token == inQuotedName:
	case s.token != afterName && part:
		step.keep = s.token != inName && b >= 'a' && b <= 'z'

		step.next.token = inName
		if step.keep {
			step.next.token = inNamePrefix
		}
	case b != 0 && b != ';' && !isBlank(b):
		return giveUp()
	case s.token == inNamePrefix || s.token == beforeName:
		return s.at(atBorder).codeStep(b)
	default:
		return s.marked(b, markName)
	}
	if s.cursor {
		step.flags = shapeCursor
	}
	return step
}

// literalStep leaves out a literal and any that follow it in a list.
func (s shapeState) literalStep(b byte) shapeStep {
	inDigits := s.token == inNumber || s.token == inParameter
	switch {
	case s.token == atDollar && isDigit(b):
		return s.drop(inParameter)
	case inDigits && isDigit(b), s.token == inNumber && b == '.':
		return s.drop(s.token)
	case s.token == atDollar, inDigits && (isWordByte(b) || b == '$' || b == '.'):
		return giveUp()
	case isBlank(b) && inDigits, b == '?':
		return s.drop(afterLiteral)
	case isBlank(b):
		return s.drop(s.token)
	case b == ',' && s.token != afterLiteralComma:
		return s.drop(afterLiteralComma)
	case isDigit(b):
		return s.drop(inNumber)
	case b == '\'':
		return s.drop(inString)
	case b == '$' && s.postgres:
		return s.drop(atDollar)
	case s.token == afterLiteralComma:
		return s.marked(b, markLiteralComma)
	}
	return s.marked(b, markLiteral)
}

// marked reads b as code and records what was left out before it.
func (s shapeState) marked(b, marker byte) shapeStep {
	step := s.at(atBorder).codeStep(b)
	switch {
	case step.keep:
		step.marker = marker
	case s.context != inLaterRow:
		return giveUp()
	}
	return step
}

func (s shapeState) betweenRows(b byte) shapeStep {
	switch {
	case isBlank(b):
		return s.drop(s.token)
	case s.token == afterRow && b == ',':
		return s.drop(afterRowComma)
	case s.token == afterRow:
		return s.at(atBorder).codeStep(b)
	case b == '(':
		s.context = inLaterRow
		s.depth = 1
		return s.drop(atBorder)
	}
	return s.marked(b, markRowComma)
}

// codeStep reads a byte outside of literals, quotes and comments.
func (s shapeState) codeStep(b byte) shapeStep {
	if s.context == inLaterRow && (b == '-' && s.token == atMinus || strings.IndexByte("\x00\"`#/*;[]", b) >= 0) {
		return giveUp()
	}

	step, ok := s.phraseStep(b)
	if !ok && s.context == inDeclare && (s.phrase != "" || !isBlank(b)) {
		return giveUp()
	}
	if !ok {
		step = s.tokenStep(b)
	}
	if s.token == atSemicolon && !isBlank(b) && b != 0 {
		step.flags |= shapeSeveral
	}

	step.keep = step.keep && s.context != inLaterRow
	return step
}

// phrases returns the keywords that matter in the state's context.
func (s shapeState) phrases() []string {
	savepoints := []string{"savepoint ", "release savepoint ", "rollback to savepoint "}
	switch {
	case s.context == inStart && s.postgres:
		return append(savepoints, "declare ", "close ", "fetch ", "move ")
	case s.context == inStart:
		return savepoints
	case s.context == inFetch:
		return []string{"from ", "in "}
	case s.context == inDeclare:
		return []string{"cursor ", "no ", "scroll ", "binary "}
	case s.context == inStatement:
		return []string{"values"}
	case s.context == inLaterRow && s.depth > 1:
		return []string{"sel", "tab"} // SELECT and TABLE
	}
	return nil
}

func (s shapeState) phraseStep(b byte) (shapeStep, bool) {
	if s.phrase == "" && s.token != atBorder {
		return shapeStep{}, false
	}

	phrase := s.phrase + string(b)
	for _, wanted := range s.phrases() {
		if !strings.HasPrefix(wanted, phrase) {
			continue
		}

		step := s.keep(atWord)
		switch {
		case phrase != wanted:
			step.next.phrase = phrase
			if b == ' ' {
				step.next.token = atBorder
			}
		case s.context == inLaterRow:
			return giveUp(), true // audit rules need the tables of a subquery
		case phrase == "values":
			step = s.keep(atValues)
		case phrase == "fetch " || phrase == "move ":
			step = s.keep(atBorder)
			step.next.context = inFetch
		case phrase == "declare ":
			step = s.keep(beforeName)
			step.next.context = inDeclare
			step.next.cursor = true
		case s.context == inDeclare:
			step = s.plain().keep(atBorder)
		default:
			step = s.plain().keep(beforeName)
			step.next.cursor = s.context == inFetch
		}
		return step, true
	}
	return shapeStep{}, false
}

func (s shapeState) tokenStep(b byte) shapeStep {
	glued := s.token == atWord || s.token == atWordQ || s.token == atWordHigh || s.token == atValues && s.phrase == ""
	opensComment := s.token == atSlash && b == '*' || s.token == atMinusMinus || s.token == atMinus && b == '-' ||
		b == '#' && !s.postgres
	// The statement's first word may follow blanks and comments. Rows are not followed through comments.
	leading := s.phrase == "" && (opensComment || s.token == atBorder && (isBlank(b) || b == '/' || b == '-'))
	if s.context == inStart && !leading || s.context != inStart && opensComment {
		s = s.plain()
	}

	switch {
	case b == 0 && s.postgres: // the types of parameters follow
		return shapeStep{next: shapeState{token: atEnd}, keep: true}
	case b == 0, b == '\\', s.token == atWordHigh && b >= 0x40 && !isWordByte(b):
		return giveUp()
	case opensComment:
		return s.openComment(b)
	case isBlank(b) && (s.token == atSemicolon || s.token == atValues):
		step := s.keep(s.token)
		if s.token == atValues {
			step.next.phrase = "values " // no longer glued to the word
		}
		return step
	case isDigit(b) && !glued:
		return s.drop(inNumber)
	case b == 'q':
		return s.keep(atWordQ)
	case b >= 0x80:
		return s.keep(atWordHigh)
	case isWordByte(b), b == '.', b == ':', b == '@':
		return s.keep(atWord)
	}
	return s.punctuationStep(b, glued)
}

func (s shapeState) openComment(b byte) shapeStep {
	switch {
	case s.token == atSlash && b == '*':
		return s.keep(atCommentStart)
	case s.token == atMinusMinus && b != ' ' && b != '\t': // two signs in MySQL, a comment in Oracle modes
		return giveUp()
	case b == '-' && !s.postgres:
		return s.keep(atMinusMinus)
	}
	return s.keep(inLineComment)
}

func (s shapeState) punctuationStep(b byte, glued bool) shapeStep {
	switch b {
	case '\'':
		if s.token == atWordQ {
			return giveUp()
		}
		return s.keep(inString)
	case '?':
		return s.keep(afterLiteral)
	case '$':
		if glued || !s.postgres {
			return giveUp()
		}
		return s.keep(atDollar)
	case '"':
		return s.keep(inDoubleQuotes)
	case '`':
		return s.keep(inBackticks)
	case '-':
		return s.keep(atMinus)
	case '/':
		return s.keep(atSlash)
	case ';':
		return s.plain().keep(atSemicolon)
	case '[', ']':
		return s.plain().keep(atBorder)
	case '(', ')':
		return s.parenthesisStep(b)
	}
	return s.keep(atBorder)
}

func (s shapeState) parenthesisStep(b byte) shapeStep {
	switch {
	case s.token == atValues && b == '(':
		s.context = inFirstRow
		s.depth = 1
	case s.depth == 0:
	case b == ')' && s.depth == 1:
		return s.plain().keep(afterRow)
	case b == ')':
		s.depth--
	case s.depth < maxRowDepth:
		s.depth++
	case s.context == inLaterRow:
		return giveUp()
	default:
		s = s.plain()
	}
	return s.keep(atBorder)
}

// shapeInputs are the bytes that the automaton distinguishes: see shapeInput for the others. Those around literals
// come first, so that their transitions share a cache line.
const shapeInputs = "\x00 0=,;'()$?\"`._x" + "aeioustrndlcmpfh" + "bkqvy\t\n\r\v!#*+-/:@[]\\|%\x01\x7f\x80"

func shapeInput(b byte) byte {
	if b >= 'A' && b <= 'Z' {
		b += 'a' - 'A'
	}

	switch {
	case strings.IndexByte(shapeInputs, b) >= 0:
		return b
	case b == '\f':
		return '\v'
	case b < ' ':
		return 1
	case b >= 0x80:
		return 0x80
	case isDigit(b):
		return '0'
	case isWordByte(b):
		return 'x'
	case b >= 0x40:
		return '|'
	}
	return '%'
}

// Kinds of bytes, KIND_....
const (
	kindQuote = 1 << iota
	kindBorder
	kindStarts
	kindSpecial
)

// plainStates returns the states of ordinary code inside a word, at a border, and in the dialect's quotes.
func plainStates(postgres bool) (word, border, quoted shapeState) {
	s := shapeState{postgres: postgres, context: inStatement}
	if postgres {
		return s.at(atWord), s.at(atBorder), s.at(inDoubleQuotes)
	}
	return s.at(atWord), s.at(atBorder), s.at(inBackticks)
}

func (s shapeState) isPlain() bool {
	word, border, quoted := plainStates(s.postgres)
	return s == word || s == border || s == quoted || s == word.at(atWordQ)
}

// shapeKind derives from the automaton what a byte does to the plain states.
func shapeKind(b byte, postgres bool) uint8 {
	word, border, quoted := plainStates(postgres)
	step := word.step(b)
	copied := shapeStep{next: step.next, keep: true}
	switch {
	case step != copied || !step.next.isPlain() || word.at(atWordQ).step(b) != step:
		return kindSpecial
	case step.next == quoted:
		return kindQuote
	case quoted.step(b) != shapeStep{next: quoted, keep: true}:
		return kindSpecial
	case border.step(b) != step:
		return kindStarts
	case step.next == border:
		return kindBorder
	}
	return 0
}

// shapeTable is the automaton as the kernel runs it without business tags.
func shapeTable() *queryCoreShapeTable {
	table, _ := baseShapes()
	return table
}

// baseShapes returns that table, and the state of each row. The first rows are those of ROW_....
var baseShapes = sync.OnceValues(func() (*queryCoreShapeTable, []shapeState) {
	mysqlWord, _, mysqlQuoted := plainStates(false)
	postgresWord, _, postgresQuoted := plainStates(true)
	states := []shapeState{{}, {postgres: true}, mysqlWord, postgresWord, mysqlQuoted, postgresQuoted}
	// The states around a literal come next, so that most statements need two pages of the table.
	for _, token := range []shapeToken{atBorder, inNumber, atSemicolon, afterLiteral, inString} {
		states = append(states, mysqlWord.at(token), postgresWord.at(token))
	}
	return buildShapes(states, shapeState.step)
})

// buildShapes gives a row to each of the states, and to those that they lead to. It returns nil if they do not fit.
func buildShapes(states []shapeState, stepOf func(shapeState, byte) shapeStep) (*queryCoreShapeTable, []shapeState) {
	table := new(queryCoreShapeTable)
	for b := range table.Classes {
		table.Classes[b] = uint8(strings.IndexByte(shapeInputs, shapeInput(byte(b))))
		table.Kinds[0][b] = shapeKind(shapeInput(byte(b)), false)
		table.Kinds[1][b] = shapeKind(shapeInput(byte(b)), true)
	}

	rows := map[shapeState]int{}
	for row, state := range states {
		rows[state] = row
	}

	for row := 0; row < len(states); row++ {
		if len(states) > shapeRows {
			return nil, nil
		}

		for class, b := range []byte(shapeInputs) {
			step := stepOf(states[row], b)
			next, ok := rows[step.next]
			if !ok {
				next = len(states)
				rows[step.next] = next
				states = append(states, step.next)
			}
			if step.next.isPlain() {
				step.flags |= shapePlain
			}

			emits := boolean(step.keep) + boolean(step.marker != 0)
			table.Steps[row*shapeClasses+class] = uint32(next*shapeClasses)<<shapeNextShift |
				uint32(step.marker)<<shapeMarkerShift | step.flags | emits
		}
	}
	return table, states
}
