package catalog

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/database/budget"
	"github.com/mooring-dev/mooring/agent/database/reply"
	"github.com/mooring-dev/mooring/cmd/test/kit/parsertest"
)

// answers has the rows for the queries that contain a text. It applies their LIMIT.
type answers map[string][][]string

func (a answers) Close() error { return nil }

func (a answers) Ask(words ...string) (reply.Rows, error) {
	for text, rows := range a {
		if strings.Contains(words[0], text) {
			_, limit, _ := strings.Cut(words[0], "LIMIT ")
			n, err := strconv.Atoi(limit)
			return reply.Of(rows[:min(len(rows), n)]...), err
		}
	}
	return reply.Rows{}, nil
}

func budgetOf(memoryLimit int64) *budget.Budget {
	return budget.New(func() *state.InstanceStatus {
		return &state.InstanceStatus{Resources: state.Resources{MemoryLimitBytes: memoryLimit}}
	})
}

func TestACutListOfSessionsIsAGap(t *testing.T) {
	for engine, view := range map[state.Engine]string{state.PostgreSQL: "pg_stat_activity", state.MySQL: "PROCESSLIST"} {
		for count, cut := range map[int]bool{maxSessions: false, 2 * maxSessions: true} {
			server := answers{}
			for i := range count {
				server[view] = append(server[view], []string{fmt.Sprint("user", i), "", "", ""})
			}
			facts, err := Read(t.Context(), engine,
				Survey{Budget: budgetOf(0), Brief: true, Dial: func(string) (activeprobe.Conn, error) { return server, nil }})
			require.NoError(t, err)
			_, gap := facts.Gaps[Sessions]
			require.Equal(t, cut, gap, "%d sessions of %s", count, engine)
		}
	}
}

func TestChangedRowsAreFoundUnderInnoDBsNames(t *testing.T) {
	orders := &Table{Name: Name{"my-shop", "\u8ba2\u5355"}}
	parts := &Table{Name: Name{"shop", "parts"}}
	s := &survey{Survey: Survey{Budget: budgetOf(0)},
		ctx:   t.Context(),
		Facts: &Facts{Engine: state.MariaDB, Tables: []*Table{orders, parts}},
		conn: answers{
			"TABLESTATS": {{"my@002dshop/@8ba2@5355", "5000"}, {"shop/parts#P#p0", "1000"}, {"shop/parts#p#p1#sp#s0", "2000"}},
		}}
	require.NoError(t, mysqlModified(s))
	require.Equal(t, []int64{5000, 3000}, []int64{orders.Modified, parts.Modified})
}

// manyTables is a MariaDB with equal tables, of which one can be locked.
type manyTables struct {
	tables, columns, partitions int
	locked                      string
	// opened has the tables that a request has named.
	opened map[string]bool
}

func (m *manyTables) Close() error { return nil }

func (m *manyTables) Ask(words ...string) (reply.Rows, error) {
	var rows [][]string
	query := words[0]
	switch {
	case strings.Contains(query, "TABLESTATS"):
		m.open(m.names())
	case query == mysqlColumns, strings.Contains(query, "SCHEMATA"):
		rows = [][]string{{"shop"}}
	case strings.Contains(query, "SELECT TABLE_NAME FROM"):
		rows = slices.Collect(slices.Chunk(m.names(), 1))
	case strings.Contains(query, "TABLE_NAME IN"):
		m.open(words[2:])
		rows, err := m.describe(query, words[2:])
		return reply.Of(rows...), err
	}
	return reply.Of(rows...), nil
}

func (m *manyTables) names() (all []string) {
	for i := range m.tables {
		all = append(all, fmt.Sprint("t", i))
	}
	return all
}

func (m *manyTables) open(names []string) {
	for _, name := range names {
		m.opened[name] = true
	}
}

func (m *manyTables) describe(query string, names []string) (rows [][]string, _ error) {
	for _, name := range names {
		switch {
		case strings.Contains(query, ".COLUMNS"):
			rows = append(rows, []string{name, fmt.Sprint(m.columns)})
		case strings.Contains(query, ".PARTITIONS"):
			rows = append(rows, []string{name, fmt.Sprint(m.partitions)})
		case name == m.locked:
			return nil, &activeprobe.Failure{Reason: activeprobe.ReasonTimeout, Answered: true}
		case strings.Contains(query, ".TABLES"):
			rows = append(rows, []string{name, "BASE TABLE", "0", "0", "", "InnoDB", "Dynamic", "0", ""})
		}
	}
	return rows, nil
}

