//go:build kernel

package servercache

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// login starts a server in the Debian tree (this machine itself in the virtual machine,
// elsewhere MOORING_ROOTFS) and logs in to it.
func login(
	t *testing.T, e state.Engine, start func(context.Context, dbserver.Options) (*dbserver.Server, error), setup, user string,
	args ...string,
) (*dbserver.Server, *activeprobe.Session) {
	tree := os.Getenv("MOORING_ROOTFS")
	dir := fmt.Sprintf("/tmp/mooring-cache-%d", os.Getpid())
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(filepath.Join("/", tree, dir))) })
	s, err := start(t.Context(),
		dbserver.Options{Root: tree, Dir: dir + "/data", Address: "127.0.0.1", Port: int(dbserver.Port(t)), Args: args})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	if setup != "" {
		_, err = s.Query(t.Context(), setup)
		require.NoError(t, err)
	}

	loan := activeprobe.Loan{ProcRoot: "/proc",
		Login: activeprobe.Login{Username: user, Password: []byte("pass word")},
		Target: activeprobe.Target{
			ID: "s", Engine: e, PID: s.PID, PIDs: []int{s.PID}, Ports: []uint16{uint16(s.Port)},
			Spec: state.ProbeSpec{Secret: "s", Read: time.Second, Write: state.WriteOff, TLS: state.TLSDisable},
		}}
	in, err := loan.Open(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, in.Close()) })
	return s, in
}

func TestMariaDBsBufferPool(t *testing.T) {
	s, in := login(t, state.MariaDB, dbserver.StartMariaDB,
		"FLUSH PRIVILEGES; CREATE USER root@'127.0.0.1'; GRANT ALL ON *.* TO root@'127.0.0.1'; CREATE USER dba@localhost IDENTIFIED BY 'pass word'; GRANT SUPER ON *.* TO dba@localhost", "dba")
	for _, size := range []int64{128 << 20, 32<<20 + 12345, 64 << 20} {
		c, err := Set(t.Context(), in, state.MariaDB, size)
		require.NoError(t, err)
		require.Equal(t, c.Fit(size), c.Bytes)
		out, err := s.Query(t.Context(), "SELECT @@innodb_buffer_pool_size")
		require.NoError(t, err)
		require.Equal(t, fmt.Sprint(c.Bytes), strings.TrimSpace(out))
		pages, err := s.Query(t.Context(),
			"SELECT VARIABLE_VALUE * 16384 DIV 1048576 FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME = 'INNODB_BUFFER_POOL_PAGES_TOTAL'")
		require.NoError(t, err)
		var mib int64
		_, err = fmt.Sscan(pages, &mib)
		require.NoError(t, err)
		require.InDelta(t, c.Bytes>>20, mib, float64(c.Bytes>>20)/8, "the pool has pages for what was set")
	}
}

func TestMissingPrivilegeIsReported(t *testing.T) {
	_, in := login(t, state.MariaDB, dbserver.StartMariaDB,
		"FLUSH PRIVILEGES; CREATE USER looks@localhost IDENTIFIED BY 'pass word'", "looks")
	_, err := Set(t.Context(), in, state.MariaDB, 128<<20)
	require.ErrorContains(t, err, "denied")
	c, err := Read(in, state.MariaDB)
	require.NoError(t, err)
	require.EqualValues(t, 64<<20, c.Bytes)
}

func TestRedisFreesMemoryAboveItsLimit(t *testing.T) {
	_, in := login(t, state.Redis, dbserver.StartRedis, "", "default", "--maxmemory", "64mb", "--maxmemory-policy", "allkeys-lru",
		"--requirepass", "pass word")
	_, err := in.Ask("DEBUG", "JMAP") // an error that the server answers with leaves the session good
	require.Error(t, err)
	for i := range 3000 {
		_, err := in.Ask("SET", fmt.Sprint("k", i), strings.Repeat("x", 16<<10))
		require.NoError(t, err)
	}

	c, err := Read(in, state.Redis)
	require.NoError(t, err)
	require.Greater(t, c.UsedBytes, int64(40<<20))
	c, err = Set(t.Context(), in, state.Redis, 16<<20)
	require.NoError(t, err)
	require.LessOrEqual(t, c.UsedBytes, int64(16<<20))
}
