package dbserver

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/binary"
	"encoding/pem"
	"fmt"
	"io"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// PasswordUser is a name that a PostgreSQL server of this package wants a password
// of; the role is for the test to make.
const PasswordUser = "alice"

const hostPostgresBin = "/usr/lib/postgresql/15/bin"

// Postgres starts a PostgreSQL server with its data in dir. It has the
// superuser postgres, who needs no password, and offers TLS. PasswordUser has to
// send a password, readable, and can do so over TLS only. Settings in overrides have the form name=value.
func Postgres(t testing.TB, dir string, port uint16, cgroup string, overrides ...string) *Database {
	t.Helper()
	owner := hostCredential(t, "postgres")
	data := filepath.Join(dir, "postgres")
	// Copying the cluster that Debian's package created is much faster than initdb on an emulated CPU.
	ownedDir(t, data, owner)
	Run(t, "tar", "-xf", "/var/lib/postgresql/15/main.tar", "-C", data)
	for _, name := range []string{"postgresql.conf", "pg_ident.conf"} {
		require.NoError(t, os.WriteFile(filepath.Join(data, name), nil, 0o644))
	}

	run(t, owner, filepath.Join(hostPostgresBin, "pg_checksums"), "--enable", "--no-sync", data)
	Certificate(t, data, owner)
	rules := "hostssl all " + PasswordUser + " all password\nhost all " + PasswordUser +
		" all reject\nlocal all all trust\nhost all all all trust\n"
	require.NoError(t, os.WriteFile(filepath.Join(data, "pg_hba.conf"), []byte(rules), 0o644))
	d := &Database{Port: port, Socket: filepath.Join(data, fmt.Sprintf(".s.PGSQL.%d", port)), Cgroup: cgroup}
	settings := []string{
		"listen_addresses=127.0.0.1", fmt.Sprintf("port=%d", port), "unix_socket_directories=" + data,
		"fsync=off", "autovacuum=off", "shared_buffers=32MB", "max_connections=40", "ssl=on",
		"shared_preload_libraries=pg_stat_statements", "pg_stat_statements.track=top", "pg_stat_statements.track_planning=on",
	}
	args := []string{"-D", data}
	for _, s := range append(settings, overrides...) {
		args = append(args, "-c", s)
	}

	startOnHost(t, d, owner, filepath.Join(hostPostgresBin, "postgres"), args...)
	// It listens before it has recovered.
	require.Eventually(t, func() bool {
		c, err := dialPostgres("tcp4", d.Address())
		return err == nil && c.conn.Close() == nil
	}, startTimeout, 100*time.Millisecond)
	return d
}

// Certificate writes a self-signed server.crt and its server.key into a directory.
func Certificate(t testing.TB, data string, owner *syscall.Credential) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	template := &x509.Certificate{ // MongoDB needs a name and a start
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "localhost"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
	}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	require.NoError(t, err)
	der, err := x509.MarshalPKCS8PrivateKey(key)
	require.NoError(t, err)
	for name, block := range map[string]*pem.Block{
		"server.crt": {Type: "CERTIFICATE", Bytes: cert},
		"server.key": {Type: "PRIVATE KEY", Bytes: der},
	} {
		path := filepath.Join(data, name)
		require.NoError(t, os.WriteFile(path, pem.EncodeToMemory(block), 0o600))
		require.NoError(t, os.Chown(path, int(owner.Uid), int(owner.Gid)))
	}
}

// PostgresClient is a connection that sends exactly the messages it is told to.
type PostgresClient struct {
	t    testing.TB
	conn net.Conn
}

// DialPostgres opens a connection as postgres, network being "tcp4" or "unix".
// It is closed when the test ends.
func DialPostgres(t testing.TB, network, address string) *PostgresClient {
	t.Helper()
	c, err := dialPostgres(network, address)
	require.NoError(t, err)
	c.t = t
	t.Cleanup(func() { _ = c.conn.Close() }) // the server may have gone first
	return c
}

func dialPostgres(network, address string) (*PostgresClient, error) {
	conn, err := net.Dial(network, address)
	if err != nil {
		return nil, err
	}

	c := &PostgresClient{conn: conn}
	const parameters = "\x00\x03\x00\x00user\x00postgres\x00database\x00postgres\x00\x00"
	login := append(binary.BigEndian.AppendUint32(nil, uint32(4+len(parameters))), parameters...)
	if _, err := conn.Write(login); err != nil {
		return nil, err
	}
	// A server that refuses closes, so that is an error of reading.
	if _, err := c.reply(); err != nil {
		_ = conn.Close() // the first error is the one to tell
		return nil, err
	}
	return c, nil
}

// PostgresReply is what came up to ReadyForQuery.
type PostgresReply struct {
	// Types has the type of each message.
	Types []byte
	// Error says that one of them was an ErrorResponse.
	Error bool
}

// Message returns a message of the protocol.
func Message(kind byte, body string) string {
	return string(binary.BigEndian.AppendUint32([]byte{kind}, uint32(4+len(body)))) + body
}

// Query sends a simple query and returns once it has been answered.
func (c *PostgresClient) Query(sql string) PostgresReply {
	c.t.Helper()
	return c.Send(Message('Q', sql+"\x00"))
}

// Send sends messages in one piece and returns the reply to the first Sync or
// Query among them.
func (c *PostgresClient) Send(messages string) PostgresReply {
	c.t.Helper()
	c.Start(messages)
	return c.Receive()
}

// Start sends messages in one piece and does not wait for a reply.
func (c *PostgresClient) Start(messages string) {
	c.t.Helper()
	_, err := io.WriteString(c.conn, messages)
	require.NoError(c.t, err)
}

// Receive returns the next reply.
func (c *PostgresClient) Receive() PostgresReply {
	c.t.Helper()
	reply, err := c.reply()
	require.NoError(c.t, err)
	return reply
}

func (c *PostgresClient) reply() (PostgresReply, error) {
	var reply PostgresReply
	var head [5]byte
	if err := c.conn.SetReadDeadline(time.Now().Add(startTimeout)); err != nil {
		return reply, err
	}

	for {
		if _, err := io.ReadFull(c.conn, head[:]); err != nil {
			return reply, err
		}
		if _, err := io.CopyN(io.Discard, c.conn, int64(binary.BigEndian.Uint32(head[1:]))-4); err != nil {
			return reply, err
		}
		reply.Types = append(reply.Types, head[0])
		reply.Error = reply.Error || head[0] == 'E'
		if head[0] == 'Z' {
			return reply, nil
		}
	}
}

// Close closes the connection.
func (c *PostgresClient) Close() {
	c.t.Helper()
	require.NoError(c.t, c.conn.Close())
}
