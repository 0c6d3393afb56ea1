package activeprobe

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

func measuredDigest(text string, since time.Time, calls uint64) state.Digest {
	return state.Digest{
		ID:       fmt.Sprintf("%016x", sqltext.Key(sqltext.MySQL|sqltext.Complete, []byte(text))),
		Since:    since,
		Duration: state.Distribution{Count: calls},
	}
}

func TestADigestIsMooringsUntilAnotherClientUsesIt(t *testing.T) {
	start := time.Now()
	for name, c := range map[string]struct {
		since time.Time
		calls uint64
	}{
		"new":                 {start, 1},
		"of an earlier agent": {start.Add(-time.Hour), 5000},
	} {
		own := newOwnDigests(start)
		own.record(sqltext.MySQL|sqltext.Complete, []byte("/* mooring */ SELECT a FROM t WHERE b = ? AND c IN (?, ?, ?)"))
		measured := []state.Digest{
			measuredDigest("/* mooring */ SELECT 1 FROM orders", start, 1),
			measuredDigest("SELECT a FROM t WHERE b = 'x' AND c IN ('a', 'b', '')", c.since, c.calls),
		}
		require.Equal(t, []string{measured[1].ID}, own.among(measured), name)

		measured[1].Duration.Count += 100
		require.Empty(t, own.among(measured), name)
	}
}

func TestPlansDoNotDisplaceTheProbesDigests(t *testing.T) {
	own := newOwnDigests(time.Now())
	for i := range 3 * maxDigests {
		own.record(sqltext.MySQL|sqltext.Complete, []byte("SELECT @@read_only"))
		own.record(sqltext.MySQL|sqltext.Complete, []byte("EXPLAIN SELECT "+strings.Repeat("x", 1+i)))
	}
	require.Len(t, own.byID, maxDigests)
	require.Len(t, own.among([]state.Digest{measuredDigest("SELECT @@read_only", time.Now(), 3*maxDigests)}), 1)
}

func TestTheStatementsOfALoginAreRecorded(t *testing.T) {
	own := newOwnDigests(time.Now())
	server := speakMySQL("8.4.0", saying{
		"SELECT VERSION()": {rows: [][]string{{"VERSION()"}, {"8.4.0"}}},
		"SET SESSION":      {},
	})
	s, err := loginMySQL(served(t, server), Target{own: own}, &Login{Username: "mooring", Password: []byte("pass word")})
	require.NoError(t, err)
	defer s.Close()

	require.Len(t, own.among([]state.Digest{
		measuredDigest("SELECT VERSION()", time.Now(), 1),
		measuredDigest("SET SESSION autocommit=1", time.Now(), 1),
	}), 2)
}

func TestAPreparedStatementOfPostgreSQLIsRecorded(t *testing.T) {
	own := newOwnDigests(time.Now())
	s := newPostgres(nil, Target{own: own})
	s.recordOwn([]byte("/* mooring */ PREPARE page (oid, bool) AS\nSELECT relname FROM pg_class WHERE oid > $1"))
	s.recordOwn([]byte("/* mooring */ EXECUTE page (0, true)"))

	key := sqltext.Key(sqltext.PostgreSQL|sqltext.Complete, []byte("SELECT relname FROM pg_class WHERE oid > $1"))
	require.Len(t, own.among([]state.Digest{{ID: fmt.Sprintf("%016x", key)}}), 1)
}
