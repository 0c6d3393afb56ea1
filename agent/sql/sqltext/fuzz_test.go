package sqltext

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// survives makes a statement from b, and fails if a literal is to be seen in
// what the lexer says about it or about a prefix of it.
func survives(t require.TestingT, b []byte) {
	c := &choices{b: b}
	how := c.next()
	told := c.next()
	cut := int(c.next())<<8 | int(c.next())
	s := server{pg: how&1 != 0, escapes: how&2 != 0, ansi: how&4 != 0, gbk: how&8 != 0}
	d := s.dialect(told)
	text, plain, markers := s.statement(c)
	analyzes(t, d, []byte(text))
	got := norm(d, text)
	require.Empty(t, leaked(got, plain, markers), "%+v %08b\n%q\n%q", s, d, text, got)
	complete := norm(d|Complete, text)
	require.Empty(t, leaked(complete, plain, markers), "%+v %08b complete\n%q\n%q", s, d, text, complete)
	for _, part := range Split(d|Complete, []byte(text+"\n;"+text)) {
		require.Empty(t, leaked(norm(d|Complete, string(part)), plain, markers), "%+v %08b split\n%q", s, d, text)
	}

	prepare := "PREPARE s AS " + text
	if !s.pg {
		prepare = "PREPARE s FROM '" + strings.ReplaceAll(text, "'", "''") + "'"
	}

	for _, step := range Steps(d|Complete, []byte(prepare)) {
		shown := step.Name + " " + norm(d|Complete, string(step.Text))
		require.Empty(t, leaked(shown, "s "+plain, markers), "%+v %08b\n%q", s, d, prepare)
	}

	folded, _ := FoldTables([]byte(complete))
	require.Empty(t, leaked(folded, plain, markers), "%+v %08b folded\n%q\n%q", s, d, text, folded)
	short := string(AppendShortened(nil, d, []byte(text), 64+cut%64))
	require.Empty(t, leaked(short, plain, markers), "%+v %08b\n%q\n%q", s, d, text, short)
	head := text[:cut%(len(text)+1)]
	analyzes(t, d, []byte(head))
	got = norm(d, head)
	require.Empty(t, leaked(got, plain, markers), "%+v %08b\n%q\n%q", s, d, head, got)
	if all := Backslash | NoBackslash; d&all != 0 && d&SafeCharset != 0 && (s.pg || d&(QuotedNames|QuotedStrings) != 0) && !hasCode(text) {
		require.Equal(t, norm(d, plain), norm(d, text), "%+v %08b %q", s, d, text)
		require.Equal(t, key(d, plain), key(d, text))
	}
}

func FuzzNoLiteralSurvives(f *testing.F) {
	f.Add([]byte("\x02\x00\x00\x10\x00\x00\x03\x01\x02\x03"))
	f.Fuzz(func(t *testing.T, b []byte) { survives(t, b) })
}

func TestNoLiteralSurvives(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) { survives(t, rapid.SliceOfN(rapid.Byte(), 4, 200).Draw(t, "choices")) })
}

func FuzzNeverPanics(f *testing.F) {
	for d := range Dialect(5) {
		for _, s := range []string{"SELECT 'a', \"b\", `c` -- x\n", "E'a\\'' $t$ x $t$ /*+ /*! */",
			"SELECT `表` FROM (SELECT a IN (1::int, cast('it\\'s' AS x(1, 2)))) WHERE CURRENT OF c; FETCH 1 FROM c",
			"SELECT t_1.a FROM (`d_1`.t_1, \"u_2\") JOIN v3 USING (a)); UPDATE w4",
			"SET ROLE 'a'@'b', c; USE `d`; PREPARE s FROM 'SELECT ''x'' a'; SET NAMES gbk; EXECUTE s",
			doc(str("delete", "t")) + sequence("deletes", doc(sub("q", i32("a", 1)))),
			"*2\r\n$3\r\nGET\r\n$1\r\nk\r\n", "\x10\x00\x00\x00\x10ping\x00\x01\x00\x00\x00\x00"} {
			f.Add(byte(d), []byte(s), 40)
		}
	}

	f.Fuzz(func(t *testing.T, d byte, text []byte, limit int) {
		limit = max(limit%2048, 0)
		got := AppendNormalized(nil, Dialect(d), text, limit)
		require.LessOrEqual(t, len(got), limit)
		require.True(t, utf8.Valid(got), "%q", got)
		short := AppendShortened(nil, Dialect(d), text, limit)
		require.LessOrEqual(t, len(short), limit)
		require.True(t, utf8.Valid(short), "%q", short)
		folded, _ := FoldTables(got)
		numbers := regexp.MustCompile(`[0-9_?]`)
		require.Equal(t, numbers.ReplaceAllString(string(got), ""), numbers.ReplaceAllString(folded, ""), "only numbers are folded")
		Sensitive(Dialect(d), text)
		Privileges(Dialect(d), text)
		Does(Dialect(d), text)
		analyzes(t, Dialect(d), text)
		Split(Dialect(d), text)
		Steps(Dialect(d), text)
		require.Equal(t, Key(Dialect(d), text), whole(Dialect(d), text))
	})
}

