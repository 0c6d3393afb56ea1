//go:build drivers

package drivertest

import (
	"bufio"
	"context"
	"database/sql"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	_ "github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.mongodb.org/mongo-driver/v2/bson"

	"github.com/mooring-dev/mooring/bpf/kerneltest/dbserver"
)

// session runs one statement and reads its reply: SQL, an inline Redis command, or a MongoDB command as JSON.
type session func(ctx context.Context, statement string) error

// slowReader is a connection that reads about 3 MB per second while slow is set.
type slowReader struct {
	net.Conn
	slow *atomic.Bool
}

func (c slowReader) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.slow.Load() {
		time.Sleep(time.Duration(n) * 300 * time.Nanosecond)
	}
	return n, err
}

// clients are the connections to one server.
type clients struct {
	engine engine
	server *dbserver.Server
	// slow makes the clients of PostgreSQL and Redis read slowly.
	slow atomic.Bool
}

func (c *clients) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := (&net.Dialer{}).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	// Otherwise the buffer grows until it holds a whole reply, and the server never waits.
	return slowReader{conn, &c.slow}, conn.(*net.TCPConn).SetReadBuffer(128 << 10)
}

func (c *clients) connect(t *testing.T) session {
	address := net.JoinHostPort(c.server.Address, strconv.Itoa(c.server.Port))
	switch c.engine {
	case postgres:
		config, err := pgx.ParseConfig("postgres://postgres@" + address + "/postgres?sslmode=disable")
		require.NoError(t, err)
		config.DialFunc = c.dial
		conn, err := pgx.ConnectConfig(t.Context(), config)
		require.NoError(t, err)
		t.Cleanup(func() { _ = conn.Close(context.Background()) })
		return func(ctx context.Context, statement string) error {
			return conn.PgConn().Exec(ctx, statement).Close()
		}
	case mysql, mariadb:
		db, err := sql.Open("mysql", "root@tcp("+address+")/shop")
		require.NoError(t, err)
		t.Cleanup(func() { _ = db.Close() })
		return func(ctx context.Context, statement string) error {
			_, err := db.ExecContext(ctx, statement)
			return err
		}
	}
	conn, err := c.dial(t.Context(), "tcp", address)
	require.NoError(t, err)
	context.AfterFunc(t.Context(), func() { _ = conn.Close() })
	if c.engine == mongodb {
		return func(_ context.Context, statement string) error { return runMongoCommand(conn, statement) }
	}
	replies := bufio.NewReaderSize(conn, 64<<10)
	return func(_ context.Context, statement string) error {
		if _, err := io.WriteString(conn, statement+"\r\n"); err != nil {
			return err
		}
		return skipRedisReply(replies)
	}
}

// runMongoCommand exchanges one OP_MSG, which saves the module the dependencies of the whole driver.
func runMongoCommand(conn net.Conn, extendedJSON string) error {
	// The header has the length, two IDs, the opcode, flags and the kind of the section.
	const header, opMsg = 21, 2013
	var command bson.D
	if err := bson.UnmarshalExtJSON([]byte(extendedJSON), false, &command); err != nil {
		return err
	}
	body, err := bson.Marshal(append(command, bson.E{Key: "$db", Value: "admin"}))
	if err != nil {
		return err
	}
	head := make([]byte, header)
	binary.LittleEndian.PutUint32(head, uint32(header+len(body)))
	binary.LittleEndian.PutUint32(head[12:], opMsg)
	if _, err := conn.Write(append(head, body...)); err != nil {
		return err
	}
	if _, err := io.ReadFull(conn, head); err != nil {
		return err
	}
	reply, err := bson.ReadDocument(conn)
	if err == nil && reply.Lookup("ok").AsInt64() != 1 {
		err = fmt.Errorf("error from MongoDB: %s", reply)
	}
	return err
}

// skipRedisReply reads a reply that is not an array.
func skipRedisReply(r *bufio.Reader) error {
	line, err := r.ReadString('\n')
	switch {
	case err != nil:
		return err
	case line[0] == '-':
		return fmt.Errorf("error from Redis: %s", line)
	case line[0] != '$' || line[1] == '-':
		return nil
	}
	size, err := strconv.Atoi(strings.TrimSpace(line[1:]))
	if err == nil {
		_, err = r.Discard(size + len("\r\n"))
	}
	return err
}

// load is a statement that some connections repeat, with a pause of about this length after each reply.
// Each :id becomes a random number below 20,000.
type load struct {
	statement   string
	connections int
	pause       time.Duration
}

// start runs the load until the test ends.
func (c *clients) start(t *testing.T, l load) {
	var running sync.WaitGroup
	for range l.connections {
		run := c.connect(t)
		running.Go(func() {
			for ctx := t.Context(); ; time.Sleep(l.pause/2 + rand.N(l.pause)) {
				err := run(ctx, strings.ReplaceAll(l.statement, ":id", strconv.Itoa(rand.IntN(20_000))))
				if ctx.Err() != nil || !assert.NoError(t, err, l.statement) {
					return
				}
			}
		})
	}
	t.Cleanup(running.Wait)
}
