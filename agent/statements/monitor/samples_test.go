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
	"github.com/mooring-dev/mooring/agent/statements/sample"
	"github.com/mooring-dev/mooring/bpf/probe"
)

func TestTextsAreSampledOnlyWhilePlansAreEnabledAndTextsShown(t *testing.T) {
	e := auditing(t)
	planned := false
	mo := &Monitor{records: &Records{}, Planned: func(string) bool { return planned }}
	e.samples = mo.records.Samples()
	server := digest.Server{ID: "a", Lexer: dialectOf(state.PostgreSQL), Top: 1}
	watch := func() {
		servers := []digest.Server{server}
		mo.watchSamples(servers)
		require.NoError(t, e.digests.Watch(servers))
	}
	client := netip.MustParseAddrPort("10.0.0.1:1")
	hash := uint64(0)
	e.Session(&probe.Session{ID: "a", Event: probe.SessionLogin, Connection: 1, Client: client, User: "app", Database: "shop"})
	send := func(text string, prepared bool) {
		hash++
		e.Text(&probe.Text{
			ID:         "a",
			Protocol:   probe.ProtocolPostgres,
			Hash:       hash,
			Text:       []byte(text + "\x00"),
			Connection: 1,
			Client:     client,
			Prepared:   prepared,
		})
	}
	id := func(text string) string { return fmt.Sprintf("%016x", server.Lexer.Key([]byte(text))) }
	sampled := func(text string) string {
		x := e.samples.Get("a", id(text), time.Now())
		return x.User + " " + x.Database + " " + x.Text
	}
	const (
		query    = "select a from t where b = 'x'"
		prepared = "select $1"
		update   = "update t set a = 1"
	)
	probe := &Probe{digests: e.digests}

	watch()
	send(query, false)
	send(prepared, true)
	require.Equal(t, "  ", sampled(query))

	planned = true
	watch()
	require.Empty(t, probe.DigestText("a", id(query)), "the kernel must send the text again")
	require.Equal(t, "select ?", probe.DigestText("a", id(prepared)))
	send(query, false)
	send("begin;"+update+";commit", false)
	require.Equal(t, "app shop "+query, sampled(query))
	require.Contains(t, sampled(update), update)

	server.NoText = true
	watch()
	require.Equal(t, "  ", sampled(query))
}

func TestAQueryThatFollowsAMigrationHasASample(t *testing.T) {
	e := auditing(t)
	e.samples = &sample.Store{}
	e.samples.Watch([]string{"a"})
	lexer := dialectOf(state.PostgreSQL)
	require.NoError(t, e.digests.Watch([]digest.Server{{ID: "a", Lexer: lexer, Top: digest.DefaultTop, Samples: true}}))
	send := func(text string) {
		e.Text(&probe.Text{ID: "a", Protocol: probe.ProtocolPostgres, Hash: lexer.Key([]byte(text)), Text: []byte(text + "\x00")})
	}

	columns := strings.Repeat("made AS some_column, ", 60)
	for i := range 1500 {
		send(fmt.Sprintf("SELECT id AS step_%d, %s id FROM move LIMIT 0", i, columns))
	}

	const query = "SELECT id, EXTRACT('EPOCH' FROM made) FROM move WHERE number = 7"
	send(query)
	require.Equal(t, query, e.samples.Get("a", fmt.Sprintf("%016x", lexer.Key([]byte(query))), time.Now()).Text)
}
