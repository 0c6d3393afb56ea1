package sqltext

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFoldTables(t *testing.T) {
	// Each # is a number that is folded. All other numbers must stay.
	for _, text := range []string{
		"select sum(amount_1) from ledger_# where id = ?",
		"select a1_0.c1, t#.c2 from db_#.t#, only u# a1_0 join v# on a1_0.x1 = v#.x2, w# order by c1, c2",
		`select "Ledger_#"."c_1" from "Ledger_#"`,
		"insert into t#(c1, c2) select c1, c2 from u# on duplicate key update c1 = c3, c2 = c4",
		"insert ignore t# values (?)",
		"update t#, u# set c1 = c2, c3 = c4",
		"delete from t# using u# where c1 is distinct from c2 returning c1, c2",
		"with x as (update t# set c1 = ?) select extract(year from c1) from f1(c2, c3), (select c1, c2 from u#) s1",
		"select * from (t# join u# using (c1, c2)) for update",
		"select c1 from t# for update of t#",
		"delete t# from t# join u# using (c1)",
		"begin; select c1 from t#; drop table t_1",
		"create table t_1 as select * from t_2",
		"revoke all on t_1 from user_1",
		"select md5(c1) from account a1, t_, t_1_",
	} {
		for _, number := range []string{"7", "0001", "2024_01"} {
			got, changed := FoldTables([]byte(norm(PostgreSQL, strings.ReplaceAll(text, "#", number))))
			require.Equal(t, strings.ReplaceAll(text, "#", "?"), got)
			require.Equal(t, strings.Contains(text, "#"), changed, text)
		}
	}

	got, _ := FoldTables([]byte(norm(MySQL, "SELECT 1 FROM `db_1`.`t_2`")))
	require.Equal(t, "select ? from `db_?`.`t_?`", got)
}
