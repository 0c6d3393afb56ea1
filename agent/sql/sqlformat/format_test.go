package sqlformat

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// layouts are formatted statements. Each is the result for its own words in lower case, on one line.
var layouts = []string{
	`SELECT a FROM t WHERE id = ?`,
	`
SELECT o.id, extract(year FROM o.placed), CASE WHEN a AND b THEN ? ELSE ? END
FROM orders o
LEFT JOIN customers c ON c.id = o.customer
  AND c.active
WHERE o.total BETWEEN ? AND ?
  AND (o.state = ? OR o.state IS DISTINCT FROM ?)
  AND o.id IN (
    SELECT id
    FROM holds
  )
GROUP BY o.id
ORDER BY o.placed DESC NULLS LAST
LIMIT ?
OFFSET ?
FOR UPDATE SKIP LOCKED`,
	`
WITH moved AS (
  DELETE FROM queue
  WHERE id = ?
  RETURNING *
)
INSERT INTO done (id, body)
SELECT id, body
FROM moved
ON CONFLICT (id) DO UPDATE SET body = excluded.body`,
	`
UPDATE accounts
SET balance = balance - ?, changed = now()
WHERE id = ?
RETURNING balance`,
	`
INSERT INTO counters (name, value)
VALUES (?)
ON DUPLICATE KEY UPDATE value = VALUES(value)`,
	`
CREATE TABLE payments (
  id bigint PRIMARY KEY,
  amount numeric(?) NOT NULL,
  UNIQUE (id, amount)
)`,
	`
CREATE INDEX CONCURRENTLY IF NOT EXISTS orders_customer_idx
ON public.orders (customer, placed);`,
	`
ALTER TABLE orders
ADD COLUMN note text,
ALTER COLUMN total DROP NOT NULL`,
	`
SELECT first_column, second_column, third_column, fourth_column, fifth_column, sixth_column,
  seventh_column
FROM wide
WHERE a = ? …`,
}

func TestLayout(t *testing.T) {
	for _, want := range layouts {
		text := strings.ToLower(strings.Join(strings.Fields(want), " "))
		assert.Equal(t, strings.TrimSpace(want), Format(text))
	}
}

func TestNamesAndLiteralsKeepTheirCase(t *testing.T) {
	for text, want := range map[string]string{
		"select `from`, \"Order\" from shop.order":  "SELECT `from`, \"Order\" FROM shop.order",
		"select 'a  and b' from user, view, offset": "SELECT 'a  and b' FROM user, view, offset",
		"select data #>> ? from t":                  "SELECT data #>> ? FROM t",
		"alter user end@localhost account lock":     "ALTER USER end@localhost account LOCK",
	} {
		assert.Equal(t, want, Format(text))
	}
}

func TestWhatALayoutCouldChangeIsKept(t *testing.T) {
	for _, text := range []string{
		"",
		"select a -- from b",
		"select a /* why */ from b",
		"select a # from b",
		`select 'a\' from b where c = \''`,
		"select 'unclosed from b",
		"select a\nfrom b",
		"update orders {filter: {_id: ?}}",
		"hset ? ?",
		"(other statements)",
		"remove it from pg_hba.conf, and reload",
	} {
		assert.Equal(t, text, Format(text))
	}
}

func FuzzOnlySpacesAndCaseChange(f *testing.F) {
	for _, text := range layouts {
		f.Add(strings.Join(strings.Fields(text), " "))
	}
	f.Add("select ) end ) ; case ( ( select , ;")
	f.Add(strings.Repeat("(select ", 2000))

	f.Fuzz(func(t *testing.T, text string) {
		formatted := Format(text)
		require.Equal(t, strings.ToLower(withoutSpaces(text)), strings.ToLower(withoutSpaces(formatted)))
		require.LessOrEqual(t, len(formatted), 2*maxIndent*(len(text)+1))
	})
}
