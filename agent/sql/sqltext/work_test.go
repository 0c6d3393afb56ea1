package sqltext

import (
	"strings"
	"testing"

	"github.com/mooring-dev/mooring/cmd/test/kit/parsertest"
)

var sqlGrammar = parsertest.Grammar{
	Starts: []string{
		"", "select ", "insert into t values ", "update t set ", "delete from ", "with ", "set ", "alter role ", "create user ", "grant ",
		"create table ", "drop schema ", "begin ", "declare ", "prepare p ", "fetch ", "copy ",
	},
	Tokens: append(strings.Fields(`select from where join using into values row in array cast as is distinct set to table only
		schema all on partition of attach inherits rename password identified by user role begin end execute for like between and
		a b_1 ( ) [ ] { } , ; . :: : = - * @ @@ ? $1 $$ $a$ 1 1.5e- ' '' 'a' \ \' E' q' U& " "a" /* */ /*+ /*! -- # … 表`),
		"`", "`表`", "\n", "\xbf\\", "\x00"),
	Repeats: [][4]string{
		{"select ", "(", "1", ")"}, {"select 1 where a in ", "(1::a in ", "", ""}, {"", ";begin /*+", "", ""},
		{"select * from ", "a.", "b", ""}, {"delete ", "only ", "from ", "a,"}, {"", "grant a to b;", "", ""},
		{"grant a on ", "schema a, ", "", ""}, {"create table a ", "inherits (b,", "", ""}, {"select ", `'\'',`, "", ""},
	},
}

func checkSQL(t *testing.T, bytesPerByte uint64, parse func(d Dialect, text []byte)) {
	g := sqlGrammar
	g.BytesPerByte = bytesPerByte
	inputs := 0
	parsertest.Check(t, g, func(input string) {
		dialects := []Dialect{MySQL | Complete, PostgreSQL | Complete, MySQL, PostgreSQL | QuotedStrings, PostgreSQL}
		inputs++
		parse(dialects[inputs%len(dialects)], []byte(input))
	})
}

func TestTheWorkOfTheSQLLexerIsBounded(t *testing.T) {
	checkSQL(t, 500, func(d Dialect, text []byte) {
		Analyze(d, text)
		Key(d, text)
		AppendShortened(nil, d, text, 1024)
		Does(d, text)
		Unterminated(d, text)
	})
}

func TestTheWorkOnSessionsAndAccountsIsBounded(t *testing.T) {
	checkSQL(t, 2000, func(d Dialect, text []byte) {
		Split(d, text)
		Steps(d, text)
		Accounts(d, text)
	})
}

func TestTheWorkOnTablesIsBounded(t *testing.T) {
	checkSQL(t, 3000, func(d Dialect, text []byte) {
		normalized := normalizedOf(d, text)
		UsesOf(d, normalized)
		OmittedUses(d, text, false)
		Tables(normalized)
		Relations(PostgreSQL, normalized)
		FoldTables([]byte(normalized))
		Outline(d, normalized)
		Guarded(d, normalized)
		Shorten(normalized, 256)
	})
}

// commandOf builds a command from words. A word that ends with a brace or a bracket opens a value, and } closes it.
func commandOf(words []string) []byte {
	command := []byte(le(0))
	open := []int{0}
	closeValue := func() {
		start := open[len(open)-1]
		open = open[:len(open)-1]
		command = append(command, 0)
		copy(command[start:], le(len(command)-start))
	}

	for _, word := range words {
		name := word[:len(word)-1]
		last := word[len(word)-1]
		switch {
		case word == "}" && len(open) > 1:
			closeValue()
		case last == '{' || last == '[':
			kind := map[byte]byte{'{': bsonDocument, '[': bsonArray}[last]
			command = append(command, field(kind, name, le(0))...)
			open = append(open, len(command)-4)
		case last == '!': // a length that is wrong
			command = append(command, field(bsonDocument, name, le(len(command)*7-20))...)
		default:
			command = append(command, str(word, "a.b")...)
		}
	}
	for len(open) > 0 {
		closeValue()
	}
	return command
}

func TestTheWorkOnMongoDBCommandsIsBounded(t *testing.T) {
	parsertest.Check(t, parsertest.Grammar{
		Starts: []string{
			"", "find filter{ ", "aggregate pipeline[ ", "update updates[ ", "explain{ ", "bulkWrite nsInfo[ ", "createUser roles[ ",
		},
		Tokens: strings.Fields(`} } 0{ 0[ explain{ filter{ pipeline[ updates[ q{ u{ $match{ $lookup{ $merge{ $or[ into{ from coll ns
			role find a a.b.c $set{ out a!`),
		Repeats:      [][4]string{{"", "explain{ ", "find ", ""}, {"aggregate ", "pipeline[ 0{ $lookup{ ", "", ""}},
		BytesPerByte: 500,
	}, func(input string) {
		text := commandOf(strings.Fields(input))
		for _, part := range [][]byte{text, text[:len(text)*2/3]} {
			Key(MongoDB, part)
			UsesOf(MongoDB, normalizedOf(MongoDB, part))
			OmittedUses(MongoDB, part, false)
			Accounts(MongoDB, part)
			Does(MongoDB, part)
		}
	})
}

func TestTheWorkOnRedisCommandsIsBounded(t *testing.T) {
	parsertest.Check(t, parsertest.Grammar{
		Tokens: []string{
			"*2\r\n", "*0\r\n", "*-1\r\n", "$3\r\n", "$999999999\r\n", "GET\r\n", "config", "\r\n", "[[", "[=[", "]]", "--", "'", `"`,
			`\`, "1",
		},
		Repeats:      [][4]string{{"", "[[ 1 ", "", ""}, {"'", `\' 1 `, "", ""}},
		BytesPerByte: 200,
	}, func(input string) {
		for _, text := range []string{input, resp("EVAL", input, "0")} {
			normalizedOf(Redis, []byte(text))
			Sensitive(Redis, []byte(text))
		}
	})
}
