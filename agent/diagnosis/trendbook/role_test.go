package trendbook

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// server is what a node's agent sees of one server, a second at a time.
type server struct {
	*testing.T
	book *Book
	now  time.Time
	in   *state.InstanceStatus
}

func newServer(t *testing.T) *server {
	s := snapshot(0, 1, 1)
	s.Instances[0].MainPID = 7
	return &server{T: t, book: NewBook(), now: begin, in: &s.Instances[0]}
}

// answers has a probe end now, with a role or with "" in silence.
func (s *server) answers(role string) {
	up := role != ""
	s.in.Active = &state.Active{
		Up:     &up,
		Role:   role,
		Probes: []state.ActiveProbe{{Kind: state.ProbeRead, Ended: s.now}, {Kind: state.ProbeWrite, Ended: s.now.Add(time.Hour)}},
	}
}

// goes on for so many seconds.
func (s *server) goes(seconds int) {
	for range seconds {
		snap := &state.Snapshot{Time: s.now}
		if s.in != nil {
			snap.Instances = []state.InstanceStatus{*s.in}
		}
		s.book.Add(snap)
		s.now = s.now.Add(time.Second)
	}
}

// told is each step in seconds from the begin on: since, after, and what it was.
func (s *server) told() []any {
	s.Helper()
	h, err := s.book.History("i0")
	require.NoError(s, err)
	var all []any
	seconds := func(t time.Time) any {
		if t.IsZero() {
			return nil
		}
		return int(t.Sub(begin) / time.Second)
	}
	for _, x := range h.Roles {
		what := x.Role
		switch {
		case !x.Known:
			what = "not known"
		case !x.Up:
			what = "silent"
		}
		all = append(all, seconds(x.Since), seconds(x.After), what)
	}
	return all
}

func TestAChangeOfRoleLiesBetweenTwoAnswers(t *testing.T) {
	s := newServer(t)
	s.goes(2)
	for _, role := range []string{"replica", "replica", "replica", "", "", "primary", "primary"} {
		s.answers(role)
		s.goes(5)
	}
	require.Equal(t, []any{2, nil, "replica", 17, 12, "silent", 27, 22, "primary"}, s.told())
}

func TestLateProbeResultIsRecorded(t *testing.T) {
	s := newServer(t)
	s.answers("primary")
	s.goes(5)
	s.answers("primary")
	s.goes(5)
	s.answers("primary")
	s.goes(1)
	up := false
	s.in.Active = &state.Active{Up: &up, Probes: s.in.Active.Probes}
	s.goes(1)
	require.Equal(t, []any{0, nil, "primary", 10, 5, "silent"}, s.told())
}

func TestAServerThatWasReplacedHadNoRoleMeanwhile(t *testing.T) {
	s := newServer(t)
	s.answers("primary")
	s.goes(13)
	s.in.MainPID = 8
	s.goes(3) // what is known of it is the former's answer
	s.answers("primary")
	s.goes(1)
	require.Equal(t, []any{0, nil, "primary", 13, 0, "silent", 16, 13, "primary"}, s.told())
}

func TestAServerThatIsGoneIsSilent(t *testing.T) {
	s := newServer(t)
	s.answers("primary")
	s.goes(11)
	was := s.in
	s.in = nil
	s.goes(4)
	s.in = was
	s.in.MainPID = 8
	s.in.Active = nil
	s.goes(5) // its agent has not asked it yet
	s.answers("replica")
	s.goes(1)
	require.Equal(t, []any{0, nil, "primary", 11, 0, "silent", 20, 15, "replica"}, s.told())
}

func TestRoleIsUnknownAfterProbingStops(t *testing.T) {
	s := newServer(t)
	s.answers("primary")
	s.goes(11)
	s.in.Active = nil
	s.goes(9)
	s.answers("primary")
	s.goes(1)
	require.Equal(t, []any{0, nil, "primary", 11, 0, "not known", 20, 11, "primary"}, s.told())
}

func TestAServerThatNobodyAsksHasNoRoles(t *testing.T) {
	s := newServer(t)
	s.goes(11)
	s.in.MainPID = 8
	s.goes(1)
	s.in = nil
	s.goes(1)
	require.Empty(t, s.told())
}

func TestAServerThatComesAndGoesFillsNoMemory(t *testing.T) {
	s := newServer(t)
	for range maxRoles {
		for _, role := range []string{"primary", ""} {
			s.answers(role)
			s.goes(1)
		}
	}
	require.Len(t, s.told(), 3*maxRoles)
	require.Equal(t, "silent", s.told()[3*maxRoles-1])
}
