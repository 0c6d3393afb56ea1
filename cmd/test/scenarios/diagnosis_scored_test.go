//go:build scenario

package scenarios

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed/expect"
)

// These are measurements, because some incidents are near a noise threshold. The Makefile lists them in INCIDENTS and
// ROUNDS. docs/development/benchmarks.md gives the method of the records. Raise a record when a miss is fixed, and never lower one
// to make a run pass.

func TestIncidents(t *testing.T) { score(t, ledgerIncidents(), expect.Record{Right: 24, Of: 24}) }

func TestIncidentsOfApplications(t *testing.T) {
	score(t, applicationIncidents, expect.Record{Right: 11, Of: 11})
}

// Most operators require TLS, and most installations have no login.
func TestIncidentsOverTLS(t *testing.T) {
	known := knownIncidents()
	all := map[string]incident{}
	for _, name := range []string{
		"column-dropped", "prepared-limit", "queue-at-maxmemory", "matview-refresh", "read-only-after-failover",
		"backend-out-of-memory", "unindexed-foreign-key", "implicit-conversion",
		"new-report", "cpu-saturation", "mongodb-collection-scan", "mariadb-metadata-lock",
		"healthy-bullmq", "healthy-job-queue", "healthy-cron-report",
	} {
		in := known[name]
		in.tls = true
		in.noLogin = true
		all[name] = in
	}
	score(t, all, expect.Record{Right: 12, Of: 12})
}

func TestUnreadTLS(t *testing.T) { score(t, unreadIncidents(), expect.Record{Right: 7, Of: 7}) }

func TestWaitClasses(t *testing.T) {
	all := waitIncidents()
	playIncidents(t, incidentNode, all, len(all), judgeScore(t, all, expect.Record{Right: 10, Of: 10}))
}

// Beside the case that is marked as missed, cleanup-locks-all-rows was right in only 3 of 5 runs.
func TestDistributedIncidentsRound1(t *testing.T) { score(t, round1, expect.Record{Right: 10, Of: 12}) }

func TestDistributedIncidentsRound2(t *testing.T) { score(t, round2, expect.Record{Right: 12, Of: 12}) }

func TestDistributedIncidentsRound3(t *testing.T) { score(t, round3, expect.Record{Right: 10, Of: 11}) }

func TestDistributedTiDBIncidents(t *testing.T) {
	playTiDBIncidents(t, tidbIncidents, judgeScore(t, tidbIncidents, expect.Record{Right: 5, Of: 5}))
}

func score(t *testing.T, all map[string]incident, recorded expect.Record) {
	playIncidents(t, incidentNode, all, batchSize, judgeScore(t, all, recorded))
}

func judgeScore(t *testing.T, all map[string]incident, recorded expect.Record) func(map[string]string) {
	var causes int
	for _, in := range all {
		if in.cause != nil {
			causes++
		}
	}

	require.Equal(t, recorded.Of, causes, "the incidents have changed: run them, and record the new score")
	return func(verdicts map[string]string) {
		s := expect.ScoreOf(verdicts)
		t.Logf("score of %s, whose record is %d of %d\n%s", t.Name(), recorded.Right, recorded.Of, s)
		require.NoError(t, s.Check(recorded))
	}
}
