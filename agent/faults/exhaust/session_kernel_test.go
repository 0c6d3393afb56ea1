//go:build kernel

package exhaust

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// tables are those of a server under test, as its engine writes them: the account may
// lock the first.
type tables struct {
	*dbserver.Server
	orders, others string
}

// options are those of a server in the Debian tree: this machine itself in the virtual
// machine, elsewhere MOORING_ROOTFS.
func options(t *testing.T, name string, args ...string) dbserver.Options {
	o := dbserver.Options{
		Root:    os.Getenv("MOORING_ROOTFS"),
		Dir:     "/srv/test/" + name,
		Address: "127.0.0.1",
		Port:    int(dbserver.Port(t)),
		Args:    args,
	}
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(filepath.Join("/", o.Root, o.Dir))) })
	return o
}

func postgres(t *testing.T) tables {
	s, err := dbserver.StartPostgres(t.Context(), options(t, "locked-pg", "-c", "dynamic_shared_memory_type=mmap"))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	db := tables{s, `"Sh op"."or""ders"`, `"Sh op".others`}
	db.ask(t, "CREATE ROLE mooring LOGIN PASSWORD '"+secret+"' CONNECTION LIMIT 3; GRANT pg_read_all_stats TO mooring; "+
		`CREATE SCHEMA "Sh op"; CREATE TABLE "Sh op"."or""ders" AS SELECT 1 AS n; CREATE TABLE "Sh op".others AS SELECT 1 AS n; `+
		`GRANT USAGE ON SCHEMA "Sh op" TO mooring; GRANT UPDATE ON "Sh op"."or""ders" TO mooring`)
	hba := "local all mooring scram-sha-256\nlocal all all trust\nhost all all all trust\nhost replication all all trust\n"
	require.NoError(t, os.WriteFile(filepath.Join("/", s.Root, s.Dir, "pg_hba.conf"), []byte(hba), 0o644))
	db.ask(t, "SELECT pg_reload_conf()")
	return db
}

// mariaAccounts has one for TCP too, which the agent uses if a slow machine takes too long to reach the unix socket.
const mariaAccounts = "mooring@localhost, mooring@'127.0.0.1'"

func mariaDB(t *testing.T) tables {
	s, err := dbserver.StartMariaDB(t.Context(), options(t, "locked-maria"))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	db := tables{s, "`Sh op`.`or\"ders`", "`Sh op`.others"}
	db.ask(t, "FLUSH PRIVILEGES; CREATE USER root@'127.0.0.1'; GRANT ALL ON *.* TO root@'127.0.0.1' WITH GRANT OPTION; CREATE DATABASE `Sh op`; CREATE DATABASE private; "+
		"CREATE TABLE "+db.orders+" ENGINE=InnoDB AS SELECT 1 AS n; CREATE TABLE "+db.others+
		" ENGINE=InnoDB AS SELECT 1 AS n; CREATE TABLE private.others (n int); "+
		"CREATE USER mooring@localhost IDENTIFIED BY '"+secret+"', mooring@'127.0.0.1' IDENTIFIED BY '"+secret+"'; "+
		"GRANT PROCESS ON *.* TO "+mariaAccounts+"; GRANT SELECT, LOCK TABLES, TRIGGER ON `Sh op`.* TO "+mariaAccounts)
	return db
}

func (s tables) ask(t *testing.T, sql string) string {
	t.Helper()
	out, err := s.Query(t.Context(), sql)
	require.NoError(t, err)
	return out
}

// begin has a client carry out a statement in a session of its own.
func (s tables) begin(t *testing.T, sql string) <-chan error {
	done := make(chan error, 1)
	go func() {
		_, err := s.Query(context.WithoutCancel(t.Context()), sql)
		done <- err
	}()
	return done
}

func (s tables) rule(resource change.Resource) change.LoadRule {
	return change.LoadRule{
		Resource: resource, PID: s.PID, Life: s.PID, Deadline: bootTime() + 3*atLength,
		Schema: "Sh op", Table: `or"ders`, Count: 2, Rate: 20,
	}
}

// refuses applies a rule that cannot be, and returns why.
func (s tables) refuses(t *testing.T, r change.LoadRule, as Logins) error {
	t.Helper()
	h := New("/proc")
	c := change.Change{Class: change.Load, Load: &r}
	h.Logins = as
	require.NoError(t, h.Apply(c))
	go renewing(t.Context(), h)
	err := h.AwaitLogin(c)
	require.Error(t, err)
	require.NoError(t, h.Revert(c))
	return err
}

// requireDone wants a statement that is carried out by then.
func requireDone(t *testing.T, done <-chan error, within time.Duration, why string) {
	t.Helper()
	select {
	case err := <-done:
		require.NoError(t, err)
	case <-time.After(within):
		require.Fail(t, "the statement still waits", why)
	}
}

