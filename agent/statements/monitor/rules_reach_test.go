package monitor

import (
	"encoding/binary"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/statements/digest"
	"github.com/mooring-dev/mooring/agent/statements/record"
	"github.com/mooring-dev/mooring/bpf/probe"
)

const allAccess = state.AuditRead | state.AuditWrite | state.AuditDDL

func TestARuleMatchesOrCountsAGap(t *testing.T) {
	const ann = 2
	k := newKeeping(t)
	const laterRow = "INSERT INTO notes VALUES ('a'), ((SELECT pan FROM billing.cards))"
	require.Empty(t, k.run(ann, "insert", laterRow))
	k.watch(state.AuditRule{Name: "cards", Tables: []string{"billing.cards"}, Access: allAccess})

	for _, c := range []struct{ operation, text, want string }{
		{"insert", laterRow, "write ann cards"},
		{"insert", "INSERT INTO notes VALUES ('a'), ('select')", ""},
		{"insert", "INSERT INTO notes VALUES ('a'), ((SELECT 1 FROM owners))", ""},
		{"select", "SELECT 1 WHERE 1 IN ((SELECT 1), (SELECT 2 FROM cards))", "read ann cards"},
		{"ddl", "GRANT SELECT ON ALL TABLES IN SCHEMA billing TO ann", "privilege ann cards"},
		{"ddl", "DROP SCHEMA billing CASCADE", "ddl ann cards"},
		{"ddl", "DROP SCHEMA scratch CASCADE", "ddl ann"},
		{"call", "DO $$ BEGIN DELETE FROM billing.cards; END $$", "gap"},
		{"other", "BURN everything", "gap"},
	} {
		for range 2 {
			require.Equal(t, c.want, k.run(ann, c.operation, c.text), c.text)
		}
	}
}

func TestARuleCoversPartitionsAndParents(t *testing.T) {
	k := newKeeping(t)
	matches := func(table string) bool { return k.run(1, "select", "SELECT pan FROM "+table) != "" }
	k.run(1, "ddl", "CREATE TABLE europe PARTITION OF card FOR VALUES IN ('eu') PARTITION BY RANGE (id)")

	k.watch(state.AuditRule{Name: "pan", Tables: []string{"card"}, Access: state.AuditRead})
	for table, want := range map[string]bool{
		"card_2027": true, "card_y2027m01": true, "card_default": true, "europe": true, "europe_p1": true,
		"card_holders": false, "cards": false, "asia": false,
	} {
		require.Equal(t, want, matches(table), table)
	}
	k.run(1, "ddl", "ALTER TABLE card ATTACH PARTITION asia FOR VALUES IN ('as')")
	require.True(t, matches("asia"))

	k.watch(state.AuditRule{Name: "pan", Tables: []string{"europe_2027"}, Access: state.AuditRead})
	for table, want := range map[string]bool{"europe_2027": true, "europe": true, "card": true, "europe_2026": false, "asia": false} {
		require.Equal(t, want, matches(table), table)
	}

	for i := range maxRelations {
		k.run(1, "ddl", fmt.Sprintf("CREATE TABLE t%dx () INHERITS (other)", i))
	}
	require.Equal(t, record.GapCut, k.kept[0].Reason)
}

// overlap runs texts of one hash at the same time, each on its own connection. It returns the records.
func (k *keeping) overlap(operation string, texts ...string) []record.Record {
	const hash = 77
	require.NotContains(k.t, k.mapped, uint64(hash), "the kernel would not send the texts")
	for i, text := range texts {
		k.Text(&probe.Text{ID: "a", Hash: hash, Text: []byte(text), Sender: uint64(1 + i)})
	}

	k.kept = nil
	for i := range texts {
		k.Record(&probe.Record{
			ID:         "a",
			Hash:       hash,
			Uncounted:  true,
			Operation:  operation,
			Connection: uint64(1 + i),
			Client:     testClient(1 + i),
		})
	}
	return k.kept
}

func TestEachAccountChangeNamesItsOwnAccount(t *testing.T) {
	k := newKeepingOf(t, state.MySQL)
	k.server.Audit = state.AuditDDL
	k.watch()

	for range 2 {
		kept := k.overlap("ddl", "CREATE USER 'ann'@'%' IDENTIFIED BY 'hush'", "CREATE USER 'bob'@'10.%' IDENTIFIED BY 'hush'")
		require.Equal(t, "create user 'ann'@'%' identified by ?", kept[0].Statement)
		require.Equal(t, "create user 'bob'@'10.%' identified by ?", kept[1].Statement)
		require.Equal(t, kept[0].Digest, kept[1].Digest)
	}
	require.Equal(t, "create user ? identified by ?", k.digests.Describe("a", 0, 77).Text)
}

