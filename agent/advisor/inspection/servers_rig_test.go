//go:build servers

package inspection

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/database/reply"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

const (
	loopback = "127.0.0.1"
	// password is that of the shipped scripts. secret is in the places that Mooring must not read.
	password = "own secret"
	secret   = "s3cr3t-value"
)

// server is a real server on loopback, with a Tracker that logs in as mooring.
type server struct {
	*node
	*dbserver.Server
	engine state.Engine
	admin  *activeprobe.Session
	// read has all that the server has answered to Mooring.
	readMu sync.Mutex
	read   strings.Builder
}

func options(t *testing.T, release string, args ...string) dbserver.Options {
	l, err := net.Listen("tcp", loopback+":0")
	require.NoError(t, err)
	require.NoError(t, l.Close())
	o := dbserver.Options{Address: loopback, Port: l.Addr().(*net.TCPAddr).Port, Dir: t.TempDir(), Args: args}
	if release != "" {
		o.Root, err = dbserver.Tree(release)
		require.NoError(t, err)
		o.Dir = fmt.Sprintf("/tmp/inspection-%d", o.Port)
		t.Cleanup(func() { require.NoError(t, os.RemoveAll(filepath.Join(o.Root, o.Dir))) })
	}
	return o
}

func newServer(t *testing.T, engine state.Engine, process *dbserver.Server, err error) *server {
	require.NoError(t, err)
	s := &server{node: &node{t: t}, Server: process, engine: engine}
	t.Cleanup(func() { _ = s.Server.Stop() })
	return s
}

func (s *server) open(user, password, database, from string) (*activeprobe.Session, error) {
	loan := activeprobe.Loan{
		Target: activeprobe.Target{Engine: s.engine, Spec: state.ProbeSpec{Database: database}},
		Login:  activeprobe.Login{Username: user, Password: []byte(password)},
	}
	return loan.OpenWith(context.Background(), func(context.Context, activeprobe.Target) (net.Conn, error) {
		d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
		return d.Dial("tcp", net.JoinHostPort(loopback, strconv.Itoa(s.Port)))
	})
}

func (s *server) loginAsAdmin(user, password, database string) {
	var err error
	s.admin, err = s.open(user, password, database, loopback)
	require.NoError(s.t, err)
	admin := s.admin
	s.t.Cleanup(func() { _ = admin.Close() })
}

// connect keeps a session open until the test ends, and reports its login as the statement probe would.
func (s *server) connect(t *testing.T, user, from string) {
	session, err := s.open(user, password, "", from)
	require.NoError(t, err)
	t.Cleanup(func() { _ = session.Close() })
	s.Login(testID, state.Session{User: user, Client: from + ":40000"}, time.Now())
}

type recorded struct {
	*activeprobe.Session
	s *server
}

func (r recorded) Ask(words ...string) (reply.Rows, error) {
	rows, err := r.Session.Ask(words...)
	r.s.readMu.Lock()
	defer r.s.readMu.Unlock()
	if r.s.read.Len() < 64<<20 {
		fmt.Fprintln(&r.s.read, rows)
	}
	if err != nil {
		r.s.t.Logf("%v: %.150q", err, words)
	}
	return rows, err
}

func (s *server) track() {
	s.node = startNode(s.t, s.engine, "", func(_ context.Context, _ *state.Instance, database string) (activeprobe.Conn, string, error) {
		session, err := s.open("mooring", password, database, loopback)
		if err != nil {
			return nil, "", err
		}
		return recorded{session, s}, "mooring", nil
	})
	s.set(setting{})
}

var (
	mongoCommand = regexp.MustCompile(`(?s)(?:runCommand|adminCommand)\((\{.*?\})\)`)
	redisWord    = regexp.MustCompile(`"[^"]*"|\S+`)
)

// run sends a script as the administrator.
func (s *server) run(t *testing.T, script string) {
	t.Helper()
	for _, words := range s.split(script) {
		_, err := s.admin.Ask(words...)
		require.NoError(t, err, "%s", words)
	}
}

func (s *server) split(script string) (commands [][]string) {
	switch s.engine {
	case state.MongoDB:
		for _, m := range mongoCommand.FindAllStringSubmatch(script, -1) {
			commands = append(commands, m[1:])
		}
		if script != "" && commands == nil {
			for line := range strings.Lines(script) {
				commands = append(commands, []string{line})
			}
		}
	case state.Redis:
		for line := range strings.Lines(script) {
			words := redisWord.FindAllString(line, -1)
			for i := range words {
				words[i] = strings.Trim(words[i], `"`)
			}
			if len(words) > 0 && words[0] != "#" {
				commands = append(commands, words)
			}
		}
	default:
		statements := sqltext.Split(sqlshape.DialectOf(s.engine)|sqltext.Complete|sqltext.SafeCharset, []byte(script))
		if statements == nil && script != "" {
			statements = [][]byte{[]byte(script)}
		}
		for _, statement := range statements {
			commands = append(commands, []string{string(statement)})
		}
	}
	return commands
}