func requireWaits(t *testing.T, done <-chan error, during time.Duration) {
	t.Helper()
	select {
	case err := <-done:
		require.Fail(t, "the statement does not wait", "%v", err)
	case <-time.After(during):
	}
}

func TestSessionsInPostgres(t *testing.T) {
	db := postgres(t)
	db.locks(t)
	t.Run("what would lock the server's own tables is refused", func(t *testing.T) {
		db.ask(t, `CREATE VIEW "Sh op".sessions AS SELECT * FROM pg_stat_activity; GRANT ALL ON "Sh op".sessions TO mooring`)
		r := db.rule(change.Lock)
		r.Table = "sessions"
		require.ErrorContains(t, db.refuses(t, r, logins), "specify a")
		r.Schema = "pg_catalog"
		r.Table = "pg_database"
		require.ErrorContains(t, db.refuses(t, r, logins), "could block the server itself")
	})
	t.Run("a lock that a replica would take is refused, and ends when one appears", func(t *testing.T) {
		r := db.rule(change.Lock)
		r.Exclusive = true
		db.ask(t, "SELECT pg_create_physical_replication_slot('east')")
		require.ErrorContains(t, db.refuses(t, r, logins), "the replicas of this server (slot east)")
		db.ask(t, "SELECT pg_drop_replication_slot('east')")

		h, fault := begin(t, &r)
		received := filepath.Join(db.Dir, "received")
		require.NoError(t, os.Mkdir(filepath.Join("/", db.Root, received), 0o700))
		stream, err := dbserver.Command(t.Context(), db.Root, "", "pg_receivewal", "-h", db.Address, "-p", strconv.Itoa(db.Port), "-U",
			"postgres", "-D", received)
		require.NoError(t, err)
		stream.SysProcAttr.Pdeathsig = syscall.SIGKILL
		require.NoError(t, dbserver.Launch(stream.Start))
		defer func() { _ = stream.Process.Kill(); _ = stream.Wait() }()
		require.Eventually(t, func() bool { return strings.Contains(h.Ended(fault), "(one is connected)") }, 45*time.Second,
			100*time.Millisecond)
		require.ErrorContains(t, db.refuses(t, r, logins), "the replicas of this server (one is connected)")
	})
	t.Run("no more sessions than the account may have", func(t *testing.T) {
		r := db.rule(change.Statements)
		r.Count = 4
		require.ErrorContains(t, db.refuses(t, r, logins), "only 3 more sessions")
	})
	db.asked(t, "SELECT count(*) FROM pg_stat_activity WHERE usename = 'mooring'")
}

func TestSessionsInMariaDB(t *testing.T) {
	db := mariaDB(t)
	db.locks(t)
	t.Run("what would lock other tables is refused", func(t *testing.T) {
		db.ask(t, "CREATE VIEW `Sh op`.v AS SELECT * FROM "+db.others+"; CREATE TRIGGER `Sh op`.t AFTER INSERT ON "+db.others+
			" FOR EACH ROW INSERT INTO "+db.orders+" VALUES (1)")
		r := db.rule(change.Lock)
		r.Table = "v"
		require.ErrorContains(t, db.refuses(t, r, logins), "a view")
		r.Table = "others"
		r.Exclusive = true
		require.ErrorContains(t, db.refuses(t, r, logins), "a table with triggers")
		db.ask(t, "REVOKE TRIGGER ON `Sh op`.* FROM "+mariaAccounts)
		require.ErrorContains(t, db.refuses(t, r, logins), "grant TRIGGER on it")
		r.Exclusive = false
		h, fault := begin(t, &r)
		requireDone(t, db.begin(t, "UPDATE "+db.orders+" SET n = n + 1"), 10*time.Second, "a lock that lets others read is for one table")
		require.NoError(t, h.Revert(fault))
	})
	db.asked(t, "SELECT count(*) FROM information_schema.processlist WHERE user = 'mooring'")
}

func TestSessionsInRedis(t *testing.T) {
	s, err := dbserver.StartRedis(t.Context(),
		options(t, "asked-redis", strings.Fields("--user mooring on >"+secret+" +auth +ping +info")...))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	db := tables{Server: s}
	for heavy, command := range map[bool]string{false: "ping", true: "info"} {
		r := db.rule(change.Statements)
		r.Heavy = heavy
		h, fault := begin(t, &r)
		require.Eventually(t, func() bool {
			hits, err := h.Hits(fault)
			return err == nil && hits >= 20
		}, 45*time.Second, 100*time.Millisecond)
		require.Zero(t, h.Failed(fault))
		require.Equal(t, 2, strings.Count(db.ask(t, "CLIENT LIST"), "cmd="+command+" user=mooring"))
		require.NoError(t, h.Revert(fault))
	}
}

