//go:build kernel

package main

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// secret stands in all that hostile clients say, as a value or a password.
const secret = "hunter2"

// victim is a server and how it is spoken to.
type victim struct {
	db *dbserver.Database
	// login is let in and refused is not. statement holds a value, and long has a reply that no buffers hold.
	login, refused, long []byte
	statement            func(value string) []byte
}

// TestHostileClientsOfARunningAgent has an agent that audits everything, and real servers that
// get what is no conversation. Package probe has each case by itself, and larger.
func TestHostileClientsOfARunningAgent(t *testing.T) {
	n := newNode(t)
	metrics := fmt.Sprintf("127.0.0.1:%d", dbserver.Port(t))
	records := filepath.Join(n.dir, "records")
	n.agent.Args = []string{"--metrics", metrics, "--audit", "all,session", "--records", records}
	n.start()
	pg := dbserver.Postgres(t, dbserver.Dir(t), dbserver.Port(t), dbserver.Cgroup(t))
	require.Eventually(t, func() bool { return len(n.status().GetInstances()) == 3 }, time.Minute, 100*time.Millisecond)
	before := resident(t, n.agent.PID())
	for _, v := range []victim{{
		db: n.orders, login: wire.RESP("PING"), refused: wire.RESP("AUTH", "eve", secret),
		long:      wire.RESP("EVAL", "return string.rep('x', 20000000)", "0"),
		statement: func(value string) []byte { return wire.RESP("SET", secret, value) },
	}, {
		db: pg, login: wire.PG(0, "\x00\x03\x00\x00user\x00postgres\x00\x00"),
		refused:   wire.PG(0, "\x00\x03\x00\x00user\x00eve\x00\x00"),
		long:      wire.PG('Q', "SELECT repeat('x', 100000) FROM generate_series(1, 200)\x00"),
		statement: func(value string) []byte { return wire.PG('Q', "SELECT '"+value+"'::int\x00") },
	}} {
		v.pester(t)
		hanging := v.dial(t)
		_, err := hanging.Write(v.long)
		require.NoError(t, err)
		of := `\{[^}]*instance="` + id(v.db) + `"[^}]*\} `
		awaitMetric(t, metrics, `db_server_requests_blocked`+of+`1\n`)
		awaitMetric(t, metrics, `db_server_logins_total\{[^}]*instance="`+id(v.db)+`"[^}]*result="failed"\} [1-9]`)
		aborted := n.status().GetProbe().GetLost()["aborted"]
		for _, pid := range dbserver.PIDs(t, v.db.Cgroup) {
			_ = syscall.Kill(pid, syscall.SIGKILL) // it may have ended with another
		}

		require.Eventually(t, func() bool { return n.status().GetProbe().GetLost()["aborted"] > aborted }, time.Minute,
			100*time.Millisecond,
			"a server that is killed in mid-reply")
	}

	require.NoError(t, ping(n.ledger))
	shown := awaitMetric(t, metrics, `db_server_operation_duration_seconds_count\{[^}]*"ping"[^}]*instance="`+id(n.ledger)+`"[^}]*\} 1\n`)
	require.Less(t, resident(t, n.agent.PID())-before, 32<<20)
	require.NoError(t, n.end(syscall.SIGTERM))
	written, err := os.ReadFile(records)
	require.NoError(t, err)
	require.Contains(t, string(written), `"user":"eve"`)
	require.Contains(t, string(written), `"statement":"select ?`)
	for name, text := range map[string]string{"log": n.log(), "records": string(written), "metrics": shown} {
		require.NotContains(t, text, secret, name)
	}
	require.NotContains(t, n.log(), "level=ERROR")
}

// dial connects and logs in.
func (v *victim) dial(t *testing.T) *net.TCPConn {
	t.Helper()
	c := v.connect(t)
	_, err := c.Write(v.login)
	require.NoError(t, err)
	for said := ""; !strings.HasSuffix(said, "PONG\r\n") && !strings.HasSuffix(said, "Z\x00\x00\x00\x05I"); {
		piece := make([]byte, 1024)
		n, err := c.Read(piece)
		require.NoError(t, err, said)
		said += string(piece[:n])
	}
	return c
}

func (v *victim) connect(t *testing.T) *net.TCPConn {
	t.Helper()
	c, err := net.Dial("tcp", v.db.Address())
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() }) // most are closed before
	require.NoError(t, c.SetDeadline(time.Now().Add(2*time.Minute)))
	return c.(*net.TCPConn)
}

// pester says what is wrong in every way, each on a connection of its own.
func (v *victim) pester(t *testing.T) {
	// The server may hang up at any byte.
	say := func(c *net.TCPConn, b []byte) {
		_, _ = c.Write(b)
		_ = c.CloseWrite()
		_, _ = io.Copy(io.Discard, c)
		require.NoError(t, c.Close())
	}
	r := rand.NewChaCha8([32]byte{})
	good := v.statement(secret + secret)
	for at := 1; at < len(good); at += 5 {
		say(v.dial(t), good[:at])
		noise := make([]byte, 600)
		_, _ = r.Read(noise) // it cannot fail
		copy(noise[10*at:], secret)
		say(v.dial(t), noise)
		say(v.connect(t), noise)
	}

	say(v.dial(t), good)
	say(v.dial(t), v.statement(strings.Repeat(secret, 300_000)))
	say(v.connect(t), v.refused)
}

// awaitMetric returns the first page of metrics that has a pattern.
func awaitMetric(t *testing.T, address, pattern string) (page string) {
	t.Helper()
	wanted := regexp.MustCompile(pattern)
	for began := time.Now(); !wanted.MatchString(page); time.Sleep(200 * time.Millisecond) {
		require.Less(t, time.Since(began), time.Minute, "no %s in /metrics", pattern)
		reply, err := http.Get("http://" + address + "/metrics")
		require.NoError(t, err)
		body, err := io.ReadAll(reply.Body)
		require.NoError(t, err)
		require.NoError(t, reply.Body.Close())
		page = string(body)
	}
	return page
}

// resident is the memory of a process in bytes: the second field of statm in proc(5).
func resident(t *testing.T, pid int) int {
	t.Helper()
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
	require.NoError(t, err)
	pages, err := strconv.Atoi(strings.Fields(string(b))[1])
	require.NoError(t, err)
	return pages * os.Getpagesize()
}
