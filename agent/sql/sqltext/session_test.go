package sqltext

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSplit(t *testing.T) {
	for d, texts := range map[Dialect]map[string]int{
		MySQL: {
			"select 1;": 0, "select 1; -- done": 0, "select ';';; select 2 /* ; */": 2, `select 'it\'s'; select 2`: 2,
			`select 'a\'; select 2 -- '`: 0, "create procedure p() begin select 1; select 2; end": 0,
		},
		PostgreSQL: {
			"begin; select $$;$$; end": 3, "create rule r as on insert to t do (select 1; select 2)": 0,
			"create function f() begin atomic select 1; end": 0,
		},
		Redis: {"GET a;b": 0},
	} {
		for text, want := range texts {
			require.Len(t, Split(d|Complete, []byte(text)), want, text)
		}
	}
}

func TestSteps(t *testing.T) {
	for d, texts := range map[Dialect]map[string][]Step{
		MySQL | Complete: {
			"/* x */ USE `a``B`;":                {{Action: SetDatabase, Name: "a`B"}},
			"/*!99999 use a */":                  {{Action: SetDatabase, Unknown: true}},
			"set role 'a'@'%', b":                {{Action: SetRole, Name: "a@%,b"}},
			"set role a identified by secret":    {{Action: SetRole, Unknown: true}},
			"set autocommit = 1, names 'gbk'":    {{Action: SetEncoding, Name: "gbk"}},
			"set character_set_results = null":   nil,
			"prepare S from @text":               {{Action: Prepare, Name: "s"}},
			`prepare s from 'select \'secret\''`: {{Action: Prepare, Name: "s"}},
			"prepare s from 'select ''a' 'b'''":  {{Action: Prepare, Name: "s"}},
			"select '; use a'":                   nil,
		},
		MySQL: {"use bra": {{Action: SetDatabase, Unknown: true}}},
		PostgreSQL | Complete: {
			`set local role "A"`:           {{Action: SetRole, Name: "A", Local: true}},
			"set role a password 'secret'": {{Action: SetRole, Name: "a"}},
			"set role $$a$$":               {{Action: SetRole, Unknown: true}},
			"set role.key = 'secret'":      nil,
			"prepare transaction 'secret'": nil,
			"begin; select 1; commit":      nil,
			"commit; select 1":             {{Action: Commit}, {Action: Run}},
		},
	} {
		for text, want := range texts {
			require.Equal(t, want, Steps(d, []byte(text)), text)
		}
	}
}

func TestSetRoleIsSensitiveOnlyWithAPassword(t *testing.T) {
	for text, want := range map[string]bool{
		"set role a": false, "set local role a": false, "reset role": false,
		"set role a password b": true, "set role a identified by b": true, "alter role a": true,
	} {
		require.Equal(t, want, Sensitive(PostgreSQL, []byte(text)), text)
	}
}

func TestAScriptHasOneDigestForAllItsLiterals(t *testing.T) {
	eval := func(script string) string { return norm(Redis, resp("EVAL", script, "0")) }
	get := eval("-- it's a read\nreturn redis.call('get', 'secret') + 7")
	require.Regexp(t, `^EVAL lua:[0-9a-f]{16} \?$`, get)
	require.Equal(t, get, eval("-- x\nreturn redis.call('get', [[other]]) + 8.5"))
	require.NotEqual(t, get, eval("-- x\nreturn redis.call('del', 'secret') + 7"))
}
