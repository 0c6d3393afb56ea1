package resize

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/database/reply"
)

// counting is a server that answers every request with this count.
type counting string

func (c counting) Ask(...string) (reply.Rows, error) { return reply.Of([]string{string(c)}), nil }

func TestViewsReportBackups(t *testing.T) {
	mysql := cloneView
	mongo := mongoView
	require.Equal(t, "a backup is running (the server is being cloned)", mysql.read(counting("2")))
	require.Empty(t, mysql.read(counting("0")))
	require.Equal(t, "a backup is running (mongodump, a backup cursor or an fsyncLock is open)", mongo.read(counting("1")))
	require.Empty(t, mongo.read(counting("")), "$count returns no document for 0")
}
