//go:build kernel && engines

package servercache

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// of binds a release to what starts it.
func of(
	release string, start func(context.Context, string, dbserver.Options) (*dbserver.Server, error),
) func(context.Context, dbserver.Options) (*dbserver.Server, error) {
	return func(ctx context.Context, o dbserver.Options) (*dbserver.Server, error) { return start(ctx, release, o) }
}

func TestMySQLsBufferPool(t *testing.T) {
	for _, release := range []string{"8.0", "8.4", "9"} {
		t.Run(release, func(t *testing.T) {
			s, in := login(t, state.MySQL, of(release, dbserver.StartMySQL),
				"CREATE USER dba@localhost IDENTIFIED BY 'pass word'; GRANT SYSTEM_VARIABLES_ADMIN ON *.* TO dba@localhost", "dba",
				"--innodb-buffer-pool-chunk-size=16M", "--innodb-buffer-pool-instances=2")
			for _, size := range []int64{256 << 20, 96<<20 + 12345, 160 << 20} {
				c, err := Set(t.Context(), in, state.MySQL, size)
				require.NoError(t, err)
				require.Equal(t, c.Fit(size), c.Bytes)
				out, err := s.Query(t.Context(), "SELECT @@innodb_buffer_pool_size")
				require.NoError(t, err)
				require.Equal(t, fmt.Sprint(c.Bytes), strings.TrimSpace(out))
			}
		})
	}
}

// resident returns the memory that a process has of its own, in bytes.
func resident(t *testing.T, pid int) int64 {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	require.NoError(t, err)
	_, rest, _ := strings.Cut(string(b), "RssAnon:")
	kib, err := strconv.ParseInt(strings.Fields(rest)[0], 10, 64)
	require.NoError(t, err)
	return kib << 10
}

func TestMongoDBGivesBackItsCache(t *testing.T) {
	for _, release := range []string{"7.0", "8"} {
		t.Run(release, func(t *testing.T) {
			s, in := login(t, state.MongoDB, func(ctx context.Context, o dbserver.Options) (*dbserver.Server, error) {
				s, err := dbserver.StartMongoDB(ctx, release, o)
				if err == nil {
					err = dbserver.MakeMongoUser(s, "dba", "pass word", "root")
				}
				return s, err
			}, "", "dba")
			_, err := in.Ask(`{"noSuchCommand": 1}`)
			require.Error(t, err)
			document := fmt.Sprintf(`{"x": %q}`, strings.Repeat("abcdefgh", 8<<10))
			for range 100 {
				_, err := in.Ask(`{"insert": "fill", "documents": [` + strings.Repeat(document+",", 31) + document + `]}`)
				require.NoError(t, err)
			}

			// The server evicts dirty pages at its own pace, so only a scan of clean ones leaves the cache full.
			for _, command := range []string{`{"fsync": 1}`, `{"count": "fill", "query": {"x": ""}}`} {
				_, err := in.Ask(command)
				require.NoError(t, err)
			}

			c, err := Read(in, state.MongoDB)
			require.NoError(t, err)
			require.EqualValues(t, 256<<20, c.Bytes)
			before := resident(t, s.PID)
			c, err = Set(t.Context(), in, state.MongoDB, 64<<20)
			require.NoError(t, err)
			require.LessOrEqual(t, c.UsedBytes, int64(64<<20))
			if release == "7.0" { // later ones take their time
				require.Eventually(t, func() bool { return resident(t, s.PID) < before-(64<<20) }, 45*time.Second, 100*time.Millisecond,
					"the kernel has it back")
			}
		})
	}
}
