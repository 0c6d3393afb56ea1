package monitor

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/statements/digest"
	"github.com/mooring-dev/mooring/agent/statements/record"
	"github.com/mooring-dev/mooring/bpf/probe"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// keeping is an instance "a" on a kernel that reports what it has not mapped, or has mapped for a rule.
type keeping struct {
	digest.Kernel
	events
	t      *testing.T
	re     *Records
	server digest.Server
	mapped map[uint64]mappedText
	hashes map[string]uint64
	kept   []record.Record
	stream *record.Subscription
}

type mappedText struct {
	number uint32
	holds  state.Audit
}

func (k *keeping) MapText(_ string, hash uint64, number uint32, holds state.Audit) error {
	k.mapped[hash] = mappedText{number, holds}
	return nil
}

func (k *keeping) DropDigest(_ string, number uint32) (digest.Counts, error) {
	for hash, m := range k.mapped {
		if m.number == number {
			delete(k.mapped, hash)
		}
	}
	return digest.Counts{}, nil
}

func (k *keeping) Keep(_ string, r record.Record) { k.kept = append(k.kept, r) }

var testUsers = []string{"", "app", "ann"}

func testClient(connection int) netip.AddrPort {
	return netip.AddrPortFrom(netip.MustParseAddr("10.0.0.1"), uint16(1+connection))
}

func newKeeping(t *testing.T) *keeping { return newKeepingOf(t, state.PostgreSQL) }

func newKeepingOf(t *testing.T, engine state.Engine) *keeping {
	d := dialectOf(engine)
	k := &keeping{
		Kernel: fakenode.Digests{},
		t:      t, re: &Records{recorder: record.New("n1", nil)}, mapped: map[uint64]mappedText{}, hashes: map[string]uint64{},
		server: digest.Server{ID: "a", Lexer: d, WholeLexer: d.complete(), Top: 1, Changes: true},
	}
	k.re.KeepIn(k)
	k.events = newEvents(digest.New(k), k.re.recorder, &exemplars{})
	k.events.rules = k.re.matchRules
	k.events.tags = &k.re.tags
	k.re.probe = &Probe{digests: k.digests}
	k.events.relations = k.re.addRelations
	k.records.Watch(map[string]record.Origin{"a": {}})
	k.stream, _ = k.records.Subscribe("a", nil)
	for i, user := range testUsers[1:] {
		k.Session(&probe.Session{ID: "a", Event: probe.SessionLogin, Connection: uint64(1 + i), Client: testClient(1 + i), User: user})
	}

	k.watch()
	return k
}

func (k *keeping) watch(rules ...state.AuditRule) {
	k.server.Rules = state.NewAuditRules(rules...)
	servers := []digest.Server{k.server}
	k.re.rules.watch(servers)
	require.NoError(k.t, k.digests.Watch(servers))
}

// run executes a prepared statement as one of testUsers, and describes the record that is kept.
func (k *keeping) run(connection int, operation, text string) string {
	if k.hashes[text] == 0 {
		k.hashes[text] = uint64(1 + len(k.hashes))
		k.Text(&probe.Text{ID: "a", Hash: k.hashes[text], Text: []byte(text), Prepared: true})
	}
	return k.finish(connection, operation, text)
}

// runOnce is like run for a statement that is not prepared. The kernel sends its text until that is mapped.
func (k *keeping) runOnce(connection int, operation, text string) string {
	if k.hashes[text] == 0 {
		k.hashes[text] = uint64(1 + len(k.hashes))
	}
	if _, mapped := k.mapped[k.hashes[text]]; !mapped {
		k.Text(&probe.Text{ID: "a", Hash: k.hashes[text], Text: []byte(text), Operation: operation, Sender: uint64(connection)})
	}
	return k.finish(connection, operation, text)
}

func (k *keeping) finish(connection int, operation, text string) string {
	m, mapped := k.mapped[k.hashes[text]]
	marked := m.holds&digest.HoldsRuleTable != 0

	k.kept = nil
	if !mapped || marked {
		k.Record(&probe.Record{
			ID: "a", Hash: k.hashes[text], Digest: m.number, Uncounted: !mapped, Audited: marked, Operation: operation,
			Connection: uint64(connection), Client: testClient(connection),
		})
	}

	if len(k.kept) == 0 {
		return ""
	}
	return strings.TrimSpace(fmt.Sprintln(k.kept[0].Kind, k.kept[0].User, strings.Join(k.kept[0].Rules.List(), ",")))
}

