//go:build kernel && (engines || servers)

package probe

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/wire"
)

// engineTest is one server of one release, and a statement for it whose
// operation nothing else of its client has.
type engineTest struct {
	name string
	// root is the tree that the server is in; empty for this machine's.
	root      string
	protocol  Protocol
	start     func(context.Context, dbserver.Options) (*dbserver.Server, error)
	statement string
	operation string
}

// run starts the server and has it execute its statement three times.
func (e engineTest) run(t *testing.T, timer *Statements) {
	o := options(t, e.root)
	if e.protocol == ProtocolPostgres {
		// A tree has no /dev/shm.
		o.Args = []string{"-c", "dynamic_shared_memory_type=mmap"}
	}

	s, err := e.start(t.Context(), o)
	require.NoError(t, err)
	defer func() { require.NoError(t, s.Stop()) }()
	w := watchServer(t, timer, o, e.protocol)
	for range 3 {
		_, err := s.Query(t.Context(), e.statement)
		require.NoError(t, err)
	}

	requireOperations(t, timer, w.ID, counts{e.operation: 3})
	if e.protocol == ProtocolRedis { // releases differ in how they send
		requireLongReplies(t, timer, w, net.JoinHostPort(o.Address, strconv.Itoa(o.Port)))
	}
}

func watchServer(t *testing.T, timer *Statements, o dbserver.Options, p Protocol) Watched {
	t.Helper()
	w := Watched{
		ID: filepath.Base(t.Name()), Protocol: p, Ports: []uint16{uint16(o.Port)},
		CgroupID: dbserver.CgroupID(t, o.Cgroup), PIDs: dbserver.PIDs(t, o.Cgroup),
	}
	require.NoError(t, timer.Set([]Watched{w}))
	return w
}

// requireOperations waits until those operations are counted as often. A server has
// the time that it needs on a busy machine; others of its client's do not matter.
func requireOperations(t *testing.T, timer *Statements, id string, want counts) {
	t.Helper()
	var got counts
	require.Eventually(t, func() bool {
		got = counts{}
		for name, n := range read(t, timer, id) {
			if want[name] > 0 {
				got[name] = n
			}
		}
		return fmt.Sprint(got) == fmt.Sprint(want)
	}, 45*time.Second, 20*time.Millisecond, "want %v, have %v", want, &got)
}

// talkMongo has a server do something of each kind, and looks at what was counted.
func talkMongo(t *testing.T, timer *Statements, w Watched, o dbserver.Options) {
	t.Helper()
	conn, err := net.Dial("tcp4", net.JoinHostPort(o.Address, strconv.Itoa(o.Port)))
	require.NoError(t, err)
	defer conn.Close()
	require.NoError(t, conn.SetDeadline(time.Now().Add(time.Minute)))
	db := wire.E{Name: "$db", Value: "shop"}
	for _, d := range []wire.D{
		{{Name: "hello", Value: int32(1)}, {Name: "$db", Value: "admin"}},
		{{Name: "insert", Value: "things"}, {Name: "documents", Value: []wire.D{{{Name: "a", Value: int32(1)}}}}, db},
		{{Name: "find", Value: "things"}, db}, {{Name: "count", Value: "things"}, db},
		{
			{Name: "delete", Value: "things"},
			{Name: "deletes", Value: []wire.D{{{Name: "q", Value: wire.D{}}, {Name: "limit", Value: int32(0)}}}}, db,
		},
		{{Name: "drop", Value: "things"}, db}, {{Name: "noSuchCommand", Value: int32(1)}, db},
	} {
		_, err := conn.Write(wire.Msg(0, d))
		require.NoError(t, err)
		takeAnswer(t, conn)
	}
	requireOperations(t, timer, w.ID, counts{"ping": 1, "insert": 1, "read": 2, "delete": 1, "ddl": 1, "other!": 1})
}

// takeAnswer receives one message.
func takeAnswer(t *testing.T, conn net.Conn) {
	t.Helper()
	var size [4]byte
	_, err := io.ReadFull(conn, size[:])
	require.NoError(t, err)
	_, err = io.CopyN(io.Discard, conn, int64(binary.LittleEndian.Uint32(size[:]))-4)
	require.NoError(t, err)
}
