//go:build servers

package inspection

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
)

const (
	largeTables   = 10_000
	largeAccounts = 1_000
)

// largeLimit is a memory limit whose share lets MariaDB open all tables.
const largeLimit = 16 << 30

// latencies sends a lookup every two milliseconds until done is closed.
func latencies(t *testing.T, client *activeprobe.Session, done <-chan struct{}) (all []time.Duration) {
	for {
		select {
		case <-done:
			return all
		case <-time.After(2 * time.Millisecond):
		}
		start := time.Now()
		_, err := client.Ask("SELECT a FROM t1 WHERE id = 1")
		require.NoError(t, err)
		all = append(all, time.Since(start))
	}
}

func percentile(all []time.Duration, p int) time.Duration {
	slices.Sort(all)
	return all[len(all)*p/100]
}

// latest waits for the inspection that is due, and requests no other.
func (s *server) latest() *agentpb.InspectReply {
	for {
		if reply := s.Request(s.t.Context(), &s.snapshot().Instances[0].Instance, &agentpb.InspectRequest{}); !reply.Running {
			return reply
		}
	}
}

// compareLatency logs a client's latency during the first inspection, and in the pauses before and after it.
func (s *server) compareLatency(client *activeprobe.Session) {
	const pause = 10 * time.Second
	idle := func() []time.Duration {
		done := make(chan struct{})
		time.AfterFunc(pause, func() { close(done) })
		return latencies(s.t, client, done)
	}
	before := idle()
	s.track()
	s.set(setting{limit: largeLimit})
	var reply *agentpb.InspectReply
	done := make(chan struct{})
	start := time.Now()
	go func() {
		defer close(done)
		reply = s.latest()
	}()
	during := latencies(s.t, client, done)
	took := time.Since(start)
	after := idle()
	for _, name := range []string{"primary-keys", "duplicate-indexes", "no-password", "sequences", "bloat"} {
		require.False(s.t, checkOf(s.t, reply, name).Incomplete, "%v", checkOf(s.t, reply, name))
	}

	require.Regexp(s.t, `checked 1000\d tables`, checkOf(s.t, reply, "primary-keys").Summary)
	for _, p := range []int{50, 99} {
		s.t.Logf("p%d is %v before, %v during %v, and %v after: %.2fx", p, percentile(before, p), percentile(during, p),
			took.Round(time.Second), percentile(after, p),
			float64(percentile(during, p))/float64(percentile(slices.Concat(before, after), p)))
	}
}

// repeat runs a statement for each number in a range. In PostgreSQL, it commits them in batches.
func (s *server) repeat(from, to int, statement string) {
	const batch = 200
	for ; from < to; from += batch {
		var script strings.Builder
		for n := from; n < min(to, from+batch); n++ {
			script.WriteString(strings.ReplaceAll(statement, "#", fmt.Sprint(n)) + ";")
		}
		if s.engine == state.PostgreSQL {
			s.run(s.t, "DO $$ BEGIN "+script.String()+" END $$")
		} else {
			s.run(s.t, script.String())
		}
	}
}

func startLargePostgres(t *testing.T) *server {
	s, setRules := startPostgres(t, "fsync=off", "autovacuum=off")
	s.grant("inspection/postgresql.sql")
	setRules("")
	return s
}

func TestLargePostgreSQL(t *testing.T) {
	s := startLargePostgres(t)
	s.repeat(0, largeTables, "CREATE TABLE t# (id serial PRIMARY KEY, a int REFERENCES t#); CREATE INDEX ON t# (a)")
	s.repeat(0, largeAccounts, "CREATE USER u#")
	s.run(t, "ANALYZE pg_class, pg_index, pg_constraint, pg_depend, pg_sequence, pg_attrdef, pg_attribute; CHECKPOINT")
	s.compareLatency(s.admin)
}

func TestLargeMariaDB(t *testing.T) {
	s := startMariaDB(t, "--innodb-flush-log-at-trx-commit=0", "--innodb-file-per-table=0", "--sync-frm=0", "--userstat", "--debug-no-sync")
	s.grant("inspection/mariadb.sql")
	s.run(t, "CREATE DATABASE shop; USE shop")
	s.repeat(0, largeTables, "CREATE TABLE t# (id int PRIMARY KEY AUTO_INCREMENT, a int, KEY (a))")
	s.repeat(0, largeAccounts, "CREATE USER u# IDENTIFIED BY 'x'")
	s.compareLatency(s.admin)
}

// Partitioned tables have no files, so that they are quick to create.
func TestLargeServerIsCut(t *testing.T) {
	s := startLargePostgres(t)
	s.repeat(0, 10*largeTables, "CREATE TABLE t# (id int) PARTITION BY HASH (id)")
	s.repeat(0, 10*largeAccounts, "CREATE USER u#")
	s.track()
	reply := s.latest()
	for check, message := range map[string]string{
		"duplicate-indexes": "more than 20000 tables, and the rest was cut",
		"superuser-logins":  "more than 5000 accounts, and the rest was cut",
	} {
		require.Equal(t, agentpb.CheckUnknown, checkOf(t, reply, check).Result)
		require.Contains(t, checkOf(t, reply, check).Summary, message)
	}

	keyless := checkOf(t, reply, "primary-keys")
	require.Equal(t, agentpb.CheckFailed, keyless.Result, "what was read still counts")
	require.Len(t, keyless.Items, 100)
}
