//go:build kernel

package monitor

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/statements/digest"
	"github.com/mooring-dev/mooring/agent/statements/record"
	"github.com/mooring-dev/mooring/bpf/probe"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// auditLab audits the writes of one real server.
type auditLab struct {
	*testing.T
	*Probe
	id      string
	db      *dbserver.Database
	records *Records
	stream  *record.Subscription
}

func TestAuditOfRealSessions(t *testing.T) {
	p := NewProbe()
	p.Open(t.Context(), cmp.Or(os.Getenv("MOORING_TEST_MODES"), "auto"))
	require.NotNil(t, p.timer, p.status.Detail)
	defer func() { require.NoError(t, p.Close()) }()
	for _, tt := range []struct {
		engine state.Engine
		start  func(testing.TB, string, uint16, string, ...string) *dbserver.Database
		run    func(*auditLab)
	}{
		{state.PostgreSQL, dbserver.Postgres, (*auditLab).postgres},
		{state.MariaDB, dbserver.MariaDB, (*auditLab).mariaDB},
		{state.Redis, dbserver.Redis, (*auditLab).redis},
	} {
		t.Run(string(tt.engine), func(t *testing.T) {
			l := &auditLab{T: t, Probe: p, id: string(tt.engine), records: NewRecords(p, "n1", nil, "", slog.Default())}
			l.db = tt.start(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
			l.watch(tt.engine)
			tt.run(l)
		})
	}
}

func (l *auditLab) watch(engine state.Engine) {
	d := dialectOf(engine)
	server := digest.Server{ID: l.id, Lexer: d, WholeLexer: d.complete(), Top: digest.DefaultTop, Audit: state.AuditWrite}
	require.NoError(l, l.digests.Watch([]digest.Server{server}))
	l.records.recorder.Watch(map[string]record.Origin{l.id: {}})
	stream, cancel := l.records.recorder.Subscribe(l.id, nil)
	l.stream = stream
	l.Cleanup(cancel)
	require.NoError(l, l.timer.Set([]probe.Watched{{
		ID: l.id, Protocol: protocolOf(engine), Ports: []uint16{l.db.Port}, Audit: probe.AuditWrite,
		CgroupID: dbserver.CgroupID(l, l.db.Cgroup), PIDs: dbserver.PIDs(l, l.db.Cgroup),
	}}))
}

func (l *auditLab) readEvents() {
	done := make(chan struct{})
	go func() { l.records.Run(l.Context()); close(done) }()
	l.Cleanup(func() { <-done })
}

// nextDelete waits for the next record of a DELETE.
func (l *auditLab) nextDelete() record.Record {
	for {
		select {
		case d := <-l.stream.C:
			require.NotContains(l, fmt.Sprint(d), "secret")
			if strings.Contains(d.Statement, "delete") {
				return d.Record
			}
		case <-time.After(time.Minute):
			l.Fatal("no record of the DELETE")
		}
	}
}

func (l *auditLab) requireCalls(want map[string]uint64) {
	require.EventuallyWithT(l, func(c *assert.CollectT) {
		all, err := l.digests.Tick()
		require.NoError(c, err)
		got := map[string]uint64{}
		for _, d := range all[l.id] {
			assert.NotContains(c, d.Text, "secret")
			got[d.Text] += d.Calls()
		}
		assert.Subset(c, got, want)
	}, 45*time.Second, 50*time.Millisecond)
}

// severalStatements also runs before any text is known, because no events are read until it ends.
func (l *auditLab) severalStatements(exec func(string)) {
	exec("create table t (a int)")
	for range 50 {
		exec("update t set a = 1; update t set a = 2; update t set a = 3")
		exec("begin; insert into t values (1); commit")
	}

	exec("select 1")
	l.readEvents()
	l.requireCalls(map[string]uint64{"update t set a = ?": 150, "insert into t values (?)": 50, "commit": 50})
	require.EqualValues(l, 200, l.digests.Totals(l.id).ExtraStatements)
	transactions, err := l.timer.Transactions(l.id)
	require.NoError(l, err)
	require.Len(l, transactions, 1)
	require.Equal(l, "commit 50", fmt.Sprint(transactions[0].Outcome, " ", transactions[0].Count))
}

func (l *auditLab) postgres() {
	c, err := pgconn.Connect(l.Context(), "postgres://postgres@"+l.db.Address()+"?sslmode=disable&application_name=pay")
	require.NoError(l, err)
	defer c.Close(l.Context())
	exec := func(text string) {
		err := c.Exec(l.Context(), text).Close()
		require.Equal(l, strings.Contains(text, "secret"), err != nil, "%s: %v", text, err)
	}
	l.severalStatements(exec)
	exec("create role a superuser; create role b superuser")
	for range 2 { // the kernel knows the texts in the second round
		for _, tt := range [][2]string{
			{"set role A", "a pay"}, {"set role 'b'", "b pay"}, {"set role 'a'", "a pay"}, {"set role 'secret'", "a pay"},
			{"begin|set local role b", "b pay"}, {"commit", "a pay"}, {"begin|set role b|rollback", "a pay"},
			{"begin|set role b|select 'secret'::int|commit", "a pay"}, {"begin|set role b|commit", "b pay"},
			{"begin|savepoint s|set role a|rollback to s|commit", "? pay"}, {"set session authorization a", "a pay"},
			{"set role b; set application_name = 'job'", "b job"}, {"reset role", "a job"}, {"discard all", " pay"},
		} {
			for text := range strings.SplitSeq(tt[0]+"|delete from t", "|") {
				exec(text)
			}
			r := l.nextDelete()
			require.Equal(l, "postgres "+tt[1], r.User+" "+r.Role+" "+r.Application, tt[0])
		}

		exec("begin; set local role a; delete from t; commit")
		require.Equal(l, "a", l.nextDelete().Role)
		require.NoError(l, c.ExecParams(l.Context(), "set role b", nil, nil, nil, nil).Read().Err)
		exec("prepare s(int) as delete from t where a = $1")
		exec("prepare s as select 'secret'")
		exec("execute s(1)")
		r := l.nextDelete()
		require.Equal(l, "b: delete from t where a = ?", r.Role+": "+r.Statement)
	}
	l.requireCalls(map[string]uint64{"delete from t where a = ?": 2})
}

// dialMariaDB connects after sending a PROXY header. Each statement is followed by a ping, which ends its request.
func (l *auditLab) dialMariaDB(header string) (exec func(string)) {
	config := mysql.NewConfig()
	config.User = dbserver.MariaDBUser
	config.Passwd = dbserver.MariaDBUser
	config.DBName = "sbtest"
	config.MultiStatements = true
	config.Collation = "gbk_chinese_ci"
	config.ConnectionAttributes = "program_name:pay"
	config.DialFunc = func(context.Context, string, string) (net.Conn, error) {
		c, err := net.Dial("tcp", l.db.Address())
		if err == nil {
			_, err = io.WriteString(c, header)
		}
		return c, err
	}
	connector, err := mysql.NewConnector(config)
	require.NoError(l, err)
	db := sql.OpenDB(connector)
	l.Cleanup(func() { require.NoError(l, db.Close()) })
	return func(text string) {
		_, err := db.Exec(text)
		require.Equal(l, strings.Contains(text, "missing"), err != nil, "%s: %v", text, err)
		require.NoError(l, db.Ping())
	}
}

func (l *auditLab) mariaDB() {
	exec := l.dialMariaDB("")
	l.severalStatements(exec)
	l.db.MariaDB(l, "create database Branch; create table Branch.t (a int); create user sbtest identified by 'sbtest';"+
		"grant all on *.* to sbtest; set global proxy_protocol_networks = '127.0.0.1'", "--user=root", "--socket="+l.db.Socket)
	exec("create role a")
	exec("prepare s from 'select secret from missing'")
	for range 2 {
		for _, tt := range [][2]string{
			{"use Branch; set role a", "Branch a"}, {"use missing", "Branch a"}, {"set role NONE", "Branch NONE"},
			{"use `sbtest`", "sbtest NONE"},
		} {
			exec(tt[0])
			exec("delete from t")
			r := l.nextDelete()
			require.Equal(l, tt[1]+" pay", r.Database+" "+r.Role+" "+r.Application, tt[0])
		}
		for _, text := range []string{"select ''secret''", "delete from t where a = 7"} {
			exec("prepare s from '" + text + "'")
			exec("execute S")
		}
		require.Equal(l, "delete from t where a = ?", l.nextDelete().Statement)
	}
	exec("select '\xe5\x5c' as `\xbf\xcd\xbb\xa7`, 'secret'")
	l.requireCalls(map[string]uint64{"select ? as `客户`, ?": 1, "delete from t where a = ?": 2})

	l.db.MariaDB(l, "use Branch; delete from t") // by COM_INIT_DB
	require.Equal(l, "Branch", l.nextDelete().Database)
	for header, client := range map[string]string{
		"PROXY TCP6 2001:db8::5 ::1 7 3306\r\n":                                                  "[2001:db8::5]:7",
		"\r\n\r\n\x00\r\nQUIT\n\x21\x11\x00\x0c\xc0\x00\x02\x05\x7f\x00\x00\x01\x00\x07\x0c\xea": "192.0.2.5:7",
	} {
		l.dialMariaDB(header)("delete from t")
		r := l.nextDelete()
		require.Equal(l, client, r.Client)
		require.Contains(l, r.Proxy, "127.0.0.1:")
	}
}

func (l *auditLab) redis() {
	const hash = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db" // of "return 1"
	script := string(dialectOf(state.Redis).AppendNormalized(nil, wire.RESP("EVAL", "return 3", "0"), 64))
	l.readEvents()
	c, err := net.Dial("tcp", l.db.Address())
	require.NoError(l, err)
	defer c.Close()
	for _, command := range [][]string{
		{"EVAL", "return 1", "0"}, {"EVAL", "return 2", "0"}, {"EVALSHA", hash, "0"}, {"EVALSHA", hash, "1", "secret"},
		{"FUNCTION", "LOAD", "#!lua name=bank\nlocal function f() return 1 end\n" +
			"redis.register_function('debit', f) redis.register_function('audit', f)"},
		{"FCALL", "debit", "0"}, {"FCALL", "audit", "0"}, {"FCALL", "secret", "0"}, {"ARSET", "k", "0", "secret"},
	} {
		_, err := c.Write(wire.RESP(command...))
		require.NoError(l, err)
		_, err = c.Read(make([]byte, 512))
		require.NoError(l, err)
	}

	l.requireCalls(map[string]uint64{
		script: 2, "EVALSHA " + hash + " ?": 2, "FCALL debit ?": 1, "FCALL audit ?": 1, "FCALL …": 1, "ARSET ? ?": 1,
	})
}
