package probe

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

const tcpTable = `  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 0100007F:1538 00000000:0000 0A 00000000:00000000 00:00000000 00000000   109        0 101 1 0000000000000000 100 0 0 10 0
   1: 0100007F:1538 0100007F:C350 01 00000000:00000000 02:000006A7 00000000   109        0 102 2 0000000000000000 20 4 30 10 -1
   2: 0100007F:C351 0100007F:1538 01 00000000:00000000 02:000006A7 00000000   109        0 103 2 0000000000000000 20 4 30 10 -1
   3: 0100007F:1538 0100007F:C352 06 00000000:00000000 03:000006A7 00000000     0        0 0 3 0000000000000000
   4: 0100007F:24E4 00000000:0000 0A 00000000:00000000 00:00000000 00000000   109        0 106 1 0000000000000000 100 0 0 10 0
`

const tcp6Table = `  sl  local_address                         remote_address                        st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 00000000000000000000000001000000:1538 00000000000000000000000001000000:C353 01 00000000:00000000 00:00000000 00000000   109        0 104 1 0000000000000000 100 0 0 10 0
`

const unixTable = `Num       RefCount Protocol Flags    Type St Inode Path
0000000000000000: 00000002 00000000 00010000 0001 01   201 /run/postgresql/.s.PGSQL.5432
0000000000000000: 00000003 00000000 00000000 0001 03   202 /run/postgresql/.s.PGSQL.5432
0000000000000000: 00000003 00000000 00000000 0001 03   203
`

// fakeProcess adds a process with the given descriptors to a tree like /proc.
func fakeProcess(t *testing.T, root string, pid int, fds map[int]string) {
	t.Helper()
	dir := filepath.Join(root, fmt.Sprint(pid))
	for _, sub := range []string{"fd", "ns", "net"} {
		require.NoError(t, os.MkdirAll(filepath.Join(dir, sub), 0o755))
	}

	for fd, target := range fds {
		require.NoError(t, os.Symlink(target, filepath.Join(dir, "fd", fmt.Sprint(fd))))
	}

	require.NoError(t, os.Symlink("net:[4026531840]", filepath.Join(dir, "ns", "net")))
	for name, text := range map[string]string{"tcp": tcpTable, "tcp6": tcp6Table, "unix": unixTable} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, "net", name), []byte(text), 0o644))
	}
}

func TestSocketRoles(t *testing.T) {
	root := t.TempDir()
	fakeProcess(t, root, 10, map[int]string{
		0: "/dev/null", 1: "pipe:[300]", 3: "socket:[101]", 4: "socket:[102]", 5: "socket:[103]", 6: "socket:[104]",
		7: "socket:[201]", 8: "socket:[202]", 9: "socket:[203]", 10: "socket:[999]", 11: "socket:[106]", 12: "anon_inode:[eventpoll]",
	})
	fakeProcess(t, root, 11, map[int]string{0: "/dev/null"})
	postgres := map[uint16]bool{5432: true}

	t.Run("a socket is on the server side by its own end", func(t *testing.T) {
		roles, err := newSocketTables(kernel.ProcFS{Root: root}).roles(10, postgres, 0)
		require.NoError(t, err)
		require.Equal(t, map[int]uint32{
			3:  connListener,
			4:  connServer,   // accepted
			5:  connIgnored,  // connected to another server on the same port
			6:  connServer,   // accepted over IPv6
			7:  connListener, // a named one
			8:  connServer,   // accepted by it
			9:  connIgnored,  // connected to one
			10: connIgnored,  // neither TCP nor Unix
			11: connIgnored,  // a listener on a port of no interest
		}, roles)
	})
	t.Run("processes of one network namespace share a table", func(t *testing.T) {
		tables := newSocketTables(kernel.ProcFS{Root: root})
		fakeProcess(t, root, 12, map[int]string{3: "socket:[102]"})
		require.NoError(t, os.RemoveAll(filepath.Join(root, "12", "net")))
		_, err := tables.roles(10, postgres, 0)
		require.NoError(t, err)
		roles, err := tables.roles(12, postgres, 0)
		require.NoError(t, err)
		require.Equal(t, map[int]uint32{3: connServer}, roles)
	})
	t.Run("without IPv6 there is no table of it", func(t *testing.T) {
		fakeProcess(t, root, 13, map[int]string{3: "socket:[102]"})
		require.NoError(t, os.Remove(filepath.Join(root, "13", "net", "tcp6")))
		roles, err := newSocketTables(kernel.ProcFS{Root: root}).roles(13, postgres, 0)
		require.NoError(t, err)
		require.Equal(t, map[int]uint32{3: connServer}, roles)
	})
	t.Run("a process without sockets needs no table", func(t *testing.T) {
		roles, err := newSocketTables(kernel.ProcFS{Root: root}).roles(11, postgres, 0)
		require.NoError(t, err)
		require.Empty(t, roles)
	})
	t.Run("a process that has ended has no sockets", func(t *testing.T) {
		roles, err := newSocketTables(kernel.ProcFS{Root: root}).roles(99, postgres, 0)
		require.NoError(t, err)
		require.Empty(t, roles)
		require.False(t, kernel.ProcFS{Root: root}.Alive(99))
		require.True(t, kernel.ProcFS{Root: root}.Alive(10))
	})
}

func TestIsSocket(t *testing.T) {
	root := t.TempDir()
	fakeProcess(t, root, 7, map[int]string{3: "socket:[42]", 4: "/dev/null"})
	proc := kernel.ProcFS{Root: root}
	require.True(t, isSocket(proc, 7, 3, 42))
	require.True(t, isSocket(proc, 7, 3, 0), "the number is not known")
	require.False(t, isSocket(proc, 7, 3, 43), "another one since")
	require.False(t, isSocket(proc, 7, 4, 0))
	require.False(t, isSocket(proc, 7, 5, 42), "closed")
}
