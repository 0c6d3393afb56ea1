package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/peer"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/guard"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
)

// pollInterval is the interval at which the CLI polls the agent for progress.
const pollInterval = 500 * time.Millisecond

// setSoak copies the soak duration and guards to a resize request. soak may be nil.
func setSoak(r *agentpb.Resize, soak *crdtypes.Soak) error {
	if soak == nil {
		return nil
	}

	length, err := soak.Duration.Parse()
	if err != nil {
		return err
	}

	r.Soak = durationpb.New(length)
	for _, l := range soak.Limits {
		g := &agentpb.GuardLimit{MaxP99: l.MaxP99, MaxErrors: l.MaxErrors, MaxThrottled: l.MaxThrottled, MaxMemoryStall: l.MaxMemoryStall}
		if l.MinRate != nil {
			g.MinRate = l.MinRate.String()
		}
		if l.MaxReplicationDelay != nil {
			g.MaxReplicationDelay = string(*l.MaxReplicationDelay)
		}
		if l.For != nil {
			g.For = string(*l.For)
		}
		r.Limits = append(r.Limits, g)
	}
	return nil
}

// resize requests a resize. If the agent runs it in the background, resize shows its progress.
func (c *client) resize(ctx context.Context, r *agentpb.ApplyRequest) error {
	var reply *agentpb.ApplyReply
	var reached peer.Peer // has no address if the request was never sent
	err := c.callWithTimeout(ctx, func(ctx context.Context, a agentpb.AgentClient) (err error) {
		reply, err = a.Apply(ctx, r, grpc.Peer(&reached))
		return err
	})
	var lost *agentError
	if errors.As(err, &lost) && lost.code == codes.Unavailable && reached.Addr != nil && !r.GetDryRun() {
		return c.recoverResize(ctx, r)
	}

	if err != nil {
		return err
	}
	if z := reply.GetResizing(); z != nil {
		return c.watchResize(ctx, reply.GetInstance(), z.GetUid(), r.GetResize().GetAbort())
	}
	return c.printResult(r, reply)
}

// recoverResize determines the result of a request after the agent exited without responding. It waits for
// the agent to restart. It does not resend the request, because a single-step resize stores no UID by
// which the agent could detect the duplicate.
func (c *client) recoverResize(ctx context.Context, r *agentpb.ApplyRequest) error {
	if c.format != "json" {
		fmt.Fprintf(c.out, "the agent exited before it responded; waiting up to %s for it to restart\n", units.ExactDuration(c.timeout))
	}

	in, err := c.awaitInstance(ctx, r.GetInstance())
	if err != nil {
		return err
	}

	id := in.GetId()
	z := in.GetResizing()
	asked := r.GetResize()
	state := crdtypes.ResizeState(z.GetState())
	open := z != nil && z.GetEnded() == nil
	switch {
	case z.GetUid() == r.GetUid():
		return c.watchResize(ctx, id, z.GetUid(), false)
	case asked.GetAbort() && (state == crdtypes.TargetRollingBack || state == crdtypes.TargetRolledBack):
		return c.watchResize(ctx, id, z.GetUid(), true)
	case asked.GetAbort() && open:
		return &localError{fmt.Errorf("the resize of %s was not aborted and is still in progress: retry the command", id)}
	case asked.GetAbort():
		return &localError{fmt.Errorf("nothing was rolled back: no resize of %s is in progress", id)}
	case open:
		return &localError{fmt.Errorf("another resize of %s is in progress: run `mooringctl resize %[1]s` to see its status", id)}
	}

	// A single-step resize leaves no status. The restarted agent has either kept it or rolled it back
	// completely.
	has := in.GetResources()
	if asked.GetCache() || asked.GetSoak() != nil || !hasSize(has, cmp.Or(asked.GetSize(), r.GetSize())) {
		return &localError{fmt.Errorf("the resize of %s was not applied; it has CPU %s and memory %s: retry the command",
			id, cpu(has.GetCpuMillicores()), limit(has.GetMemoryLimitBytes()))}
	}
	if c.format == "json" {
		return c.json(&agentpb.ApplyReply{Instance: id, Resources: has})
	}

	c.printResources(id, has)
	return nil
}

// hasSize reports whether the limits match the requested size. The kernel rounds memory down to whole
// pages.
func hasSize(has *agentpb.Resources, want *agentpb.Size) bool {
	page := int64(os.Getpagesize())
	return (want.CpuMillicores == nil || guard.SameCPU(has.GetCpuMillicores(), *want.CpuMillicores)) &&
		(want.MemoryBytes == nil || has.GetMemoryLimitBytes() == *want.MemoryBytes/page*page)
}

// awaitInstance polls until the agent reports the instance, or until --timeout expires.
func (c *client) awaitInstance(ctx context.Context, ref string) (*agentpb.Instance, error) {
	waiting, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	for {
		if found, _ := c.findInstances(waiting, ref); len(found) == 1 { // an error means that the agent is not running yet
			return found[0], nil
		}
		select {
		case <-waiting.Done():
			return nil, &localError{fmt.Errorf("the agent exited before it responded, and no agent has reported %s since: "+
				"a resize that had started resumes when the agent restarts; check with `mooringctl resize %[1]s`", ref)}
		case <-time.After(pollInterval):
		}
	}
}

// findInstances returns the instances whose ID or name is ref.
func (c *client) findInstances(ctx context.Context, ref string) (found []*agentpb.Instance, err error) {
	err = c.callWithTimeout(ctx, func(ctx context.Context, a agentpb.AgentClient) error {
		s, err := a.Status(ctx, &agentpb.StatusRequest{})
		for _, in := range s.GetInstances() {
			if in.GetId() == ref || in.GetName() == ref {
				found = append(found, in)
			}
		}
		return err
	})
	return found, err
}