// grant runs a shipped script. The tests connect over TCP, where the agent would use the socket.
func (s *server) grant(name string) {
	text, err := os.ReadFile("../../../deploy/probes/" + name)
	require.NoError(s.t, err)
	script := strings.ReplaceAll(dbserver.WithPassword(string(text), password), "mooring@localhost", "mooring@`127.0.0.1`")
	if s.engine == state.MariaDB {
		script = strings.Replace(script, "GRANT REPLICATION CLIENT", "GRANT REPLICA MONITOR", 1)
	}
	s.run(s.t, script)
}

// violation breaks one rule.
type violation struct {
	check, object string
	setting
	// sql and action break the rule. The item's own remedy repairs it, unless there is a fix or a repair.
	sql, fix       string
	action, repair func(t *testing.T)
	// innocent must not be reported.
	innocent []string
}

// await inspects until a check has a result, because servers reload and count with a delay.
func (s *server) await(t *testing.T, check, result string) (c *agentpb.CheckResult) {
	t.Helper()
	for deadline := time.Now().Add(40 * time.Second); time.Now().Before(deadline); time.Sleep(300 * time.Millisecond) {
		c = checkOf(t, s.inspect(), check)
		if c.Result == result {
			break
		}
	}
	if c.Result != result {
		t.Fatalf("want %s: %v", result, c)
	}
	return c
}

func (s *server) violate(violations []violation) {
	for _, v := range violations {
		s.t.Run(v.check+" "+v.object, func(t *testing.T) {
			s.set(v.setting)

			s.run(t, v.sql)
			if v.action != nil {
				v.action(t)
			}

			c := s.await(t, v.check, agentpb.CheckFailed)
			i := slices.IndexFunc(c.Items, func(item *agentpb.CheckItem) bool { return item.Object == v.object })
			require.GreaterOrEqual(t, i, 0, "%v", c)
			require.NotEmpty(t, c.Remedy)
			t.Logf("%s: %s: %s | %s", c.Summary, v.object, c.Items[i].Evidence, cmp.Or(c.Items[i].Remedy, c.Remedy))
			fill := strings.NewReplacer("COLUMNS", "id", "<password>", "'"+secret+"'", "[>password]", ">"+secret)
			for _, item := range c.Items {
				require.NotContains(t, v.innocent, item.Object)
				if fill.Replace(item.Remedy) != item.Remedy {
					_, err := s.admin.Ask(s.split(item.Remedy)[0]...)
					require.Error(t, err, "a placeholder must not run")
				}
				if v.fix == "" && v.repair == nil {
					s.run(t, fill.Replace(item.Remedy))
				}
			}

			s.run(t, v.fix)
			if v.repair != nil {
				v.repair(t)
			}

			s.await(t, v.check, agentpb.CheckPassed)
		})
	}
}

// requireDefaults names the checks that fail or are unknown on a new server. It ignores the one that depends on the date.
func (s *server) requireDefaults(failed, unknown []string) {
	s.t.Helper()
	reply := s.inspect()
	require.Empty(s.t, reply.Unavailable)
	reply.Checks = slices.DeleteFunc(reply.Checks, func(c *agentpb.CheckResult) bool { return c.Name == "supported-version" })
	require.Equal(s.t, failed, namesWith(reply, agentpb.CheckFailed), "%v", reply.Checks)
	require.Equal(s.t, unknown, namesWith(reply, agentpb.CheckUnknown), "%v", reply.Checks)
}

// hashes matches those of PostgreSQL, MySQL, Redis and MongoDB.
var hashes = regexp.MustCompile(`SCRAM-SHA-256\$|md5[0-9a-f]{32}|\*[0-9A-F]{40}|\$A\$0|[0-9a-f]{64}|storedKey`)

func (s *server) requireNoSecrets() {
	s.readMu.Lock()
	defer s.readMu.Unlock()
	require.NotEmpty(s.t, s.read.String())
	require.False(s.t, strings.Contains(s.read.String(), secret), "the server has sent a secret")
	require.Empty(s.t, hashes.FindString(s.read.String()))
}
