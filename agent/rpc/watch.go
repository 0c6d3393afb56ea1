package rpc

import (
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/outline"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/reject"
)

// The bounds of WatchRequest.interval.
const (
	minInterval = 200 * time.Millisecond
	maxInterval = time.Hour
)

// Watch implements agentpb.AgentServer. A slow reader skips snapshots: each reply is built from the
// newest snapshot after the previous reply was sent.
func (s *Server) Watch(r *agentpb.WatchRequest, stream grpc.ServerStreamingServer[agentpb.StatusReply]) error {
	interval := r.GetInterval().AsDuration()
	if r.Interval != nil && (r.Interval.CheckValid() != nil || interval < minInterval || interval > maxInterval) {
		return StatusOf(reject.Invalid(fmt.Errorf("interval %v is not between %v and %v", interval, minInterval, maxInterval)))
	}

	var p pace
	var sent *state.Snapshot
	for {
		next := s.Agent.Snapshots.Next()
		// Readers date a status by its arrival, so one that reconnects must not get a stale snapshot.
		if snap, err := s.briefSnapshot(); err == nil && snap != sent && p.due(snap, interval, time.Now()) {
			if r.GetBrief() {
				sent = snap
				snap = brief(snap)
			} else {
				snap = s.Agent.Snapshots.Complete()
				sent = snap
			}
			if err := stream.Send(s.Agent.StatusToPB(snap)); err != nil {
				return err
			}
		}

		select {
		case <-stream.Context().Done():
			return nil
		case <-next:
		}
	}
}

// pace decides which snapshots one reader receives.
type pace struct {
	sent time.Time
	// was is the outline of the snapshot sent last.
	was uint64
}

// due reports whether to send snap, because the interval has passed or the outline has changed. It
// tolerates a tick that is early by 5% of the interval. Otherwise every second tick could be skipped.
func (p *pace) due(snap *state.Snapshot, interval time.Duration, now time.Time) bool {
	is := outline.Of(SnapshotToPB(brief(snap))).Urgent
	if !p.sent.IsZero() && is == p.was && now.Sub(p.sent) < interval-interval/20 {
		return false
	}
	p.sent = now
	p.was = is
	return true
}

// brief returns a copy of a snapshot without the statement and collector statistics.
func brief(snap *state.Snapshot) *state.Snapshot {
	out := *snap
	out.Collectors = nil
	out.Instances = slices.Clone(snap.Instances)
	for i := range out.Instances {
		in := &out.Instances[i]
		in.Operations = nil
		if in.Statements != nil {
			s := *in.Statements
			s.Digests = nil
			s.Errors = nil
			s.Transactions = nil
			s.Running = nil
			in.Statements = &s
		}
	}
	return &out
}
