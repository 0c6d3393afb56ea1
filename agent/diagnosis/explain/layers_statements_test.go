package explain

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// statementCalls uses the statement as its digest's ID.
func statementCalls(statement string, calls uint64) *agentpb.CountedDigest {
	return &agentpb.CountedDigest{
		Id: statement, Operation: strings.Fields(statement)[0],
		Text:   string(sqltext.AppendNormalized(nil, sqltext.MySQL, []byte(statement), 1024)),
		Counts: &agentpb.CountedCalls{Calls: calls, Busy: durationpb.New(time.Duration(calls) * time.Millisecond)},
	}
}

func TestRewrittenStatementsAreMatched(t *testing.T) {
	origins := map[string]string{
		"select note from `account` where id = 1 limit 10001":                   "select note from account where id = 1",
		"select id from `account` where note = 'a' limit 10001":                 "select id from account where note = 'a'",
		"select note from `account` where id in (1, 2) limit 10001":             "select note from account where id in (1, 2, 3)",
		"select note from account where id = 1 limit 10001 for update":          "select note from account where id = 1 for update",
		"update account set note = 'a' where id = 1 limit 10001":                "update account set note = 'a' where id = 1",
		"select sum(amount), count(amount) from bank_3.ledger_07 where day > 1": "select avg(amount) from ledger where day > 1",
		"select id, a, b, c, d, e, f, g from card where id = 1 limit 1":         "select * from card where id = 1",

		"select note from customer where id = 1":   "",
		"select note from account where owner = 1": "",
		"delete from account where id = 1":         "",
		"select a from twin limit 10001":           "",
	}
	gateway := &linked{Member: layerMember("gateway", "vtgate", "other", 1)}
	w := gateway.workload()
	w.Digests = append(w.Digests, statementCalls("select a from twin", 1), statementCalls("select (a) from twin", 1))
	for _, origin := range origins {
		if origin != "" {
			w.Digests = append(w.Digests, statementCalls(origin, 1))
		}
	}
	for sent, want := range origins {
		var got string
		if r := originOf(statementCalls(sent, 1), statementsAt([]*linked{gateway})); r != nil {
			got = r.id
		}
		assert.Equal(t, want, got, sent)
	}
}

const (
	pointQuery   = "select note from account where id = 1"
	scatterQuery = "select id from account where note = 'a'"
)

// vitessLayers compares two gateways with two shards, of which the first also reads from its replica.
func vitessLayers(change func(members []Member)) *agentpb.Layers {
	member := func(name, engine, shard, suffix string, points, scatters uint64) Member {
		m := layerMember(name, engine, "other", 1)
		m.Shard = shard
		m.History.Workload.Digests = []*agentpb.CountedDigest{
			statementCalls(pointQuery+suffix, points), statementCalls(scatterQuery+suffix, scatters),
		}
		return m
	}
	const limit = " limit 10001"
	members := []Member{
		member("g1", "vtgate", "", "", 300, 60), member("g2", "vtgate", "", "", 300, 60),
		member("a", "mysql", "-80", limit, 300, 70), member("r", "mysql", "-80", limit, 0, 50),
		member("b", "mysql", "80-", limit, 300, 120),
	}
	change(members)
	return CompareLinkedLayers(members, map[string][]string{"g1": {"a", "r", "b"}, "g2": {"a", "r", "b"}})
}

func TestFanOut(t *testing.T) {
	l := vitessLayers(func([]Member) {})
	require.Empty(t, l.NotMeasured)
	require.Equal(t, []string{"a", "b", "r"}, l.Gateways[0].Backends)
	require.Len(t, l.Findings, 1)
	require.Equal(t, "a statement fans out to all 2 shards: digest "+scatterQuery, l.Findings[0].Title)
	require.Equal(t, "notice", l.Findings[0].Severity)
	require.Regexp(t, `10/s +1 ms +10/s +1 ms +select note.*\n.* 2/s +1 ms +4/s +1 ms +select id`, LayersText(l))

	for name, change := range map[string]func([]Member){
		"a gateway does not respond": func(m []Member) { m[1].History = nil },
		"a gateway is not timed":     func(m []Member) { m[1].History.Workload = &agentpb.Workload{} },
		"a gateway cannot be read":   func(m []Member) { m[1].History = layerMember("g2", "vtgate", "tls", 1).History },
		"a shard is not compared": func(m []Member) {
			m[3].Name = "unrelated"
			m[2].History = m[4].History
		},
		"copies of one shard": func(m []Member) { m[4].Shard = "-80" },
		"a shard is left out": func(m []Member) { m[4].History.Workload.Digests[1].Counts.Calls = 0 },
	} {
		assert.Empty(t, vitessLayers(change).Findings, name)
	}
}

func TestRewrittenStatementsWithoutTextsAreUnknown(t *testing.T) {
	l := vitessLayers(func(members []Member) {
		for _, d := range members[0].History.Workload.Digests {
			d.Text = ""
		}
	})
	require.Empty(t, l.Statements)
	require.Contains(t, LayersText(l), "matching them requires their texts")
}

func TestAnErrorOfStatementsIsNoRefusedLogin(t *testing.T) {
	diagnose := func(change func(*trend.Summary)) Page {
		h := history(6, change)
		h.Engine = "vtgate"
		return page(h)
	}
	failing := func(p *trend.Summary) {
		p.Total.Errors = p.Total.Calls / 10
		p.Codes = []trend.Code{{Code: "1203", Count: p.Total.Errors}}
	}
	p := diagnose(failing)
	require.Equal(t, []string{KindErrors}, kinds(p))
	require.Contains(t, p.Findings[0].Title, "1203")
	require.Contains(t, p.Findings[0].Next, "pool")

	p = diagnose(func(p *trend.Summary) {
		failing(p)
		p.Activity.Logins = 1
		p.Activity.FailedLogins = 1
		p.Codes = append(p.Codes, trend.Code{Code: "1045", Count: 1})
	})
	require.Equal(t, []string{KindErrors}, kinds(p), "a few wrong passwords do not make it a connection limit")
	require.Equal(t, []string{KindRefused}, kinds(diagnose(refusing("1040"))))
}
