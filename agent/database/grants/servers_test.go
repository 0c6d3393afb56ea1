//go:build servers

package grants

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/cmd/mooringctl/login"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/deploy/probes"
)

const loopback = "127.0.0.1"

// server is a real one, which gets its scripts through the vendor's client.
type server struct {
	t *testing.T
	*dbserver.Server
	script login.Script
	// client is the command line of that client.
	client func() *exec.Cmd
	// force has the options with which the client continues after an error.
	force []string
	// files is the directory with all that the server writes.
	files string
}

func options(t *testing.T) dbserver.Options {
	return dbserver.Options{Address: loopback, Port: int(dbserver.Port(t)), Dir: t.TempDir()}
}

func newServer(t *testing.T, engine state.Engine, process *dbserver.Server, err error) *server {
	require.NoError(t, err)
	t.Cleanup(func() { _ = process.Stop() })

	script := login.Script{
		Engine:         engine,
		Features:       probes.Features(engine),
		Password:       login.NewPassword(),
		CanaryPassword: login.NewPassword(),
	}
	return &server{t: t, Server: process, script: script}
}

func (s *server) useMySQLClient(release string) {
	cache, err := dbserver.Cache()
	require.NoError(s.t, err)

	s.files = s.Dir
	s.force = []string{"--force"}
	program := filepath.Join(cache, "servers", "mysql-"+release, "bin", "mysql")
	s.client = func() *exec.Cmd {
		return exec.Command(program, "--no-defaults", "-h", loopback, "-P", strconv.Itoa(s.Port), "-u", "root")
	}
}

func (s *server) try(statements string, options ...string) (string, error) {
	cmd := s.client()
	cmd.Args = append(cmd.Args, options...)
	cmd.Stdin = strings.NewReader(statements + "\n")
	out, err := cmd.CombinedOutput()

	// mongosh starts with a prompt that depends on the server's role.
	if _, result, found := strings.Cut(string(out), "\nresult "); found {
		return result, err
	}
	return strings.TrimSpace(string(out)), err
}

func (s *server) output(statements string) string {
	s.t.Helper()
	out, err := s.try(statements)
	require.NoError(s.t, err, out)
	return out
}

func (s *server) run(statements string) {
	s.t.Helper()
	s.output(statements)
}

func (s *server) runScript() {
	s.t.Helper()
	text, err := s.script.Text()
	require.NoError(s.t, err)

	began := time.Now()
	s.run(text)
	s.t.Logf("the script took %v", time.Since(began))
}

func (s *server) open(user, password, database string) (*activeprobe.Session, error) {
	loan := activeprobe.Loan{
		Target: activeprobe.Target{Engine: s.script.Engine, Spec: state.ProbeSpec{Database: database}},
		Login:  activeprobe.Login{Username: user, Password: []byte(password)},
	}
	return loan.OpenWith(s.t.Context(), func(context.Context, activeprobe.Target) (net.Conn, error) {
		return net.Dial("tcp", net.JoinHostPort(loopback, strconv.Itoa(s.Port)))
	})
}

// missing returns the statements that a check reports outside the system databases.
func (s *server) missing() (statements []string) {
	s.t.Helper()
	began := time.Now()
	features, err := Check(s.script.Engine, func(database string) (activeprobe.Conn, error) {
		return s.open(login.ProbeUser, s.script.Password, database)
	})
	require.NoError(s.t, err)
	s.t.Logf("the check took %v", time.Since(began))

	for _, f := range features {
		require.Empty(s.t, f.GetUnknown(), f.GetName())
		for _, grant := range f.GetMissing() {
			if !slices.Contains(probes.SystemDatabases(s.script.Engine), grant.GetDatabase()) {
				statements = append(statements, grant.GetStatement())
			}
		}
	}
	return statements
}

var grantOnObject = regexp.MustCompile(`^GRANT (.* ON .*) TO (.*)$`)

