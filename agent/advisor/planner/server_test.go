package planner

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"flag"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/database/budget"
	"github.com/mooring-dev/mooring/agent/database/reply"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

var recordFrom = flag.String("record", "", "record the answers of a new, disposable server at this `address`, "+
	"whose administrator has no password (MongoDB: root, any); select its engine with -run")

// exchange is a request with a real server's answer.
type exchange struct {
	Database string `json:",omitempty"`
	Words    []string
	Rows     [][]string           `json:",omitempty"`
	Failure  *activeprobe.Failure `json:",omitempty"`
}

// server replays the answers in a file, by test. With -record, it asks a real server and replaces the file.
type server struct {
	engine  state.Engine
	address string
	answers map[string][]exchange
	// admin is nil in a replay.
	admin *activeprobe.Session
	allowance
}

// allowance is a Budget that does not depend on the machine's speed.
type allowance struct {
	memory int64
	spent  bool
}

func (a *allowance) Memory() int64 { return cmp.Or(a.memory, 1<<30) }

func (a *allowance) Headroom() int64 { return a.Memory() }

func (a *allowance) Afford(time.Duration) error {
	if a.spent {
		return &budget.Declined{}
	}
	return nil
}

func openServer(t *testing.T, name string, e state.Engine) *server {
	s := &server{engine: e, address: *recordFrom, answers: map[string][]exchange{}}
	path := "testdata/" + name + ".json.gz"
	if *recordFrom == "" {
		f, err := os.Open(path)
		require.NoError(t, err)
		defer f.Close()
		r, err := gzip.NewReader(f)
		require.NoError(t, err)
		require.NoError(t, json.NewDecoder(r).Decode(&s.answers))
		return s
	}

	s.setUp(t)
	t.Cleanup(func() {
		var data bytes.Buffer
		w := gzip.NewWriter(&data)
		require.NoError(t, json.NewEncoder(w).Encode(s.answers))
		require.NoError(t, w.Close())
		require.NoError(t, os.WriteFile(path, data.Bytes(), 0o644))
	})
	return s
}

func (s *server) login(user, password, database string) (*activeprobe.Session, error) {
	loan := activeprobe.Loan{
		Target: activeprobe.Target{Engine: s.engine, Spec: state.ProbeSpec{Database: database}},
		Login:  activeprobe.Login{Username: user, Password: []byte(password)},
	}
	return loan.OpenWith(context.Background(), func(context.Context, activeprobe.Target) (net.Conn, error) {
		return net.Dial("tcp", s.address)
	})
}

// setUp creates the database shop, and an account with the shipped scripts.
func (s *server) setUp(t *testing.T) {
	if s.engine == state.MongoDB {
		s.setUpMongoDB(t)
		return
	}

	user := "root"
	script := "mysql.sql"
	schema := "mysql.sql"
	switch s.engine {
	case state.PostgreSQL:
		user = "postgres"
		script = "postgresql.sql"
		schema = "postgresql.sql"
	case state.TiDB:
		script = "tidb.sql"
	}

	var err error
	s.admin, err = s.login(user, "", "")
	require.NoError(t, err)
	s.run(t, "CREATE DATABASE shop")
	require.NoError(t, s.admin.Close())
	s.admin, err = s.login(user, "", "shop")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.admin.Close()) })
	if s.engine == state.PostgreSQL {
		s.run(t, "SET statement_timeout = 0")
	} else if s.engine == state.MariaDB {
		s.run(t, "SET max_statement_time = 0")
	} else {
		s.run(t, "SET max_execution_time = 0")
	}

	for _, path := range []string{"testdata/" + schema, "../../../deploy/probes/" + script, "../../../deploy/probes/plans/" + script} {
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		s.run(t, dbserver.WithPassword(string(text), "own secret"))
	}
}

// setUpMongoDB needs an account root with the password "any", because the agent's client always logs in.
func (s *server) setUpMongoDB(t *testing.T) {
	var err error
	s.admin, err = s.login("root", "any", "")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.admin.Close()) })
	for _, command := range []string{
		`{"createUser": "mooring", "pwd": "own secret", "roles": ["clusterMonitor"]}`,
		`{"insert": "carts", "documents": [{"owner": 1, "item": 1}]}`,
		`{"createIndexes": "carts", "indexes": [{"key": {"owner": 1}, "name": "owner"}]}`,
	} {
		_, err := s.admin.Ask(command)
		require.NoError(t, err)
	}
}

// run changes the server. A replay needs no change.
func (s *server) run(t *testing.T, script string) {
	t.Helper()
	if s.admin == nil || script == "" {
		return
	}

	statements := sqltext.Split(s.dialect()|sqltext.SafeCharset, []byte(script))
	if statements == nil {
		statements = [][]byte{[]byte(script)}
	}

	for _, statement := range statements {
		_, err := s.admin.Ask(string(statement))
		require.NoError(t, err, "%s", statement)
	}
}

func (s *server) dialect() sqltext.Dialect {
	return sqlshape.DialectOf(s.engine) | sqltext.Complete
}

// planner fails the test if a request differs from the recorded one.
func (s *server) planner(t *testing.T) *Planner {
	p := New(s.engine, &s.allowance, func(database string) (activeprobe.Conn, error) {
		c := &conn{server: s, t: t, database: database}
		if s.admin != nil {
			var err error
			c.live, err = s.login("mooring", "own secret", database)
			require.NoError(t, err)
		}
		return c, nil
	})
	t.Cleanup(p.Close)
	return p
}

type conn struct {
	*server
	t        *testing.T
	database string
	live     *activeprobe.Session
}

func (c *conn) Ask(words ...string) (reply.Rows, error) {
	name := c.t.Name()
	x := exchange{Database: c.database, Words: words}
	if c.live != nil {
		var err error

		x.Rows, err = reply.Query[[]string](c.live, words...)
		if err != nil {
			x.Failure = serverFailure(err)
			c.t.Logf("%v: %s", err, strings.Join(words, " | "))
		}

		c.answers[name] = append(c.answers[name], x)
	} else {
		require.NotEmpty(c.t, c.answers[name], "record again: the server was not asked %q", words)
		x = c.answers[name][0]
		c.answers[name] = c.answers[name][1:]
		require.Equal(c.t, append(x.Words, x.Database), append(words, c.database), "record again after changing a query")
	}
	if x.Failure != nil {
		return reply.Rows{}, x.Failure
	}
	return reply.Of(x.Rows...), nil
}

func (c *conn) Close() error {
	if c.live == nil {
		return nil
	}
	return c.live.Close()
}

// statement describes a call as the agent would. Without a sample, it has only the digest's text.
func (s *server) statement(c planCase) Statement {
	const digestBytes = 1024
	x := Statement{Normalized: string(sqltext.AppendShortened(nil, s.dialect(), []byte(c.sql), digestBytes))}
	x.Usage = c.usage
	if !c.noSample {
		x.Sample = c.sql
		x.Types = c.types
		x.Database = cmp.Or(c.database, "shop")
	}
	return x
}
