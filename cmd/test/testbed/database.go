package testbed

import (
	"fmt"
	"io"
	"net"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

// Database is a pod with a server. Its administrator can log in with the password "any".
type Database struct {
	*Pod
	Port int
	// TLS makes the clients encrypt. It starts as Spec.TLS.
	TLS    bool
	client databaseClient
}

// databaseClient describes the vendor's client of an engine.
type databaseClient struct {
	// command has verbs for plain or secure, the address and the port. It is empty for MongoDB, which uses a driver.
	command, plain, secure string
	// The output of ping starts with pong.
	ping, pong string
}

// startDatabase starts a server's pod, and does not wait for the server.
func (b *Bed) startDatabase(name, script string, s Spec, client databaseClient, port int) *Database {
	b.T.Helper()
	if s.TLS {
		s = b.withCertificate(s)
	}
	return &Database{Pod: b.StartPod(name, script, s), Port: port, TLS: s.TLS, client: client}
}

// Address returns the server's current address and its port.
func (d *Database) Address() string { return net.JoinHostPort(d.IP(), strconv.Itoa(d.Port)) }

// Ping returns an error unless the server answers a statement.
func (d *Database) Ping() error {
	out, err := d.Try(d.client.ping)
	if err == nil && !strings.HasPrefix(out, d.client.pong) {
		return fmt.Errorf("ping %s: unexpected output %q", d.Name, out)
	}
	return err
}

// AwaitUp waits until the server answers.
func (d *Database) AwaitUp() *Database {
	d.bed.T.Helper()
	d.bed.Eventually(d.Name+" answers", func(c *assert.CollectT) { assert.NoError(c, d.Ping()) })
	return d
}

// Await repeats statements until they succeed and their output matches a regular expression.
func (d *Database) Await(pattern, statements string) {
	d.bed.T.Helper()
	d.bed.Eventually(d.Name+" shows "+pattern, func(c *assert.CollectT) {
		out, err := d.Try(statements)
		require.NoError(c, err)
		assert.Regexp(c, pattern, out)
	})
}

func (d *Database) clientCommand() *exec.Cmd {
	require.NotEmpty(d.bed.T, d.client.command, "%s has no client program: use MongoClient", d.Name)
	transport := d.client.plain
	if d.TLS {
		transport = d.client.secure
	}
	return d.bed.Command(fmt.Sprintf(d.client.command, transport, d.IP(), d.Port))
}

// Try sends statements with the engine's own client, and returns its output. For MongoDB, each line is a command in
// extended JSON, whose field "$db" selects a database other than admin.
func (d *Database) Try(statements string) (string, error) {
	if d.client == mongoDriver {
		return d.runMongoCommands(statements)
	}
	cmd := d.clientCommand()
	cmd.Stdin = strings.NewReader(statements + "\n")
	out, err := rig.Run(cmd)
	return strings.TrimSpace(out), err
}

// Query is Try for statements that must succeed.
func (d *Database) Query(statements string) string {
	d.bed.T.Helper()
	out, err := d.Try(statements)
	d.bed.check(err)
	return out
}

// Session sends statements, which must end with a semicolon in SQL, on a connection that stays open until Close.
// It does not wait for the answers. Only PostgreSQL uses the application name.
func (d *Database) Session(application, statements string) io.WriteCloser {
	cmd := d.clientCommand()
	cmd.Env = append(cmd.Env, "PGAPPNAME="+application)
	input, err := cmd.StdinPipe()
	d.bed.check(err)
	d.bed.start(cmd)
	_, err = fmt.Fprintln(input, statements)
	d.bed.check(err)
	return input
}

// Pgbench repeats a script until it is stopped. flags are those of pgbench, such as "-c 4 -R 100".
func (d *Database) Pgbench(script, flags string) *rig.Process {
	cmd := d.bed.Command(fmt.Sprintf("pgbench -n -f - -T 86400 -h %s -p %d %s", d.IP(), d.Port, flags))
	cmd.Stdin = strings.NewReader(script)
	return d.bed.start(cmd)
}

// Command returns a shell script that runs on the node, in a Debian tree with the databases' clients and sysbench.
func (b *Bed) Command(script string) *exec.Cmd {
	cmd, err := dbserver.Command(b.T.Context(), b.Tree, "", "bash", "-c", script)
	b.check(err)
	cmd.Env = append(cmd.Env, "PGUSER=postgres")
	return cmd
}

// Background starts Command.
func (b *Bed) Background(script string) *rig.Process { return b.start(b.Command(script)) }

func (b *Bed) start(cmd *exec.Cmd) *rig.Process {
	name := fmt.Sprint("client-", time.Since(b.started).Microseconds())
	p, err := rig.Start(name, b.logFile(name), cmd, nil)
	b.check(err)
	return p
}