// whole is the key that comes with the text.
func whole(d Dialect, text []byte) uint64 {
	var l lexer
	l.begin(d, text)
	l.print(nil, 1<<40)
	return finish(l.h)
}

// FuzzCut cuts a list of values anywhere: the key must be that of the whole.
func FuzzCut(f *testing.F) {
	f.Add([]byte("\x00\x05\x03\x01\x02\x03"))
	f.Fuzz(func(t *testing.T, b []byte) {
		c := &choices{b: b}
		how := c.next()
		rows := c.of(2) == 0
		s := server{pg: how&1 != 0, escapes: how&2 != 0, ansi: how&4 != 0}
		d := s.dialect(7)
		head := "SELECT a FROM t WHERE b IN ("
		list := ""
		if rows {
			head = "INSERT INTO t VALUES ("
		}

		first := len(head)
		cast := []string{"%s", "%s", "%s::varchar(20)", "CAST(%s AS decimal(10, 2))"}[how>>3&3]
		if rows {
			cast = "%s"
		}

		for n := range 1 + c.of(6) {
			if n > 0 && rows && c.of(3) == 0 {
				list += ") , ("
			} else if n > 0 {
				list += ", "
			}
			list += fmt.Sprintf(cast, s.literal(c, c.marker()))
			if n == 0 && cast != "%s" {
				first += len(list)
			}
		}

		want := norm(d, head+list+")")
		text := head + list + ")"
		for n := first; n <= len(text); n++ {
			require.Equal(t, want, norm(d, text[:n]), "%+v %q", s, text[:n])
			require.Equal(t, key(d, text), key(d, text[:n]))
		}
	})
}

// FuzzNoArgumentSurvives writes markers into Redis arguments and BSON values.
func FuzzNoArgumentSurvives(f *testing.F) {
	f.Add([]byte("\x00\x05\x03\x01\x02\x03\x07\x09\x20\x11"))
	f.Fuzz(func(t *testing.T, b []byte) {
		c := &choices{b: b}
		cut := int(c.next())<<8 | int(c.next())
		m := [][]byte{c.marker(), c.marker(), c.marker()}
		commands := []string{"SET", "MGET", "AUTH", "CONFIG", "object", "hello", "HSETEX", "FT.CONFIG", string(m[0]),
			"JSON." + string(m[0]),
			"EVALSHA", "ARSET"}
		args := []string{commands[c.of(len(commands))], string(m[0]), string(m[1]), string(m[2])}
		find := doc(str([]string{"find", "delete", "createUser", "update"}[c.of(4)], "tab"),
			sub("filter", str("a", string(m[0])),
				arr("$in", str("0", string(m[1])), sub("1", field(0x05, "b", le(len(m[2]))+"\x00"+string(m[2]))))),
			arr("updates", sub("0", sub("q", str("c", string(m[0]))), sub("u", sub("$set", str("d", string(m[1])))))),
			str("$db", string(m[2])))
		statement := doc(sub("q", str("c", string(m[0]))), sub("u", str("f"+string(m[1]), string(m[2]))))
		if c.of(2) == 0 {
			find = doc(str("update", "tab")) + sequence([]string{"updates", string(m[0])}[c.of(2)], statement, statement)
		}

		for d, s := range map[Dialect]string{Redis: resp(args...), MongoDB: find} {
			require.Empty(t, leaked(norm(d, s), "config object hello evalsha filter updates createuser", m), "%q", s)
			head := s[:cut%(len(s)+1)]
			require.Empty(t, leaked(norm(d, head), "config object hello evalsha filter updates createuser", m), "%q", head)
		}
	})
}

// FuzzCommentsDoNotCount puts comments before and behind a statement.
func FuzzCommentsDoNotCount(f *testing.F) {
	f.Add([]byte("\x02\x00\x00\x10\x00\x00\x03\x01\x02\x03"))
	f.Fuzz(func(t *testing.T, b []byte) {
		c := &choices{b: b}
		s := server{pg: c.of(2) == 0}
		text := commented[c.of(len(commented))]
		before := s.comment(c, c.marker())
		behind := s.comment(c, c.marker())
		if hasCode(before + behind) {
			return
		}

		d := s.dialect(0)
		with := before + text + []string{"", " ", ";", "; "}[c.of(4)] + behind
		require.Equal(t, norm(d, text), norm(d, with), "%q", with)
		require.Equal(t, key(d, text), key(d, with), "%q", with)
	})
}
