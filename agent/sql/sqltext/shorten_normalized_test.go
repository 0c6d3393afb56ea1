package sqltext

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

func TestShortenFitsANormalizedTextIntoAnyLimit(t *testing.T) {
	text := "select " + strings.Repeat("名称, ", 100) + "id from orders where id = ?"
	for limit := range len(text) + 1 {
		got := Shorten(text, limit)
		require.LessOrEqual(t, len(got), limit)
		require.True(t, utf8.ValidString(got), got)
		if limit >= 80 && limit < len(text) {
			require.Regexp(t, `^select 名称.* … from orders where id = \?$`, got)
		}
	}
	require.Equal(t, text, Shorten(text, len(text)))
	require.Equal(t, "hgetall …", Shorten("hgetall something", 11))
}

func TestShortenKeepsTheVerbAndTheTables(t *testing.T) {
	columns := series(`"a"."column_%d"`, ", ", 30)
	for _, c := range []struct {
		text  string
		limit int
		want  string
	}{
		{
			`select ` + columns + ` from "account_invoice_line" as "a" where (("a"."party" = ?)) order by "a"."id"`, 72,
			`^select .*from "account_invoice_line" … where \(\("a"."party"`,
		},
		{
			`update "public"."account_move_line_reconciliation" set ` + columns + ` where id = ?`, 64,
			`^update "public"."account_move_line_reconciliation" `,
		},
		{
			`select ` + columns + ` from customers c join orders o on o.customer = c.id where c.id = ?`, 48,
			`^select … from customers c join orders `,
		},
		{
			"select " + columns + " from `a_very_long_name` x, `ledger_?` y where x.id = y.id", 56,
			"^select … from `a_very_long_name` x, `ledger_\\?` ",
		},
		{`select extract(? from made), ` + columns + ` from move where id = ?`, 26, `^select … from move …$`},
		{
			`insert into a_table_with_quite_a_long_name(` + columns + `) select * from source`, 64,
			`^insert into a_table_\w+name.* from source$`,
		},
	} {
		require.Regexp(t, c.want, Shorten(c.text, c.limit))
		for limit := range len(c.text) {
			require.LessOrEqual(t, len(Shorten(c.text, limit)), limit)
			require.LessOrEqual(t, len(Shorten(Shorten(c.text, 100), limit)), limit)
		}
	}
}