func (m *manyTables) survey(t *testing.T, memoryLimit int64) *Facts {
	m.opened = map[string]bool{}
	facts, err := Read(t.Context(), state.MariaDB, Survey{
		Budget: budgetOf(memoryLimit), Dial: func(string) (activeprobe.Conn, error) { return m, nil },
	})
	require.NoError(t, err)
	return facts
}

func TestMySQLOpensOnlyTheTablesThatFitIntoItsMemory(t *testing.T) {
	for maxOpened, server := range map[int]*manyTables{
		400: {tables: 5000, columns: 40},
		50:  {tables: 5000, columns: 400},
		8:   {tables: 5000, columns: 10, partitions: 300},
	} {
		facts := server.survey(t, 2<<30)
		require.LessOrEqual(t, len(server.opened), maxOpened)
		require.Greater(t, len(facts.Tables), maxOpened/2)
		require.Contains(t, facts.Gaps[Tables].Reason, "share of the server's memory")
		require.Contains(t, facts.Gaps, Modified)
	}

	facts := (&manyTables{tables: 5000, columns: 40}).survey(t, 32<<30)
	require.Len(t, facts.Tables, 5000)
	require.NotContains(t, facts.Gaps, Tables)
}

func TestALockedTableCostsOnlyItsPage(t *testing.T) {
	facts := (&manyTables{tables: 1000, locked: "t1"}).survey(t, 0)
	require.Len(t, facts.Tables, 1000-firstPage)
	require.Contains(t, facts.Gaps[Tables].Reason, "locked")
}

func TestAnyNameOrExpressionEndsWithLinearMemory(t *testing.T) {
	grammar := parsertest.Grammar{
		Starts:       []string{"lower(", "shop/", ""},
		Tokens:       strings.Fields(`lower( upper( ) " "" a ::text ' @ @002d @8ba2 #p# / : [ ] 1 .`),
		BytesPerByte: 200,
	}
	parsertest.Check(t, grammar, func(text string) {
		innoDBTable(text)
		ParseNetwork(withoutPort(text))
		(&Key{Expression: text}).readExpression()
	})
}

// sameReply answers every request with one text, in each column of one row.
type sameReply string

func (sameReply) Close() error { return nil }

func (r sameReply) Ask(...string) (reply.Rows, error) {
	const widestRow = 12
	return reply.Of(slices.Repeat([]string{string(r)}, widestRow)), nil
}

func TestASurveyEndsOnAnyReplyWithLinearMemory(t *testing.T) {
	grammar := parsertest.Grammar{
		Starts: []string{"", "t", "{", "#\r\nredis_version:7\r\n", "id=1 addr="},
		Tokens: append(strings.Fields(`{ } [ ] " : , = "a": "Indexes": null 1 -1 1e999 . user= addr= flags= MariaDB ::1 /`),
			"\n", "\r\n"),
		BytesPerByte: 2000,
	}
	for engine := range surveyors {
		parsertest.Check(t, grammar, func(text string) {
			_, err := Read(t.Context(), engine, Survey{
				Budget: budgetOf(0), Features: []Feature{Triggers, Views},
				Dial: func(string) (activeprobe.Conn, error) { return sameReply(text), nil },
			})
			require.NoError(t, err)
		})
	}
}

// shortRows answers every request with one row that has too few columns, or none.
type shortRows int

func (shortRows) Close() error { return nil }

func (n shortRows) Ask(...string) (reply.Rows, error) {
	return reply.Of(slices.Repeat([]string{"1"}, int(n))), nil
}

func TestAShortReplyIsAGapOrAnError(t *testing.T) {
	for _, server := range []shortRows{0, 1} {
		for engine := range surveyors {
			facts, err := Read(t.Context(), engine, Survey{
				Budget: budgetOf(0),
				Dial:   func(string) (activeprobe.Conn, error) { return server, nil },
			})
			require.NoError(t, err)
			require.Equal(t, reply.ErrMalformed.Error(), facts.Gaps[Settings].Reason, engine)
		}

		for _, reader := range []Reader{Postgres{server}, MySQL{server}, TiDB{MySQL{server}}} {
			_, err := reader.Find([]string{"orders"})
			require.ErrorIs(t, err, reply.ErrMalformed)
			_, err = reader.Table(Name{"shop", "orders"})
			require.ErrorIs(t, err, reply.ErrMalformed)
		}
	}
}
