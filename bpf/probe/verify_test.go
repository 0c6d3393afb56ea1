package probe

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyVerifyOmitsQueuedTime(t *testing.T) {
	require.Zero(t, (&watchedServer{Watched: Watched{ID: verifyID}}).rules().Tick)
	require.NotZero(t, (&watchedServer{Watched: Watched{ID: "orders"}}).rules().Tick)
}
