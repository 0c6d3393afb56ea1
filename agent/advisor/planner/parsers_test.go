package planner

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/cmd/test/kit/parsertest"
)

// asJSON turns any sequence of words into an object: "key{" opens an object, "key[" a list with one, "]" the next
// element of the list, "}" closes either, and "key=value" is a field.
func asJSON(words string) string {
	var b strings.Builder
	var closers []string
	b.WriteString(`{"":0`)
	for word := range strings.FieldsSeq(strings.ReplaceAll(words, ";", " ")) {
		key, value, isField := strings.Cut(strings.ReplaceAll(word, "~", " "), "=")
		last := len(closers) - 1
		switch {
		case isField:
			b.WriteString(`,"` + key + `":` + value)
		case strings.HasSuffix(key, "{"):
			b.WriteString(`,"` + strings.TrimSuffix(key, "{") + `":{"":0`)
			closers = append(closers, "}")
		case strings.HasSuffix(key, "["):
			b.WriteString(`,"` + strings.TrimSuffix(key, "[") + `":[{"":0`)
			closers = append(closers, "}]")
		case last >= 0 && key == "]" && closers[last] == "}]":
			b.WriteString(`},{"":0`)
		case last >= 0:
			b.WriteString(closers[last])
			closers = closers[:last]
		}
	}

	for i := range closers {
		b.WriteString(closers[len(closers)-1-i])
	}
	return b.String() + "}"
}

func requireEncodable(t *testing.T, plan *tree, root *node) {
	plan.finish(root, nil, "")
	fingerprint(plan.root)
	_, err := proto.Marshal(plan.root)
	require.NoError(t, err)
}

func TestAnyPlanOfPostgreSQLEndsWithLinearMemory(t *testing.T) {
	grammar := parsertest.Grammar{
		Tokens: strings.Fields(`Plans[; Plans[; ]; }; Node~Type="Nested~Loop"; Node~Type="ModifyTable"; Total~Cost=0; Total~Cost=1e308;
			Plan~Rows=-1; Relation~Name="t"; Parent~Relationship="SubPlan"; Parent~Relationship="Inner"; Filter="(a";`),
		BytesPerByte: 2000,
	}
	parsertest.Check(t, grammar, func(words string) {
		var top postgresNode
		require.NoError(t, json.Unmarshal([]byte(asJSON(words)), &top))
		plan := &tree{}
		requireEncodable(t, plan, plan.fromPostgres(top, top.TotalCost))
	})
}

func TestAnyPlanOfMySQLEndsWithLinearMemory(t *testing.T) {
	grammar := parsertest.Grammar{
		Tokens: strings.Fields(`query_block{; table{; cost_info{; materialized{; nested_loop[; subqueries[; used_key_parts[; ]; }; };
			table_name="t"; access_type="ALL"; rows=1e308; filtered="NaN"; read_cost=null; message="No~tables";`),
		BytesPerByte: 2000,
	}
	parsertest.Check(t, grammar, func(words string) {
		plan := &tree{}
		root, err := plan.fromMySQL(asJSON(words))
		require.NoError(t, err)
		requireEncodable(t, plan, root)
	})
}

func TestAnyTextOfAPlanEndsWithLinearMemory(t *testing.T) {
	grammar := parsertest.Grammar{
		Starts: []string{"Sort_1||", "shop.carts\tquery\tfind\t", `{"a_condition": "`},
		Tokens: append(strings.Fields(
			`Selection_2 TableFullScan_3 └─ │ | | table:t, index:i(a) eq(d.t.a, 1), ( ) IXSCAN { } ": " _condition`),
			"\n", "\n", "\t", "\n└─HashJoin_4|1|"),
		BytesPerByte: 2000,
	}
	parsertest.Check(t, grammar, func(text string) {
		var rows []tidbRow
		for line := range strings.Lines(text) {
			fields := strings.SplitN(line+"||", "|", 3)
			rows = append(rows, tidbRow{id: fields[0], rows: fields[1], info: fields[2]})
		}

		plan := &tree{}
		if root := plan.fromTiDB(rows); root != nil {
			requireEncodable(t, plan, root)
		}

		tidbComparisons(text)
		withoutConditions(text)
		mongoDraft(Statement{Normalized: "find carts"}, strings.Split(text, "\t"))
	})
}

func TestAnyParametersEndWithLinearMemory(t *testing.T) {
	grammar := parsertest.Grammar{
		Starts:       []string{"select"},
		Tokens:       strings.Fields("$1 $2 $0 $99999999999999999999 ? ';' date interval :: ( ) , a ="),
		BytesPerByte: 1000,
	}
	parsertest.Check(t, grammar, func(text string) {
		tokens, _ := sqlshape.Tokenize(sqltext.PostgreSQL, text)
		require.NotContains(t, parameterized(tokens, Statement{Types: []uint32{23}}).text, ";")
	})
}
