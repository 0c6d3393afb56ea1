package fleet

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

func TestClockOffsetIgnoresDeliveryDelay(t *testing.T) {
	received := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	for name, tt := range map[string]struct{ offset, previous, want time.Duration }{
		"synchronized":                {0, 0, 0},
		"a few seconds ahead":         {5 * time.Second, 0, 5 * time.Second},
		"a delayed status":            {-5 * time.Second, 0, 0},
		"an hour behind":              {-time.Hour, 0, -time.Hour},
		"ahead with a delayed status": {time.Hour - 5*time.Second, time.Hour, time.Hour},
		"corrected":                   {0, time.Hour, 0},
	} {
		status := &agentpb.StatusReply{Time: timestamppb.New(received.Add(tt.offset))}
		require.Equal(t, tt.want, clockOffset(status, received, tt.previous), name)
	}
}

func TestAgentsWithWrongClocksAreUnderstood(t *testing.T) {
	for name, tt := range map[string]struct{ wrong time.Duration }{
		"an hour ahead":  {time.Hour},
		"an hour behind": {-time.Hour},
		"right":          {0},
	} {
		t.Run(name, func(t *testing.T) {
			ca := newAuthority(t)
			dir := t.TempDir()
			ca.write(dir, "mooring-controller", time.Hour)
			agent := newFakeAgent(t, "", ca, "mooring-agent", time.Hour)
			began := time.Now().Add(-time.Minute)
			agent.mu.Lock()
			agent.ahead = &tt.wrong
			agent.reply.Faults = []*agentpb.Fault{{Uid: "f", Started: timestamppb.New(began.Add(tt.wrong))}}
			agent.mu.Unlock()
			f, changes := newFleet(t, dir)
			connecting := time.Now()
			f.Set([]Endpoint{{Node: "n1", Address: agent.address, Ready: true}})
			becomes(t, f, "")
			s, err := f.Status("n1")
			require.NoError(t, err)
			// The measured offset is short by the status's delivery time, which is at most the time since connecting.
			off := tt.wrong - s.Ahead
			require.GreaterOrEqual(t, off, time.Duration(0))
			require.LessOrEqual(t, off, time.Since(connecting))
			require.WithinRange(t, s.Reply.GetTime().AsTime().Add(-off), connecting, time.Now())
			require.WithinDuration(t, began.Add(off), s.Reply.GetFaults()[0].GetStarted().AsTime(), 0)

			until := time.Now().Add(time.Minute)
			r := &agentpb.ApplyRequest{
				Uid:     "u",
				Desired: &agentpb.ApplyRequest_Fault{Fault: &agentpb.FaultSpec{NotAfter: timestamppb.New(until)}},
			}
			_, err = f.Apply(t.Context(), "n1", 0, r)
			require.NoError(t, err)
			require.WithinDuration(t, until.Add(s.Ahead), agent.asked[0].GetFault().GetNotAfter().AsTime(), 0)
			require.True(t, until.Equal(r.GetFault().GetNotAfter().AsTime()), "the caller's request is left alone")
			h, err := f.History(t.Context(), "n1", &agentpb.HistoryRequest{Since: timestamppb.New(began), Until: timestamppb.New(until)})
			require.NoError(t, err)
			require.True(t, began.Equal(h.GetRemembered().AsTime()))
			require.True(t, until.Equal(h.GetSteps()[0].GetStart().AsTime()))

			t.Run("and their times do not move with each status", func(t *testing.T) {
				for range 2 { // it was set, and it has connected
					require.Equal(t, "n1", <-changes)
				}
				agent.set(func(*agentpb.StatusReply) { *agent.ahead -= (behindTolerance - aheadTolerance) / 2 }) // mid-tolerance
				agent.set(func(r *agentpb.StatusReply) { r.Faults = append(r.Faults, &agentpb.Fault{Uid: "g"}) })
				require.Equal(t, "n1", <-changes)
				require.Empty(t, changes)
				later, err := f.Status("n1")
				require.NoError(t, err)
				require.Equal(t, s.Reply.GetFaults()[0].GetStarted().AsTime(), later.Reply.GetFaults()[0].GetStarted().AsTime())
			})
		})
	}
}
