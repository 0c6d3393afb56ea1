package leader

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestNewLeaderWaitsForAgentsToConnect(t *testing.T) {
	now := time.Now()
	r := NewTerm(func() time.Time { return now })
	require.Equal(t, time.Minute, r.Waited(now.Add(-time.Minute)))
	r.Start()
	now = now.Add(time.Second)
	require.Equal(t, time.Second, r.Waited(now.Add(-time.Minute)), "created before the term")
	require.Zero(t, r.Waited(now))
}