// requireEachGrantIsChecked starts with an account that has no grants. Each that a check then reports must work, and
// be reported again when it is revoked.
func (s *server) requireEachGrantIsChecked(accounts ...string) {
	s.runScript()
	s.script.Password = login.NewPassword()
	s.runScript()
	require.Empty(s.t, s.missing())

	for _, account := range accounts {
		s.run(fmt.Sprintf("DROP USER %[1]s; CREATE USER %[1]s IDENTIFIED BY '%s'", account, s.script.Password))
	}
	all := s.missing()
	require.Greater(s.t, len(all), 5)
	s.run(strings.Join(all, "\n"))
	s.run(strings.Join(s.missing(), "\n")) // the account can see the databases only now
	require.Empty(s.t, s.missing())

	for _, grant := range all {
		if strings.Contains(grant, "SHOW DATABASES") || s.script.Engine == state.TiDB && strings.HasPrefix(grant, "GRANT REFERENCES ON") {
			continue // a grant for audits includes it
		}

		s.run(grantOnObject.ReplaceAllString(grant, "REVOKE $1 FROM $2"))
		require.Contains(s.t, s.missing(), grant)
		s.run(grant)
	}
}

// The scenario TestLogin covers MySQL 8.4, MariaDB and Redis.
func TestOnMySQL(t *testing.T) {
	for _, release := range []string{"5.7", "8.0", "9"} {
		t.Run(release, func(t *testing.T) {
			o := options(t)
			if release == "8.0" {
				o.Args = []string{"--partial-revokes=ON", "--skip-name-resolve=OFF"}
			}
			process, err := dbserver.StartMySQL(t.Context(), release, o)
			s := newServer(t, state.MySQL, process, err)
			s.useMySQLClient(release)
			// As a pattern, the first name matches mysql, whose readers see the privileges of all accounts.
			s.run("SET NAMES utf8mb4; CREATE DATABASE my_ql; CREATE DATABASE `it's ``银行`;")
			s.requireEachGrantIsChecked("mooring@localhost")

			s.script.OverTCP = true
			s.runScript()
			require.Empty(t, s.missing())
			s.run("DROP USER mooring@localhost, mooring@`::1`")
			require.Empty(t, s.missing())
		})
	}
}

func TestOnTiDB(t *testing.T) {
	process, err := dbserver.StartTiDB(t.Context(), options(t))
	s := newServer(t, state.TiDB, process, err)
	s.useMySQLClient("8.0")
	s.requireEachGrantIsChecked("mooring@'127.0.0.1'", "mooring@'::1'")
}

func TestOnPostgreSQLWithManyDatabases(t *testing.T) {
	const databases = 50
	o := treeOptions(t)
	o.Args = []string{"-c", "dynamic_shared_memory_type=mmap"}
	process, err := dbserver.StartPostgres(t.Context(), o)
	s := newServer(t, state.PostgreSQL, process, err)
	s.usePsql()

	s.run(fmt.Sprintf(`CREATE ROLE "Owner"; SELECT 'CREATE DATABASE app' || n FROM generate_series(1, %d) n \gexec`, databases))
	s.script.Databases = []string{"app1"}
	s.script.Trusted = []string{"Owner"}
	s.runScript()
	require.Contains(t, s.missing(), "GRANT EXECUTE ON FUNCTION mooring.explain TO mooring;")

	s.script.Databases = nil
	s.runScript()
	require.Empty(t, s.missing())
}

func TestOnMongoDB(t *testing.T) {
	o := options(t)
	o.Args = []string{"--auth"}
	process, err := dbserver.StartMongoDB(t.Context(), "8", o)
	s := newServer(t, state.MongoDB, process, err)
	require.NoError(t, dbserver.MakeMongoUser(process, "admin", "any", "root"))
	admin, err := s.open("admin", "any", "")
	require.NoError(t, err)
	defer admin.Close()

	for i, command := range []string{
		`{"createUser": "mooring", "pwd": "` + s.script.Password + `", "roles": []}`,
		`{"grantRolesToUser": "mooring", "roles": ["clusterMonitor"]}`,
		`{"grantRolesToUser": "mooring", "roles": ["userAdmin"]}`,
	} {
		_, err := admin.Ask(command)
		require.NoError(t, err)
		require.Len(t, s.missing(), 2-i)
	}
}
