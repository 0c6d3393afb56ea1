package servercache

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/reply"
)

// oneRow answers every request with the same row.
type oneRow []string

func (r oneRow) Ask(...string) (reply.Rows, error) { return reply.Of(r), nil }
func (oneRow) Within(time.Duration) error          { return nil }

func TestUsableCPU(t *testing.T) {
	millicores, err := UsableCPU(oneRow{"200", "go_sched_gomaxprocs_threads 4\n"}, state.TiDB)
	require.NoError(t, err)
	require.EqualValues(t, 4000, millicores)

	_, err = UsableCPU(oneRow{"200", ""}, state.TiDB)
	require.ErrorContains(t, err, "does not report")
}

func TestOwnLimit(t *testing.T) {
	own, err := ReadOwnLimit(oneRow{"3435973760", "80%"})
	require.NoError(t, err)
	require.True(t, own.Follows(4<<30))
	require.False(t, own.Follows(4<<30-1<<20))

	own, err = ReadOwnLimit(oneRow{"1073741824", "1GB"})
	require.NoError(t, err)
	require.Equal(t, OwnLimit{Bytes: 1 << 30}, own)
	require.True(t, own.Follows(2<<30))
}
