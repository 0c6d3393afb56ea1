package rpc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/resources/resize"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

// applyResize starts or aborts a resize that the agent runs without a controller.
func (s *Server) applyResize(ctx context.Context, r *agentpb.ApplyRequest, d *agentpb.Resize) (*agentpb.ApplyReply, error) {
	var out *writer.Outcome
	var z *resize.Operation
	var err error
	if d.GetAbort() {
		out, z, err = s.Agent.Resizes.Abort(r.GetInstance())
	} else {
		var want resize.Spec

		want, err = resizeSpecOf(d)
		if err != nil {
			return nil, reject.Invalid(fmt.Errorf("resize %q: %w", r.GetInstance(), err))
		}

		o := resize.Options{Force: r.GetForce(), Raw: r.GetRaw(), AboveRed: r.GetAboveRed(), DryRun: r.GetDryRun(), PodUID: r.GetPodUid()}
		began := time.Now()

		out, z, err = s.Agent.Resizes.Start(ctx, r.GetUid(), r.GetInstance(), want, o)
		if z == nil && !o.DryRun {
			s.Agent.Resizes.CountRequest(began, err)
		}
	}
	if err != nil {
		return nil, err
	}
	reply := outcomeToPB(out)
	reply.Resizing = resizingToPB(z)
	return reply, nil
}

func resizeSpecOf(d *agentpb.Resize) (resize.Spec, error) {
	size := cmp.Or(d.GetSize(), &agentpb.Size{})
	want := resize.Spec{
		Size:  cgroup.Size{CPUMillicores: size.CpuMillicores, MemoryBytes: size.MemoryBytes},
		Cache: d.GetCache(), AtOnce: d.GetAtOnce(),
	}
	if d.Timeout != nil {
		want.Timeout = d.GetTimeout().AsDuration()
		if d.Timeout.CheckValid() != nil || want.Timeout <= 0 || want.Timeout > resize.Retention {
			return want, fmt.Errorf("the timeout must be above 0 and at most %v", resize.Retention)
		}
	}

	if d.Soak == nil && len(d.GetLimits()) == 0 {
		return want, nil
	}
	if d.Soak == nil || d.Soak.CheckValid() != nil || d.GetSoak().AsDuration() <= 0 || len(d.GetLimits()) == 0 {
		return want, errors.New("a soak requires a duration and at least one guard limit")
	}

	want.Soak = &crdtypes.Soak{Duration: crdtypes.DurationOf(d.GetSoak().AsDuration())}
	for _, l := range d.GetLimits() {
		g := crdtypes.GuardLimit{
			MaxP99:         l.GetMaxP99(),
			MaxErrors:      l.GetMaxErrors(),
			MaxThrottled:   l.GetMaxThrottled(),
			MaxMemoryStall: l.GetMaxMemoryStall(),
		}
		if l.GetMinRate() != "" {
			g.MinRate = new(intstr.Parse(l.GetMinRate()))
		}

		if l.GetMaxReplicationDelay() != "" {
			g.MaxReplicationDelay = new(crdtypes.Duration(l.GetMaxReplicationDelay()))
		}
		if l.GetFor() != "" {
			g.For = new(crdtypes.Duration(l.GetFor()))
		}
		want.Soak.Limits = append(want.Soak.Limits, g)
	}
	return want, nil
}

func resizingToPB(r *resize.Operation) *agentpb.Resizing {
	if r == nil {
		return nil
	}

	return &agentpb.Resizing{
		Uid:     sanitizeUTF8(r.UID),
		From:    sizeToPB(r.Original()),
		To:      sizeToPB(r.Asked.Size),
		State:   string(r.State),
		Percent: int32(r.Percent),
		Step:    sanitizeUTF8(r.Step),
		Done:    sanitizeAllUTF8(r.Done),
		Began:   timeToPB(r.Began),
		Ended:   timeToPB(r.Ended),
	}
}

func sizeToPB(s cgroup.Size) *agentpb.Size {
	return &agentpb.Size{CpuMillicores: s.CPUMillicores, MemoryBytes: s.MemoryBytes}
}

func (s *Server) applyStartSize(
	ctx context.Context, r *agentpb.ApplyRequest, d *agentpb.StartSize,
) (*agentpb.ApplyReply, error) {
	size := func(s *agentpb.Size) cgroup.Size {
		s = cmp.Or(s, &agentpb.Size{})
		return cgroup.Size{CPUMillicores: s.CpuMillicores, MemoryBytes: s.MemoryBytes}
	}
	want := resize.StartSize{
		From: size(d.GetFrom()), To: size(d.GetTo()), Pod: size(d.GetPod()), PodCPURequest: d.GetPodCpuRequest(),
	}
	out, err := s.Agent.Resizes.SetStartSize(ctx, r.GetInstance(), want, resize.Options{
		AboveRed: r.GetAboveRed(), GivesBack: r.GetGivesBack(), DryRun: r.GetDryRun(), PodUID: r.GetPodUid(),
		BypassKubelet: r.GetBypassKubelet(),
	})
	return outcomeToPB(out), err
}
