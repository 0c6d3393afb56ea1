package probe

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/cmd/test/kit/parsertest"
)

var testForms = []TagForm{{Key: "route"}, {Key: "action"}, {Leading: "{system}|{}|{code}"}}

func describeTags(a *automaton, text string) string {
	var all []string
	for _, t := range a.tagsIn([]byte(text), true) {
		if t.Name != "" {
			all = append(all, t.Name+"="+t.Value)
		}
	}
	return strings.Join(all, ";")
}

func TestTagsInComments(t *testing.T) {
	a := newAutomaton(testForms)
	for text, want := range map[string]string{
		"select 1 /*action='a b',other='x',route='%2Fpay%2F**'*/;\x00\x00\x01": "action=a b;route=%2Fpay%2F**",
		"select 1 /*application:Shop,route:Admin::Pay,action:show*/":           "route=Admin::Pay;action=show",
		`select 1 /*name='O\'Reilly',route='pay'*/`:                            "route=pay",
		`select '/* route=secret \' -- */`:                                     "",
		"/* route=pay */ select 1":                                             "route=pay",
		" /* core|2027-01-04T10:00|转账 */ select 1":                             "system=core;code=转账",
		"/*core|1|TX1*/ select 1 /*route='a'*/ /*other*/":                      "system=core;code=TX1;route=a",
		"select 1 /* core|1|TX1 */":                                            "",
		"select 1 /*reroute='a',route=''*/":                                    "",
		"select '/* route=secret */'":                                          "",
		"select '/* route=secret ' -- */":                                      "",
		"select 1 /*!50000 , route='secret' */":                                "",
		"update t /* route=x */ set a = '/* route=secret'":                     "",
	} {
		assert.Equal(t, want, describeTags(a, text), text)
	}

	assert.Equal(t, []Tag{{Form: testForms[2], Value: "id17"}}, a.tagsIn([]byte("/* id17 */ select 1"), true))
	assert.Empty(t, a.tagsIn([]byte("select '/* route=secret */"), false))
}

func TestTheWorkOnTagsIsBounded(t *testing.T) {
	a := newAutomaton(testForms)
	parsertest.Check(t, parsertest.Grammar{
		Starts:       []string{"", "/*", "select 1 /*"},
		Tokens:       []string{"/*", "*/", "route", "route=", "action='", "'", ",", "|", "=", "a", ";", "!", "\x00"},
		Repeats:      [][4]string{{"/*", "route=a,", "*/", ""}, {"/*", "route='", "*/", ""}, {"select 1", "/*route=a*/", "", ""}},
		BytesPerByte: 200,
	}, func(input string) {
		a.tagsIn([]byte(input+"*/"), true)
		a.table.sqlShape([]byte(input), true)
	})
}

func TestOnlyTagsChangeAHash(t *testing.T) {
	a := newAutomaton(testForms)
	for _, postgres := range []bool{false, true} {
		hash := func(text string) uint64 { return a.table.sqlShape([]byte(text), postgres) }
		for _, text := range []string{"select a from t where b = 1", "/* 1 */ savepoint a_1", "insert into t values (1), (2)"} {
			assert.Equal(t, shapeTable().sqlShape([]byte(text), postgres) != 0, hash(text) != 0, text)
		}

		assert.Equal(t, shapeTable().sqlShape([]byte("select 1 /* x */"), postgres), hash("select 1 /* x */"))
		assert.Equal(t, hash("select 1 /*route='a',traceparent='00-1a'*/"), hash("select 2 /*route='a',traceparent='00-ac'*/"))
		assert.Equal(t, hash("/* core|17|TX1 */ select 1"), hash("/* core|18a|TX1 */ select 2"))
		assert.NotEqual(t, hash("select 1 /*route='v1'*/"), hash("select 1 /*route='v2'*/"))
		assert.NotEqual(t, hash("select 1 /*route:a,line:1*/"), hash("select 1 /*route:b,line:1*/"))
		assert.Equal(t, hash("select 1 /*route:a,line:x*/"), hash("select 1 /*route:a,line:y*/"))
		assert.NotEqual(t, hash("select 1 /*route='a'*/"), hash("select 1 /*action='a'*/"))
		assert.NotEqual(t, hash("/*route='a/ delete from t /*/"), hash("/*route='a*/ delete from t /*/"))
	}
}

func TestRandomTextsOfOneHashHaveTheSameTags(t *testing.T) {
	for _, railsLeads := range []bool{true, false} {
		checkRandomTags(t, buildAutomaton(testForms, railsLeads))
	}
}

func checkRandomTags(t *testing.T, a *automaton) {
	parts := []string{
		"route:p", "route:q", "route='a'", "route='b c'", "route=g", "route=w", "action='/*'", "action='/'", "x='1'", ",", " ", "|", "~",
		"7", "k", "*/ drop /*",
	}
	first := map[uint64]string{}
	shared := 0
	r := rand.New(rand.NewPCG(1, 2))
	comment := func() string {
		text := "/*"
		for range r.IntN(6) {
			text += parts[r.IntN(len(parts))]
		}
		return text + "*/"
	}
	for range 50_000 {
		text := []string{comment() + " select 1", "select `表` " + comment(), "select 1 " + comment(), "select 1; " + comment()}[r.IntN(4)]
		hash := a.table.sqlShape([]byte(text), false)
		if other, seen := first[hash]; !seen {
			first[hash] = text
		} else if hash != 0 && other != text {
			shared++
			require.Equal(t, sqltext.Key(sqltext.MySQL, []byte(other)), sqltext.Key(sqltext.MySQL, []byte(text)), "%q, %q", other, text)
			require.Equal(t, describeTags(a, other), describeTags(a, text), "%q, %q", other, text)
		}
	}
	require.Greater(t, shared, 1000)
}

func TestTheAutomatonHasRoomForUsualTags(t *testing.T) {
	var forms []TagForm
	for _, key := range []string{"route", "controller", "action", "framework"} {
		forms = append(forms, TagForm{Key: key})
	}
	require.NotNil(t, newAutomaton(append(forms, TagForm{Leading: "{system}|{}|{code}"})))
	for _, start := range "abcdefhiklmnop" {
		forms = append(forms, TagForm{Key: string(start) + "_long_name_" + string(start)}) // equal starts or ends would share states
	}
	require.Nil(t, newAutomaton(forms))
}
