package rpc

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/grants"
	"github.com/mooring-dev/mooring/agent/database/reach"
	"github.com/mooring-dev/mooring/agent/faults/injector"
	"github.com/mooring-dev/mooring/agent/node/policy"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/resources/admission"
	"github.com/mooring-dev/mooring/agent/resources/placement"
	"github.com/mooring-dev/mooring/agent/resources/resize"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/chaos"
)

// Server implements the gRPC API of an Agent.
type Server struct {
	agentpb.UnimplementedAgentServer
	// PublicMetrics answers Metrics. It may be nil.
	PublicMetrics func(prefixes []string) (string, error)

	Agent *Components
	log   *slog.Logger

	witness   *reach.Witness
	slots     *requestSlots
	passes    *grants.Passes
	diagnoses sharedDiagnoses
}

// NewServer returns a Server for the components of an agent.
func NewServer(a *Components, log *slog.Logger) *Server {
	return &Server{Agent: a, log: log, witness: &reach.Witness{}, slots: newRequestSlots(), passes: grants.NewPasses()}
}

// ServeUnix serves gRPC on the agent's Unix socket until ctx ends. The socket's mode is 0600, so only
// root can connect. ServeUnix replaces a stale socket, and fails if another process is listening on it.
func (s *Server) ServeUnix(ctx context.Context) error {
	path := s.Agent.Config.Socket
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return fmt.Errorf("create socket directory: %w", err)
	}
	if c, err := net.Dial("unix", path); err == nil {
		c.Close()
		return fmt.Errorf("another agent is listening on %s; stop it first or choose another --socket", path)
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("remove old socket: %w", err)
	}

	l, err := net.Listen("unix", path)
	if err != nil {
		return fmt.Errorf("listen on %s: %w", path, err)
	}
	if err := os.Chmod(path, 0o600); err != nil {
		return errors.Join(fmt.Errorf("set socket permissions: %w", err), l.Close())
	}

	g := grpc.NewServer(
		grpc.ChainUnaryInterceptor(s.recoverUnary, s.slots.await), grpc.ChainStreamInterceptor(s.recoverStream, s.slots.subscribe),
		grpc.WaitForHandlers(true), grpc.MaxConcurrentStreams(MaxStreams), grpc.MaxRecvMsgSize(MaxMessage),
	)
	agentpb.RegisterAgentServer(g, s)
	s.registerQueries(g)
	stop := context.AfterFunc(ctx, g.Stop)
	defer stop()
	if err := g.Serve(l); err != nil && ctx.Err() == nil {
		return fmt.Errorf("serve gRPC: %w", err)
	}
	return nil
}

// registerQueries adds the services that are the same on the node's socket and for controllers.
func (s *Server) registerQueries(g *grpc.Server) {
	agentpb.RegisterPlansServer(g, PlansServer{Server: s})
	agentpb.RegisterStoredRecordsServer(g, recordsServer{agent: s.Agent})
	agentpb.RegisterInspectionsServer(g, inspectionsServer{Server: s})
}

