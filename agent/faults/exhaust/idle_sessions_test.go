package exhaust

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/database/reply"
)

// limitedServer admits a number of sessions, and then refuses them with an error.
type limitedServer struct {
	free      int
	refusal   string
	unlimited bool
}

func (s *limitedServer) Ask(words ...string) (reply.Rows, error) {
	if s.unlimited && strings.Contains(words[0], "max_connections") {
		return reply.Of([]string{"1"}), nil
	}
	return reply.Rows{}, nil
}

func (s *limitedServer) flood(t *testing.T, connections int) *connectionLoad {
	counter, err := openCounter()
	require.NoError(t, err)
	t.Cleanup(func() { counter.Close() })
	logIn := func() (reply.Querier, error) {
		if s.free == 0 {
			return nil, &activeprobe.Failure{Reason: activeprobe.ReasonBusy, Detail: s.refusal}
		}
		s.free--
		return s, nil
	}
	return &connectionLoad{counter: int(counter.Fd()), want: connections, sessions: &idleSessions{logIn: logIn}}
}

func TestAFloodTakesEachFreeSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &limitedServer{free: 3, refusal: serverFull}
		c := s.flood(t, 5)
		c.sessions.started = time.Now()
		require.NoError(t, c.logIn())
		require.Len(t, c.sessions.open, 1, "the connections come first")
		time.Sleep(connectFirst)
		require.NoError(t, c.logIn())
		require.Len(t, c.sessions.open, 3)
		require.False(t, c.needsConnection(), "a full server would log each one")
		s.free = 9
		time.Sleep(fullPause)
		require.NoError(t, c.logIn())
		require.Len(t, c.sessions.open, 5)
	})
}

func TestAFloodThatCannotFillTheServerFails(t *testing.T) {
	require.ErrorContains(t, (&limitedServer{free: 9, unlimited: true}).flood(t, 5).logIn(), "max_connections is 0")
	require.ErrorContains(t, (&limitedServer{free: 2, refusal: "error 1226"}).flood(t, 5).logIn(), "allows only 2")
}