func bsonDocument(fields string) string {
	return string(binary.LittleEndian.AppendUint32(nil, uint32(len(fields)+5))) + fields + "\x00"
}

func bsonText(name, value string) string {
	return "\x02" + name + "\x00" + string(binary.LittleEndian.AppendUint32(nil, uint32(len(value)+1))) + value + "\x00"
}

func bsonChild(name, fields string) string { return "\x03" + name + "\x00" + bsonDocument(fields) }

// bsonList returns an array of one document.
func bsonList(name, fields string) string {
	return "\x04" + name + "\x00" + bsonDocument(bsonChild("0", fields))
}

func TestARuleSeesTheCollectionOfEachStage(t *testing.T) {
	lookup := func(from string) string { return bsonChild("$lookup", bsonText("from", from)) }
	for name, stage := range map[string]func(collection string) string{
		"$lookup":    lookup,
		"$unionWith": func(c string) string { return bsonText("$unionWith", c) },
		"$out":       func(c string) string { return bsonChild("$out", bsonText("db", "d")+bsonText("coll", c)) },
		"$merge":     func(c string) string { return bsonChild("$merge", bsonText("into", c)) },
		"nested": func(c string) string {
			return bsonChild("$unionWith", bsonText("coll", "b")+bsonList("pipeline", lookup(c)))
		},
	} {
		aggregate := func(collection string) string {
			return bsonDocument(bsonText("aggregate", "notes") + bsonList("pipeline", stage(collection)))
		}

		k := newKeepingOf(t, state.MongoDB)
		k.watch(state.AuditRule{Name: "cards", Tables: []string{"cards"}, Access: allAccess})
		require.Empty(t, k.overlap("read", aggregate("owners")), name)
		for range 2 {
			kept := k.overlap("read", aggregate("cards"), aggregate("owners"))
			require.Len(t, kept, 1, name)
			require.Equal(t, record.Names("cards"), kept[0].Rules, name)
		}
	}
}

func TestABulkWriteMatchesOrCountsAGap(t *testing.T) {
	const command = "\x10bulkWrite\x00\x01\x00\x00\x00"
	k := newKeepingOf(t, state.MongoDB)
	k.watch(state.AuditRule{Name: "cards", Tables: []string{"cards"}, Access: allAccess})

	for _, c := range []struct{ fields, want string }{
		{bsonList("nsInfo", bsonText("ns", "shop.cards")), "write ann cards"},
		{bsonList("nsInfo", bsonText("ns", "shop.owners")), ""},
		{bsonText("$db", "admin"), "gap"}, // drivers send the namespaces in a document sequence
	} {
		text := bsonDocument(command + c.fields)
		for range 2 {
			require.Equal(t, c.want, k.runOnce(2, "write", text), "%q", text)
		}
	}
}

// blockingLexer stops in Key until it is released, and then panics.
type blockingLexer struct {
	digest.Lexer
	entered, release chan struct{}
}

func (b blockingLexer) Key([]byte) uint64 {
	close(b.entered)
	<-b.release
	panic("a fault in the lexer")
}

func TestALexerThatHangsDoesNotDelayATick(t *testing.T) {
	k := newKeeping(t)
	lexer := blockingLexer{Lexer: k.server.Lexer, entered: make(chan struct{}), release: make(chan struct{})}
	require.NoError(t, k.digests.Watch([]digest.Server{k.server, {ID: "b", Lexer: lexer}}))

	done := make(chan struct{})
	go func() {
		defer close(done)
		k.Text(&probe.Text{ID: "b", Hash: 1, Text: []byte("select 1")})
	}()
	<-lexer.entered
	_, err := k.digests.Tick()
	require.NoError(t, err)

	close(lexer.release)
	<-done
	require.Equal(t, "ddl app", k.run(1, "ddl", "drop table cards"), "the panic has cost only its own statement")
}

func TestHiddenPartitionsAreSavedOnlyForARule(t *testing.T) {
	k := newKeeping(t)
	k.run(1, "ddl", "CREATE TABLE europe PARTITION OF card FOR VALUES IN ('eu') PARTITION BY RANGE (id)")
	require.NotEmpty(t, k.re.rules.knownRelations())

	k.server.NoText = true
	k.watch()
	require.Empty(t, k.re.rules.knownRelations())

	k.watch(state.AuditRule{Name: "pan", Tables: []string{"card"}, Access: state.AuditRead})
	require.NotEmpty(t, k.re.rules.knownRelations())
}