// locks has statements wait for a table, and ends that in each way.
func (s tables) locks(t *testing.T) {
	read := "SELECT * FROM " + s.orders
	write := "UPDATE " + s.orders + " SET n = n + 1"
	r := s.rule(change.Lock)
	h, fault := begin(t, &r)
	writer := s.begin(t, write)
	require.EventuallyWithT(t, func(t *assert.CollectT) {
		hits, err := h.Hits(fault)
		require.NoError(t, err)
		require.EqualValues(t, 2, hits, "the lock, and the statement that waits for it; %s", h.Ended(fault))
	}, 45*time.Second, 100*time.Millisecond)
	requireDone(t, s.begin(t, read), 10*time.Second, "only writes are to")
	requireDone(t, s.begin(t, "UPDATE "+s.others+" SET n = n + 1"), 10*time.Second, "another table is free")
	requireWaits(t, writer, 0)
	requireNoSecret(t, r)
	require.NoError(t, h.Revert(fault))
	requireDone(t, writer, 2*time.Second, "the fault is over")
	left, err := h.Remains(fault)
	require.NoError(t, err)
	require.Empty(t, left)

	t.Run("reads wait as well, until the agent is killed", func(t *testing.T) {
		r := s.rule(change.Lock)
		r.Exclusive = true
		a := run(t, "agent", encode(t, r), "")
		reader := s.begin(t, read)
		requireWaits(t, reader, 3*time.Second)
		a.kill()
		requireDone(t, reader, 2*time.Second, "the agent is gone")
	})
	t.Run("until the deadline", func(t *testing.T) {
		r := s.rule(change.Lock)
		r.Deadline = bootTime() + 8*time.Second
		run(t, "agent", encode(t, r), "")
		writer := s.begin(t, write)
		requireWaits(t, writer, r.Deadline-bootTime()-time.Second)
		requireDone(t, writer, 3*time.Second, "the deadline has passed")
	})
	t.Run("a table in use is left to its users", func(t *testing.T) {
		sleep := map[bool]string{true: "pg_sleep", false: "sleep"}[strings.HasPrefix(s.orders, `"`)]
		long := s.begin(t, "BEGIN; "+write+"; SELECT "+sleep+"(6); COMMIT")
		sleepers := map[string]string{
			"pg_sleep": "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'",
			"sleep":    "SELECT count(*) FROM information_schema.processlist WHERE state = 'User sleep'",
		}[sleep]
		require.Eventually(t, func() bool { return s.ask(t, sleepers) == "1" }, time.Minute, 50*time.Millisecond)
		require.ErrorContains(t, s.refuses(t, s.rule(change.Lock), logins), "other sessions used")
		requireWaits(t, long, 0)
		requireDone(t, long, 20*time.Second, "nothing is in its way")
	})
	t.Run("a table that the account may not lock", func(t *testing.T) {
		r := s.rule(change.Lock)
		r.Schema = map[bool]string{true: "Sh op", false: "private"}[strings.HasPrefix(s.orders, `"`)]
		r.Table = "others"
		require.ErrorContains(t, s.refuses(t, r, logins), "grant UPDATE on it")
	})
	t.Run("a login that is refused is tried once", func(t *testing.T) {
		wrong := &account{password: "wrong"}
		require.ErrorContains(t, s.refuses(t, s.rule(change.Statements), wrong), refused)
		require.Equal(t, 1, wrong.refused)
	})
}

// requireNoSecret looks where others could read what a load was started with.
func requireNoSecret(t *testing.T, r change.LoadRule) {
	t.Helper()
	pids, err := findProcesses("/proc", encodeRule(r))
	require.NoError(t, err)
	require.Len(t, pids, 1)
	for _, file := range []string{"cmdline", "environ"} {
		b, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pids[0], file))
		require.NoError(t, err)
		require.NotContains(t, string(b), secret)
	}
}

// asked has sessions ask the server, which tells by count how many there are.
func (s tables) asked(t *testing.T, count string) {
	for _, heavy := range []bool{false, true} {
		r := s.rule(change.Statements)
		r.Heavy = heavy
		begun := time.Now()
		h, fault := begin(t, &r)
		require.Eventually(t, func() bool {
			hits, err := h.Hits(fault)
			require.NoError(t, err)
			require.LessOrEqual(t, hits, uint64(20*time.Since(begun).Seconds())+3, "no more than was asked for")
			return hits >= 20 || heavy && hits+h.Failed(fault) >= 5
		}, atLength, 100*time.Millisecond)
		require.Equal(t, "2", s.ask(t, count))
		if !heavy { // which an emulated processor may not finish in time
			require.Zero(t, h.Failed(fault))
		}

		require.NoError(t, h.Revert(fault))
		require.Eventually(t, func() bool { return s.ask(t, count) == "0" }, 45*time.Second, 100*time.Millisecond)
	}

	a := run(t, "agent", encode(t, s.rule(change.Statements)), "")
	require.Equal(t, "2", s.ask(t, count))
	a.kill()
	require.Eventually(t, func() bool { return s.ask(t, count) == "0" }, 45*time.Second, 100*time.Millisecond)
}
