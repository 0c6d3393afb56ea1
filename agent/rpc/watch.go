package rpc

import (
	"fmt"
	"hash/maphash"
	"slices"
	"time"

	"google.golang.org/grpc"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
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
				sent, snap = snap, brief(snap)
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
	is := outline(snap)
	if !p.sent.IsZero() && is == p.was && now.Sub(p.sent) < interval-interval/20 {
		return false
	}
	p.sent, p.was = now, is
	return true
}

var outlineSeed = maphash.MakeSeed()

// outline hashes the fields whose changes are sent immediately: the instances with their
// declarations and limits, the faults, and the node's capabilities. It omits measurements and the exact
// number of hits. TestEveryFieldChangesTheOutline lists the omitted fields.
func outline(s *state.Snapshot) uint64 {
	var h maphash.Hash
	h.SetSeed(outlineSeed)
	fmt.Fprintf(&h, "%q %q %q %q %q\n", s.PolicyDigest, s.IsolationPool, s.LimitsWriter, s.Journal, s.Unresolved)
	for i := range s.Instances {
		in := &s.Instances[i]
		r := &in.Resources // a resize waits until it reads these values back
		maphash.WriteComparable(&h, [...]string{
			in.ID, in.PodUID, in.ContainerID, string(in.Engine), in.Cgroup.Shared, in.PlacementErr, in.Cores, in.CoresErr,
			r.CPUs, r.MemoryNodes, in.CacheProblem,
		})
		maphash.WriteComparable(&h, [...]int64{int64(in.Cgroup.ID), r.CPUMillicores, r.UsableMillicores, r.MemoryLimitBytes})
		maphash.WriteComparable(&h, in.Err != "")
		if a := in.Autoscale; a != nil { // only growth is urgent
			maphash.WriteComparable(&h, [...]int64{max(a.CPU.Wanted, r.CPUMillicores), max(a.Memory.Wanted, r.MemoryLimitBytes)})
		}
		if a := in.Active; a != nil { // admission counts copies and voters
			fmt.Fprintf(&h, " copy %q %t %d", a.Copy, a.Votes != nil && *a.Votes, a.Voters)
			outlineDurability(&h, a.Durability)
		}
		maphash.WriteComparable(&h, in.BackupRunning)
		if c := in.Configured; c != nil {
			maphash.WriteComparable(&h, c.Role)
			if c.Needed != nil {
				maphash.WriteComparable(&h, *c.Needed)
			}
		}
		if in.Placement != nil {
			fmt.Fprintf(&h, " node %v", in.Placement.Nodes())
		}
		if in.Isolation != nil {
			fmt.Fprint(&h, isolationOutline(in.Isolation))
		}
		if in.Declared != nil {
			maphash.WriteComparable(&h, *in.Declared)
		}
	}
	for i := range s.Faults {
		f := &s.Faults[i]
		fmt.Fprintf(&h, "%q %q %q %q %t %t %q\n", f.UID, f.Phase, f.Reason, f.Err, f.Hits > 0, f.Verified, f.Residue)
	}
	for _, c := range s.Capabilities {
		fmt.Fprintf(&h, "%q %t %q\n", c.Name, c.OK, c.Detail)
	}
	return h.Sum64()
}

// outlineDurability omits the position, which changes with every commit.
func outlineDurability(h *maphash.Hash, d *state.Durability) {
	if d == nil {
		return
	}
	fmt.Fprintf(h, " needs %d %q %t %t", d.Needed, d.Rule, d.Listed, d.Acknowledges)
	for _, s := range d.Standbys {
		maphash.WriteComparable(h, s)
	}
}

// brief returns a copy of a snapshot without the statement and collector statistics.
func brief(snap *state.Snapshot) *state.Snapshot {
	out := *snap
	out.Collectors, out.Instances = nil, slices.Clone(snap.Instances)
	for i := range out.Instances {
		in := &out.Instances[i]
		in.Operations = nil
		if in.Statements != nil {
			s := *in.Statements
			s.Digests, s.Errors, s.Transactions, s.Running = nil, nil, nil, nil
			in.Statements = &s
		}
	}
	return &out
}
