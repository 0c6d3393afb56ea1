//go:build scenario

package scenarios

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// Replays test the diagnosis, but cannot see a changed measurement. So each engine has one live incident and one
// control. Each incident stops statements or makes them fail, so that no threshold and no speed decides its verdict.
func TestDiagnosisOnEachEngine(t *testing.T) {
	known := knownIncidents()
	all := map[string]incident{}
	for _, name := range []string{
		"ddl-queue", "healthy-leader-election", // PostgreSQL
		"flush-behind-reader", "healthy-morning", // MySQL
		"mariadb-connection-limit", "healthy-paced-purge", // MariaDB
		"snapshot-fails", "healthy-redis-workers", // Redis; the incident has TLS and no login
		"fsync-lock", "healthy-tailable-cursors", // MongoDB; the incident has TLS
	} {
		all[name] = known[name]
	}

	for name, relief := range map[string]string{
		"ddl-queue":  "select pg_terminate_backend(pid) from pg_stat_activity where application_name = 'analyst'",
		"fsync-lock": `{"fsyncUnlock": 1}`,
	} {
		in := all[name]
		in.waits = lockWaits(sending("dba", relief))
		all[name] = in
	}
	playIncidents(t, incidentNode, all, len(all), requireCorrect(t))
}

func TestDistributedTiDBDiagnosis(t *testing.T) {
	all := map[string]incident{"write-conflicts": tidbIncidents["write-conflicts"], "healthy": tidbIncidents["healthy"]}
	playTiDBIncidents(t, all, requireCorrect(t))
}

func requireCorrect(t *testing.T) func(map[string]string) {
	return func(verdicts map[string]string) {
		for name, verdict := range verdicts {
			assert.Contains(t, []string{"right", "healthy"}, verdict, name)
		}
	}
}
