package sqltext

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDrops(t *testing.T) {
	for text, want := range map[string]bool{
		"DROP TABLE t": true, "truncate `t`": true, "select 1; /* x */ drop database d": true,
		"/*!40000 DROP TABLE t */": true, "alter table t drop column c": true, "alter table t truncate partition p": true,
		"alter table t drop c": true, "alter table t drop `c`": true, "alter table t drop `c`; select 1": true,
		"select truncate(1.5, 0)": false, "select 'drop table t'": false, "drop prepare s": false, "drop user u": false,
		"drop temporary table t": false, "alter table t alter c drop default": false, "grant drop on t to u": false,
	} {
		require.Equal(t, want, Drops(MySQL, []byte(text)), text)
	}
	require.True(t, Drops(Redis, []byte("*1\r\n$8\r\nFLUSHALL\r\n")))
	require.True(t, Drops(MongoDB, []byte("\x11\x00\x00\x00\x02drop\x00\x02\x00\x00\x00t\x00\x00")))
}

func TestTables(t *testing.T) {
	for text, want := range map[string]string{
		`update s."t" set a = ?`: "t", "select * from a join b on a.x = b.x": "a b", "lock table t in share mode": "t",
		"alter table if exists s.t add c int": "t", "create index i on t (a)": "t", "truncate t": "t", "commit": "", "": "",
	} {
		require.Equal(t, want, strings.Join(Tables(text), " "), text)
	}
}
