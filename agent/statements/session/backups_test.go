package session

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/bpf/probe"
)

func TestABackupLastsUntilItsSessionEndsItOrCloses(t *testing.T) {
	const (
		pg    = probe.ProtocolPostgres
		mysql = probe.ProtocolMySQL
	)
	for _, c := range []struct {
		protocol          probe.Protocol
		begin, other, end string
	}{
		{
			pg, "select lsn::text from pg_catalog.pg_backup_start('nightly', true) as lsn", "select 'pg_backup_stop()'",
			"select * from pg_backup_stop()",
		},
		{pg, "SELECT PG_START_BACKUP($1, true, false)", "commit", "SELECT pg_stop_backup(false)"},
		{pg, "SET synchronize_seqscans TO off", "set role a", "SET synchronize_seqscans TO on"},
		{mysql, "FLUSH NO_WRITE_TO_BINLOG TABLES WITH READ LOCK", "UNLOCK INSTANCE", "UNLOCK TABLES"},
		{mysql, "FLUSH TABLES `a`, b FOR EXPORT", "FLUSH LOGS", "unlock table"},
		{mysql, "LOCK INSTANCE FOR BACKUP", "UNLOCK TABLES", "UNLOCK INSTANCE"},
		{mysql, "LOCK TABLES FOR BACKUP", "UNLOCK BINLOG", "UNLOCK TABLES"},
		{mysql, "BACKUP STAGE START", "BACKUP STAGE BLOCK_COMMIT", "BACKUP STAGE END"},
		{mysql, "BACKUP LOCK a.b", "UNLOCK TABLES", "BACKUP UNLOCK"},
	} {
		tracker := newTracker()
		send := func(connection uint64, text string) int {
			tracker.Text(&probe.Text{ID: "a", Protocol: c.protocol, Connection: connection, Hash: 1, Text: []byte(text)})
			return len(tracker.Backups.Of("a"))
		}
		finish := func(r probe.SessionRequest) int {
			r.ID = "a"
			r.Protocol = c.protocol
			r.Connection = 1
			tracker.Finish(&r)
			return len(tracker.Backups.Of("a"))
		}

		require.Equal(t, 1, send(1, c.begin), c.begin)
		require.Zero(t, finish(probe.SessionRequest{Hash: 1, Failed: true}), "the server has rejected it")

		send(1, c.begin)
		require.Equal(t, 1, finish(probe.SessionRequest{Hash: 1}))
		send(1, c.begin)
		require.Equal(t, 1, finish(probe.SessionRequest{Hash: 1, Failed: true}), "it was already running")
		require.Equal(t, 1, send(1, c.other), c.other)
		require.Equal(t, 1, send(2, c.end), "another session")
		require.Zero(t, send(1, c.end), c.end)

		send(1, c.begin)
		require.Zero(t, finish(probe.SessionRequest{Reset: true}))

		send(1, c.begin)
		tracker.End("a", 1)
		require.Empty(t, tracker.Backups.open)
	}
}

func TestOrdinaryLocksAreNoBackup(t *testing.T) {
	tracker := newTracker()
	for _, text := range []string{"LOCK TABLES a WRITE", "FLUSH TABLES", "SELECT * FROM last_backup", "SELECT 'LOCK INSTANCE FOR BACKUP'"} {
		tracker.Text(&probe.Text{ID: "a", Protocol: probe.ProtocolMySQL, Connection: 1, Hash: 1, Text: []byte(text)})
		require.Empty(t, tracker.Backups.Of("a"), text)
	}
}