// watchLatestResize shows the progress of the instance's latest resize.
func (c *client) watchLatestResize(ctx context.Context, ref string) error {
	found, err := c.findInstances(ctx, ref)
	switch {
	case err != nil:
		return err
	case len(found) == 0:
		return fmt.Errorf("instance %q not found on this node: run `mooringctl instances` to list instances", ref)
	case len(found) > 1:
		return fmt.Errorf("%d instances are named %q: specify an ID from `mooringctl instances`", len(found), ref)
	case found[0].GetResizing() == nil:
		return fmt.Errorf("specify --cpu, --memory or both: no resize of %q is in progress", ref)
	}
	return c.watchResize(ctx, found[0].GetId(), found[0].GetResizing().GetUid(), false)
}

// watchResize shows the progress of a resize until it finishes. It tolerates an agent restart, because
// the new agent resumes the resize.
func (c *client) watchResize(ctx context.Context, id, uid string, aborted bool) error {
	out := c.out
	if c.format == "json" {
		out = io.Discard // JSON output contains only the final result
	}

	bar := screen.NewBar(out)
	defer bar.Close()
	f := stepPrinter{out: bar, lines: !bar.Terminal() && c.format != "json"}
	for lastSeen := time.Now(); ; {
		in, at, err := c.instanceStatus(ctx, id)
		z := in.GetResizing()
		switch {
		case ctx.Err() != nil:
			return &localError{
				fmt.Errorf("stopped watching; the resize continues: run `mooringctl resize %s` to see its status, or add --abort to roll it back", id),
			}
		case z == nil && time.Since(lastSeen) > c.timeout:
			return &localError{
				errors.Join(fmt.Errorf("no status received for %s in %s; the resize continues whenever the agent is running", id,
					units.ExactDuration(c.timeout)), err),
			}
		case z == nil:
		case z.GetUid() != uid:
			return &localError{fmt.Errorf("another resize of %s has started in the meantime", id)}
		default:
			lastSeen = time.Now()
			f.print(z)
			bar.Show(progress(in))
			// Wait for a snapshot taken after the resize ended, so that it has the final limits.
			if z.GetEnded() != nil && at.After(z.GetEnded().AsTime()) {
				bar.Close()
				return c.printResizeResult(in, aborted, f.outcome(z))
			}
		}

		select {
		case <-ctx.Done():
		case <-time.After(pollInterval):
		}
	}
}

// instanceStatus returns an instance and the time of its snapshot. The instance is nil if it is unknown or the
// agent is unreachable.
func (c *client) instanceStatus(ctx context.Context, id string) (in *agentpb.Instance, at time.Time, err error) {
	err = c.callWithTimeout(ctx, func(ctx context.Context, a agentpb.AgentClient) error {
		s, err := a.Status(ctx, &agentpb.StatusRequest{})
		at = s.GetTime().AsTime()
		for _, i := range s.GetInstances() {
			if i.GetId() == id {
				in = i
			}
		}
		return err
	})
	return in, at, err
}

// stepPrinter prints each step of a resize once.
type stepPrinter struct {
	out io.Writer
	// lines is true if there is no progress bar. The current step is then printed as a line.
	lines   bool
	printed int
	last    string
	// reason is why the resize is rolled back, once that has been printed.
	reason string
}

func (f *stepPrinter) print(z *agentpb.Resizing) {
	for _, line := range z.GetDone()[min(f.printed, len(z.GetDone())):] {
		fmt.Fprintln(f.out, line)
		f.printed++
	}
	if step := z.GetStep(); f.lines && step != f.last && z.GetEnded() == nil {
		fmt.Fprintln(f.out, step)
		f.last = step
		if z.GetState() == string(crdtypes.TargetRollingBack) && f.reason == "" {
			_, f.reason, _ = strings.Cut(step, ": ")
		}
	}
}

// outcome returns the last step of a finished resize, without repeating the reason for its rollback.
func (f *stepPrinter) outcome(z *agentpb.Resizing) string {
	if rest, ok := strings.CutPrefix(z.GetStep(), f.reason); ok && f.reason != "" {
		return "the resize was stopped for the reason above" + rest
	}
	return z.GetStep()
}

func progress(in *agentpb.Instance) screen.Progress {
	return screen.Progress{
		Percent: int(in.GetResizing().GetPercent()),
		Step:    in.GetResizing().GetStep(),
		CPU:     float64(in.GetResources().GetCpuMillicores()) / 1000,
		CPUUsed: in.GetLoad().GetCpuCores(),
		Memory:  in.GetResources().GetMemoryLimitBytes(),
		InUse:   in.GetResources().GetMemoryInUseBytes(),
		P99:     in.GetLoad().GetP99().AsDuration(),
	}
}

// printResizeResult prints the result of a resize. For an aborted resize, a completed rollback counts as success.
func (c *client) printResizeResult(in *agentpb.Instance, aborted bool, outcome string) error {
	z := in.GetResizing()
	want := crdtypes.TargetVerified
	if aborted {
		want = crdtypes.TargetRolledBack
	}
	if z.GetState() != string(want) {
		return &localError{errors.New(outcome)}
	}
	if c.format == "json" {
		return c.json(&agentpb.ApplyReply{Instance: in.GetId(), Resources: in.GetResources(), Resizing: z})
	}

	if aborted {
		fmt.Fprintln(c.out, outcome)
	}

	c.printResources(in.GetId(), in.GetResources())
	return nil
}