// recoverUnary converts a handler's panic to an error, so that one bad request cannot crash the agent.
func (s *Server) recoverUnary(ctx context.Context, req any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (reply any, err error) {
	defer s.recoverPanic(info.FullMethod, &err)
	return next(ctx, req)
}

// recoverStream is like recoverUnary for streaming methods.
func (s *Server) recoverStream(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo, next grpc.StreamHandler) (err error) {
	defer s.recoverPanic(info.FullMethod, &err)
	return next(srv, stream)
}

// recoverPanic recovers from a panic, logs it and sets *err. It must be called with defer.
func (s *Server) recoverPanic(method string, err *error) {
	if r := recover(); r != nil {
		s.log.Error("request panicked", "component", "server", "kind", method, "err", fmt.Sprint(r), "stack", string(debug.Stack()))
		*err = status.Errorf(codes.Internal, "internal error in the agent: %v", r)
	}
}

// Apply implements agentpb.AgentServer.
func (s *Server) Apply(ctx context.Context, r *agentpb.ApplyRequest) (*agentpb.ApplyReply, error) {
	reply, err := s.Execute(ctx, r)
	if err != nil {
		return nil, StatusOf(err)
	}
	if !r.GetDryRun() {
		s.Agent.Lanes.Watch(reply.GetInstance(), time.Now())
		s.Agent.Snapshots.Refresh(context.WithoutCancel(ctx))
		if p := r.GetPlacement(); p != nil && !p.GetAllNodes() {
			reply.LastMove = lastMoveToPB(s.Agent.Placement.LastMove(reply.GetInstance()))
		}
	}
	return reply, nil
}

// Execute is Apply without the gRPC status of its error, and without the fresh snapshot.
func (s *Server) Execute(ctx context.Context, r *agentpb.ApplyRequest) (*agentpb.ApplyReply, error) {
	if r.GetWithdraw() && r.GetUid() == agentpb.CapsUID {
		return s.Agent.releaseCaps()
	}
	if r.GetWithdraw() {
		f, err := s.Agent.StopFault(r.GetUid())
		if err != nil {
			return nil, err
		}
		return &agentpb.ApplyReply{Instance: sanitizeUTF8(f.Instance), Fault: faultToPB(*f)}, nil
	}

	if startsChange(r) {
		if err := s.Agent.Host.AdmitChange(); err != nil {
			return nil, err
		}
	}

	switch d := r.GetDesired().(type) {
	case *agentpb.ApplyRequest_Placement:
		var node *int
		if d.Placement.Node != nil {
			node = new(int(d.Placement.GetNode()))
		}

		o := placement.Options{
			Everywhere: d.Placement.GetAllNodes(),
			DryRun:     r.GetDryRun(),
			PodUID:     r.GetPodUid(),
			Cores:      d.Placement.GetCores(),
		}
		o.Force = r.GetForce()
		if o.Cores != placement.CoresShared && !slices.Contains(policy.CoresValues(), o.Cores) || o.Everywhere && o.Cores != "" {
			return nil, reject.Invalid(fmt.Errorf("invalid cores %q: use %q, or one of %q together with specific NUMA nodes", o.Cores,
				placement.CoresShared, policy.CoresValues()[1:]))
		}

		if d.Placement.GetRebalance() {
			if node == nil || o.Everywhere {
				return nil, reject.Invalid(errors.New("a node pool move must specify one NUMA node"))
			}
			out, err := s.Agent.Rebalance(ctx, r.GetInstance(), *node, o)
			return outcomeToPB(out), err
		}

		out, err := s.Agent.Place(ctx, r.GetInstance(), d.Placement.GetPolicy(), node, o)
		return outcomeToPB(out), err
	case *agentpb.ApplyRequest_Size:
		want := cgroup.Size{CPUMillicores: d.Size.CpuMillicores, MemoryBytes: d.Size.MemoryBytes}
		began := time.Now()
		out, err := s.Agent.Resize(ctx, r.GetInstance(), want, resize.Options{
			Force: r.GetForce(), Raw: r.GetRaw(), AboveRed: r.GetAboveRed(), GivesBack: r.GetGivesBack(),
			DryRun: r.GetDryRun(), PodUID: r.GetPodUid(), BypassKubelet: r.GetBypassKubelet(),
			AcceptUnknownCache: r.GetAcceptUnknownCache(),
		})
		if r.GetEpoch() == 0 && !r.GetDryRun() { // the controller counts its own resizes
			s.Agent.Resizes.CountRequest(began, err)
		}
		return outcomeToPB(out), err
	case *agentpb.ApplyRequest_Resize:
		return s.applyResize(ctx, r, d.Resize)
	case *agentpb.ApplyRequest_Fit:
		want := resize.Fit{MemoryBytes: d.Fit.GetMemoryBytes(), CacheBytes: d.Fit.GetCacheBytes(), Sized: d.Fit.CacheBytes != nil}
		want.KeepKeys = d.Fit.GetKeepKeys()
		want.CheckCache = !r.GetGivesBack()
		want.AcceptUnknownCache = r.GetAcceptUnknownCache()
		f, err := s.Agent.Fit(ctx, r.GetInstance(), want, resize.FitOptions{DryRun: r.GetDryRun(), PodUID: r.GetPodUid()})
		return fittingToPB(f), err
	case *agentpb.ApplyRequest_StartSize:
		return s.applyStartSize(ctx, r, d.StartSize)
	case *agentpb.ApplyRequest_Burst:
		out, err := s.Agent.Burst(ctx, r.GetInstance(), d.Burst.GetPercent(), resize.Options{DryRun: r.GetDryRun(), PodUID: r.GetPodUid()})
		return outcomeToPB(out), err
	case *agentpb.ApplyRequest_KeepCache:
		id, err := s.Agent.KeepCache(r.GetInstance(), d.KeepCache.GetFromBytes(), d.KeepCache.GetToBytes(),
			resize.FitOptions{DryRun: r.GetDryRun(), PodUID: r.GetPodUid()})
		return &agentpb.ApplyReply{Instance: sanitizeUTF8(id)}, err
	case *agentpb.ApplyRequest_Reserve:
		if d.Reserve.GetSize() == nil {
			return nil, reject.Invalid(errors.New("a reservation requires a size"))
		}
		want := cgroup.Size{CPUMillicores: d.Reserve.Size.CpuMillicores, MemoryBytes: d.Reserve.Size.MemoryBytes}
		o := admission.ReserveOptions{DryRun: r.GetDryRun(), Grows: d.Reserve.GetGrows(), AboveRed: r.GetAboveRed(), PodUID: r.GetPodUid()}
		id, err := s.Agent.Reserve(r.GetInstance(), want, d.Reserve.GetPeriod().AsDuration(), o)
		return &agentpb.ApplyReply{Instance: sanitizeUTF8(id)}, err
	case *agentpb.ApplyRequest_Fault:
		return s.applyFault(ctx, r, d.Fault)
	case *agentpb.ApplyRequest_Policy:
		declared, unread := declaredOf(d.Policy, s.Agent.Config.Version)
		all := policy.Declarations{
			Digest: d.Policy.GetDigest(), Pods: declared, Unread: unread, Lines: thresholdsOf(d.Policy.GetLines()),
			Isolation: isolationRulesOf(d.Policy.GetIsolation()), Gateways: gatewayTextsOf(d.Policy),
			Conflicts: conflictsOf(d.Policy), Unmatched: d.Policy.GetUnmatchedPods(),
		}
		if err := s.Agent.SetPolicy(ctx, all, r.GetDryRun()); err != nil {
			return nil, err
		}
		return &agentpb.ApplyReply{}, nil
	}

	return nil, reject.Because(agentpb.Rejection_UNSUPPORTED, "", reject.Invalid(errors.New(
		"the request contains no placement, size, burst, resize, fit, cache, reserve, fault or policy that this agent knows")))
}

// startsChange is false for rollbacks, which are always tried, and for faults and stepwise resizes, whose managers tell a
// new request from a repeated one.
func startsChange(r *agentpb.ApplyRequest) bool {
	switch d := r.GetDesired().(type) {
	case *agentpb.ApplyRequest_Policy, *agentpb.ApplyRequest_Fault, *agentpb.ApplyRequest_Resize:
		return false
	case *agentpb.ApplyRequest_Reserve:
		return d.Reserve.GetGrows() && d.Reserve.GetPeriod().AsDuration() > 0
	}
	return !r.GetGivesBack()
}

func (s *Server) applyFault(ctx context.Context, r *agentpb.ApplyRequest, d *agentpb.FaultSpec) (*agentpb.ApplyReply, error) {
	if err := checkTimes(d); err != nil {
		return nil, reject.Invalid(fmt.Errorf("fault %q: %w", r.GetUid(), err))
	}

	spec := chaos.Spec{
		UID: r.GetUid(), Kind: d.GetKind(), Instance: r.GetInstance(),
		Params: d.GetParams(), Duration: d.GetDuration().AsDuration(),
	}
	o := injector.Options{
		NotAfter:   TimeOf(d.GetNotAfter()),
		Lease:      d.GetLease().AsDuration(),
		DryRun:     r.GetDryRun(),
		PodUID:     r.GetPodUid(),
		Controller: r.GetEpoch() != 0,
	}
	f, changes, err := s.Agent.StartFault(ctx, spec, o)
	if err != nil {
		return nil, err
	}
	return &agentpb.ApplyReply{Instance: sanitizeUTF8(f.Instance), Changes: sanitizeAllUTF8(changes), Fault: faultToPB(*f)}, nil
}

// snapshot returns the latest snapshot with all details, or a gRPC error if there is none or it is stale.
func (s *Server) snapshot() (*state.Snapshot, error) {
	if _, err := s.briefSnapshot(); err != nil {
		return nil, err
	}
	return s.Agent.Snapshots.Complete(), nil
}

// briefSnapshot is like snapshot, but accepts deferred details.
func (s *Server) briefSnapshot() (*state.Snapshot, error) {
	if err := s.Agent.Snapshots.Stale(); err != nil {
		return nil, status.Error(codes.FailedPrecondition, err.Error())
	}
	return s.lastSnapshot()
}

// lastSnapshot is like briefSnapshot, but accepts a stale one.
func (s *Server) lastSnapshot() (*state.Snapshot, error) {
	snap := s.Agent.Snapshots.Latest()
	if snap == nil {
		return nil, status.Error(codes.FailedPrecondition, "the agent is still probing the node; retry in a few seconds")
	}
	return snap, nil
}

// instanceFilter resolves the optional instance of a request to its ID. An empty result selects all instances.
func instanceFilter(snap *state.Snapshot, ref string) (string, error) {
	if ref == "" {
		return "", nil
	}
	in, err := snap.Find(ref)
	if err != nil {
		return "", StatusOf(reject.Invalid(err))
	}
	return in.ID, nil
}

// Status implements agentpb.AgentServer.
func (s *Server) Status(context.Context, *agentpb.StatusRequest) (*agentpb.StatusReply, error) {
	return s.status(func(snap *state.Snapshot) *state.Snapshot {
		// An emergency stop lists the faults first, and must not wait for a tick.
		if slices.ContainsFunc(snap.Faults, func(f state.Fault) bool { return f.Phase != state.FaultEnded }) {
			return snap
		}
		return s.Agent.Snapshots.Complete()
	})
}

// status converts what view makes of the latest snapshot.
func (s *Server) status(view func(*state.Snapshot) *state.Snapshot) (*agentpb.StatusReply, error) {
	snap, err := s.lastSnapshot()
	if err != nil {
		return nil, err
	}
	reply := s.Agent.StatusToPB(view(snap))
	if err := s.Agent.Snapshots.Stale(); err != nil {
		markStale(reply, err)
	}
	return reply, nil
}

// Capabilities implements agentpb.AgentServer.
func (s *Server) Capabilities(context.Context, *agentpb.CapabilitiesRequest) (*agentpb.CapabilitiesReply, error) {
	reply, err := s.status(brief)
	if err != nil {
		return nil, err
	}
	return &agentpb.CapabilitiesReply{Capabilities: reply.GetCapabilities()}, nil
}

// StatusOf is the one place where errors become gRPC codes.
func StatusOf(err error) error {
	code := codes.Internal
	switch {
	case errors.Is(err, reject.ErrInvalid):
		code = codes.InvalidArgument
	case errors.Is(err, reject.ErrNoRoom):
		code = codes.OutOfRange
	case errors.Is(err, reject.ErrRefused):
		code = codes.FailedPrecondition
	case errors.Is(err, reject.ErrLater):
		code = codes.Aborted // the controller retries
	case errors.Is(err, context.DeadlineExceeded):
		code = codes.DeadlineExceeded
	case errors.Is(err, context.Canceled):
		code = codes.Canceled
	}

	if r, ok := errors.AsType[reject.Reasoned](err); ok {
		if detailed, failed := status.New(code, sanitizeUTF8(err.Error())).WithDetails(r.Detail); failed == nil {
			return detailed.Err()
		}
	}
	return status.Error(code, err.Error())
}