func TestAuditRules(t *testing.T) {
	const (
		unknown = 0
		app     = 1
		ann     = 2
	)
	k := newKeeping(t)
	long := "select " + strings.Repeat("a_column, ", 100) + "(select pan from billing.cards), " + strings.Repeat("b_column, ", 100) + "1"
	require.Empty(t, k.run(ann, "select", long))

	k.watch(
		state.AuditRule{Name: "others", Tables: []string{"cards"}, Access: state.AuditRead, ExceptUsers: []string{"app"}, Alert: true},
		state.AuditRule{Name: "writes", Tables: []string{"card*"}, Access: state.AuditWrite},
	)
	for range 2 {
		require.Equal(t, "read ann others", k.run(ann, "select", long), "it was prepared before the rule")
	}
	require.Empty(t, k.run(app, "select", long))
	require.Equal(t, "read  others", k.run(unknown, "select", long))
	require.Equal(t, "write ann others", k.run(ann, "insert", "insert into copy select * from cards"))
	require.Equal(t, "write app writes", k.run(app, "update", "update cards set a = 1"))
	require.Empty(t, k.run(ann, "select", "select 'cards' from owners"))
	require.Len(t, k.stream.C, 5, "the output has the matches, and nothing else")

	k.hashes["cut"] = 99
	k.Text(&probe.Text{ID: "a", Hash: 99, Text: []byte("select a, b"), Truncated: true})
	for range 2 {
		require.Equal(t, "gap", k.run(ann, "select", "cut"))
		require.Equal(t, record.GapCut, k.kept[0].Reason)
	}

	events, totals := k.re.rules.take("a")
	require.Equal(t, []state.RuleMatches{{Rule: "others", Alerting: 3, Quiet: 1}, {Rule: "writes", Quiet: 1}}, totals)
	require.Equal(t, []string{"others", "ann"}, []string{events[0].Rule, events[0].Session.User})

	k.server.NoText = true
	k.watch(state.AuditRule{Name: "all", Tables: []string{"cards"}, Access: state.AuditRead})
	require.Equal(t, "read app all", k.run(app, "select", long))
	require.Empty(t, k.kept[0].Statement+string(k.kept[0].Tables))

	k.watch()
	k.run(ann, "select", long)
	require.Zero(t, k.mapped[k.hashes[long]].holds&digest.HoldsRuleTable, "the kernel stops reporting it")
}

func TestEachChangeIsKeptWithoutAnAudit(t *testing.T) {
	k := newKeeping(t)
	for range 3 {
		require.Equal(t, "ddl app", k.run(1, "ddl", "drop table cards"))
		require.True(t, k.kept[0].Drops)
		require.Equal(t, "ddl app", k.run(1, "select", "select 1; create index on cards (a)"))
		require.Equal(t, "privilege app", k.run(1, "ddl", "create user bob password 'hush'"))
		require.Equal(t, "create user bob password ?", k.kept[0].Statement)
		require.Empty(t, k.run(1, "admin", "lock table cards"))
	}

	k.Session(&probe.Session{ID: "a", Event: probe.SessionRefused, User: "mallory", Code: "28P01"})
	require.Equal(t, []record.Record{{Kind: record.KindRefused, User: "mallory", Code: "28P01"}}, k.kept)
	require.Empty(t, k.stream.C, "the output still follows the audit classes")
}

func TestTagsAreBoundedAndBelongToTheirPolicy(t *testing.T) {
	var table tagTable
	route := probe.TagForm{Key: "route"}
	now := time.Now()
	watch := func() []probe.TagForm {
		return table.watch([]*state.Instance{{ID: "a"}, {ID: "b"}}, func(in *state.Instance) (p state.StatementsPolicy) {
			if in.ID == "a" {
				p.Tags.Keys = "route"
			}
			return p
		}, now)
	}
	hash := uint64(0)
	send := func(id, value string) string {
		hash++
		table.add(&probe.Text{ID: id, Hash: hash, Tags: []probe.Tag{{Form: route, Name: "route", Value: value}}}, now)
		return table.of(id, hash, now).Get("route")
	}
	require.Equal(t, []probe.TagForm{route}, watch())
	require.Equal(t, "/pay?a=?[2J", send("a", "%2Fpay%0Aa=%1b[2J"))
	require.Equal(t, strings.Repeat("转", maxTagBytes/len("转"))+"…", send("a", strings.Repeat("转", 100)))
	require.Empty(t, send("b", "private"))

	for i := range maxTagValues {
		send("a", fmt.Sprint(i))
	}
	require.Equal(t, state.LoadOther, send("a", "late"))
	require.Equal(t, "7", send("a", "7"))
	require.Empty(t, table.notes("a", now))

	for i := range maxTagValues + maxTagExcess + 1 {
		send("b", fmt.Sprint(i))
	}
	require.Empty(t, watch(), "unique values would cost b its digests")
	require.Contains(t, table.notes("a", now)[0], `"route" is not read until`)
	now = now.Add(tagPause)
	require.Equal(t, []probe.TagForm{route}, watch())
	require.Equal(t, "late", send("a", "late"))
}
