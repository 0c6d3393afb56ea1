package rpc

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/node/policy"
	"github.com/mooring-dev/mooring/agent/node/pool"
	"github.com/mooring-dev/mooring/agent/resources/resize"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/numa"
)

func SnapshotToPB(s *state.Snapshot) *agentpb.StatusReply {
	r := &agentpb.StatusReply{
		ProtocolVersion:  agentpb.Version,
		Time:             timestamppb.New(s.Time),
		NodeName:         s.NodeName,
		Version:          s.Version,
		UnknownListeners: int32(s.UnknownListeners),
		Unresolved:       sanitizeAllUTF8(s.Unresolved),
		Probe:            &agentpb.Probe{Mode: s.Probe.Mode, Detail: sanitizeUTF8(s.Probe.Detail), Lost: s.Probe.Lost},
		Journal:          sanitizeUTF8(s.Journal),
		PolicyDigest:     s.PolicyDigest,
		Epoch:            s.Epoch,
		LimitsWriter:     s.LimitsWriter,
		Pool:             poolToPB(s.Pool),
		IsolationPool:    s.IsolationPool,
	}
	for i := range s.Instances {
		r.Instances = append(r.Instances, InstanceToPB(&s.Instances[i]))
	}

	for _, f := range s.Faults {
		r.Faults = append(r.Faults, faultToPB(f))
	}

	for _, c := range s.Capabilities {
		r.Capabilities = append(r.Capabilities, &agentpb.Capability{Name: c.Name, Ok: c.OK, Detail: sanitizeUTF8(c.Detail)})
	}

	for _, c := range s.Collectors {
		r.Collectors = append(r.Collectors,
			&agentpb.Collector{Name: c.Name, Duration: durationpb.New(c.Duration), Error: sanitizeUTF8(c.Err)})
	}

	for _, n := range s.Nodes {
		pb := &agentpb.NumaNode{
			Id: int32(n.ID), Cpus: n.CPUs, TotalBytes: n.TotalBytes, FreeBytes: n.FreeBytes,
			Cores: int32(n.Cores), Caches: n.Caches, Interfaces: n.Interfaces, RoomMillicores: n.RoomMillicores, RoomBytes: n.RoomBytes,
			Reserved: n.Reserved,
		}
		for _, d := range n.Distances {
			pb.Distances = append(pb.Distances, int32(d))
		}

		for _, p := range n.HugePages {
			pb.HugePages = append(pb.HugePages,
				&agentpb.HugePages{PageBytes: p.PageBytes, TotalBytes: p.TotalBytes, FreeBytes: p.FreeBytes})
		}
		r.Nodes = append(r.Nodes, pb)
	}
	return r
}

func InstanceToPB(s *state.InstanceStatus) *agentpb.Instance {
	r := &agentpb.Instance{
		Id: sanitizeUTF8(s.ID), Name: sanitizeUTF8(s.Name), Namespace: s.Namespace, Pod: s.Pod, Container: s.Container,
		Engine: string(s.Engine), Source: s.Source,
		Cgroup: sanitizeUTF8(s.Cgroup.Path), CgroupVersion: int32(s.Cgroup.Version), Shared: sanitizeUTF8(s.Cgroup.Shared),
		MainPid: int32(s.MainPID), Processes: int32(len(s.PIDs)),
		DataDir: sanitizeUTF8(s.DataDir), DataDevice: s.DataDevice.String(), HostNetwork: s.HostNetwork,
		Resources: resourcesToPB(s.Resources), Error: sanitizeUTF8(s.Err),
		PodUid: s.PodUID, ContainerId: s.ContainerID, PlacementError: sanitizeUTF8(s.PlacementErr), Moving: s.Moving,
		Cores: s.Cores, OwnCpus: s.OwnCPUs, CoresError: sanitizeUTF8(s.CoresErr),
		Disk: s.Disk, DiskNodes: s.DiskNodes, LastMove: lastMoveToPB(s.LastMove), RuntimeSpec: runtimeSpecToPB(s.RuntimeSpec),
		Isolation: isolationToPB(s.Isolation), WeeklyMillicores: s.WeeklyMillicores,
	}
	r.GatewayTexts = s.GatewayTexts != nil
	if d := s.Declared; d != nil {
		r.Cluster = d.Cluster
		r.Role = d.Role
		r.Policy = d.Policy
		r.Numa = d.NUMA
		r.Alerting = alertingToPB(d.Alerting)
		r.FoldNumberedTables = d.Statements.FoldNumberedTables
		r.SessionsPolicy = d.Sessions.Set
		r.FindingRules = d.FindingRules != ""
		r.InspectionPolicy = d.Inspection != ""
	}

	for _, p := range s.Ports {
		r.Ports = append(r.Ports, uint32(p))
	}

	switch p := s.Placement; {
	case p == nil:
	case len(p.Others) > 0:
		r.NumaNodes = numa.NewCPUSet(p.Nodes()...).String()
	default:
		n := int32(p.Node)
		r.NumaNode = &n
	}
	if share, ok := s.LocalShare(); ok {
		r.LocalShare = &share
	}

	r.Diagnosis = diagnosisToPB(s.Diagnosis)
	r.Active = activeToPB(s.Active)
	r.Autoscale = autoscaleToPB(s.Autoscale)
	r.CacheProblem = s.CacheProblem
	r.BackupRunning = s.BackupRunning
	r.Configured = configuredToPB(s.Configured)
	statementsToPB(r, s.Statements)
	for _, o := range s.Operations {
		r.Operations = append(r.Operations, &agentpb.Operation{Name: o.Name, Error: o.Error, Count: o.Count, Sum: durationpb.New(o.Sum)})
	}
	return r
}

func runtimeSpecToPB(s *state.RuntimeSpec) *agentpb.RuntimeSpec {
	if s == nil {
		return nil
	}
	r := &agentpb.RuntimeSpec{
		Cgroup: s.Cgroup, CpuMillicores: s.CPUMillicores, MemoryLimitBytes: s.MemoryLimitBytes,
		Cpus: s.CPUs, MemoryNodes: s.MemoryNodes, DataVolume: s.DataVolume,
	}
	for _, d := range s.Drift {
		r.Drift = append(r.Drift, &agentpb.Drift{Field: d.Field, Runtime: d.Runtime, Kernel: sanitizeUTF8(d.Kernel)})
	}
	return r
}

func resourcesToPB(s state.Resources) *agentpb.Resources {
	r := &agentpb.Resources{
		CpuMillicores:      s.CPUMillicores,
		CpuBurstMillicores: s.CPUBurstMillicores,
		CpuUsage:           durationpb.New(s.CPUUsage),
		CpuThrottled:       durationpb.New(s.CPUThrottled),
		MemoryLimitBytes:   s.MemoryLimitBytes,
		MemoryUsageBytes:   s.MemoryUsageBytes,
		MemoryInUseBytes:   s.MemoryInUseBytes,
		OomKills:           s.OOMKills,
		Cpus:               s.CPUs,
		MemoryNodes:        s.MemoryNodes,
		NodeBytes:          map[int32]int64{},
		UsableMillicores:   s.UsableMillicores,
		CacheBytes:         s.CacheBytes,
	}
	for n, b := range s.NodeBytes {
		r.NodeBytes[int32(n)] = b
	}
	return r
}

func faultToPB(f state.Fault) *agentpb.Fault {
	return &agentpb.Fault{
		Uid: f.UID, Kind: f.Kind, Instance: sanitizeUTF8(f.Instance), Params: f.Params,
		Started: timeToPB(f.Started), Deadline: timeToPB(f.Deadline), Ended: timeToPB(f.Ended),
		Phase: string(f.Phase), Reason: f.Reason, Hits: f.Hits, Error: sanitizeUTF8(f.Err),
		Verified: f.Verified, Residue: sanitizeAllUTF8(f.Residue), LeaseUntil: timeToPB(f.LeaseUntil),
	}
}

// declaredOf converts the declarations of a policy. It skips those that cannot be converted, and returns
// an error message for each. SetPolicy validates the rest.
func declaredOf(p *agentpb.Policy, version string) (declared []state.Declared, unread []string) {
	for _, in := range p.GetInstances() {
		d, err := declarationOf(in, version)
		if err != nil {
			unread = append(unread, policy.Ignored(d, err))
			continue
		}
		declared = append(declared, d)
	}
	return declared, unread
}

// declarationOf converts one declaration. It rejects values that this version does not know, because
// applying only part of a declaration would misconfigure the instance.
func declarationOf(in *agentpb.Declared, version string) (state.Declared, error) {
	d := state.Declared{
		Namespace: in.GetNamespace(),
		Pod:       in.GetPod(),
		PodUID:    in.GetPodUid(),
		Container: in.GetContainer(),
		Engine:    state.Engine(in.GetEngine()),
		Cluster:   in.GetCluster(),
		Role:      in.GetRole(),
		Policy:    in.GetPolicy(),
		NUMA:      in.GetNuma(),
		Cores:     in.GetCores(),
		Bursty:    in.GetBursty(),
		Alerting:  alertingOf(in.GetAlerting()),
		Limits:    limitsOf(in.GetLimits()),
		Autoscale: autoscalePolicyOf(in.GetAutoscale()),
	}
	d.FindingRules = findingRulesOf(in.GetFindingRules())
	d.Inspection = inspectionPolicyOf(in.GetInspection())
	d.Gateway = state.GatewayProcess{Executable: in.GetGatewayExecutable(), Port: uint16(in.GetGatewayPort())}
	var errs []error
	if uint32(d.Gateway.Port) != in.GetGatewayPort() {
		errs = append(errs, fmt.Errorf("gateway.port %d is not a TCP port", in.GetGatewayPort()))
	}
	if _, known := d.Engine.Facts(); !known {
		errs = append(errs, fmt.Errorf("engine %q is unknown to agent %s, which supports %v", d.Engine, version, discovery.Engines()))
	}
	if roles := []string{"primary", "replica", ""}; !slices.Contains(roles, d.Role) {
		errs = append(errs, fmt.Errorf("role %q is unknown to agent %s, which supports %q", d.Role, version, roles))
	}
	if placements := state.Placements(); !slices.Contains(placements, d.NUMA) {
		errs = append(errs, fmt.Errorf("NUMA placement %q is unknown to agent %s, which supports %q", d.NUMA, version, placements))
	}
	if !slices.Contains(policy.CoresValues(), d.Cores) {
		errs = append(errs, fmt.Errorf("cores value %q is unknown to agent %s, which supports %q", d.Cores, version, policy.CoresValues()))
	}
	if n := len(in.GetDirectories()); n > state.MaxDirectories {
		errs = append(errs, fmt.Errorf("%d directories are specified, but the maximum is %d", n, state.MaxDirectories))
	}
	for i, p := range in.GetDirectories()[:min(state.MaxDirectories, len(in.GetDirectories()))] {
		if p.GetName() == "" || !path.IsAbs(p.GetPath()) {
			errs = append(errs, fmt.Errorf("directory %q at %q requires a name and an absolute path", p.GetName(), p.GetPath()))
		}
		d.Directories[i] = state.NamedPath{Name: p.GetName(), Path: p.GetPath()}
	}
	var err error

	d.Probe, err = probeSpecOf(in.GetProbe())
	if err != nil {
		errs = append(errs, fmt.Errorf("probe: %w", err))
	}

	d.Sessions, err = sessionsPolicyOf(in.GetSessions())
	if err != nil {
		errs = append(errs, fmt.Errorf("sessions: %w", err))
	}

	d.Statements, err = statementsOf(in.GetStatements())
	if err != nil {
		errs = append(errs, fmt.Errorf("statements: %w", err))
	}

	return d, errors.Join(errs...)
}

func gatewayTextsOf(p *agentpb.Policy) (all []state.GatewayTexts) {
	for _, g := range p.GetGateways() {
		all = append(all, state.GatewayTexts{
			Namespace: g.GetNamespace(), Pod: g.GetPod(), NoText: g.GetNoText(), DigestsOff: g.GetDigestsOff(),
		})
	}
	return all
}

// checkTimes rejects malformed or out-of-range durations and timestamps. StartFault checks for missing
// ones.
func checkTimes(d *agentpb.FaultSpec) error {
	var errs []error
	if d.Duration != nil && d.Duration.CheckValid() != nil {
		errs = append(errs, fmt.Errorf("invalid duration %v", d.Duration))
	}
	if d.Lease != nil && d.Lease.CheckValid() != nil {
		errs = append(errs, fmt.Errorf("invalid lease %v", d.Lease))
	}
	if d.NotAfter != nil && d.NotAfter.CheckValid() != nil {
		errs = append(errs, fmt.Errorf("invalid time %v", d.NotAfter))
	}
	return errors.Join(errs...)
}

// outcomeToPB returns nil if o is nil, as it is after a failed request.
func outcomeToPB(o *writer.Outcome) *agentpb.ApplyReply {
	if o == nil {
		return nil
	}
	return &agentpb.ApplyReply{
		Instance:  sanitizeUTF8(o.Instance),
		Changes:   sanitizeAllUTF8(o.Changes),
		Reasons:   sanitizeAllUTF8(o.Reasons),
		Resources: resourcesToPB(o.Resources),
	}
}

func fittingToPB(f *resize.Fitting) *agentpb.ApplyReply {
	if f == nil {
		return nil
	}
	return &agentpb.ApplyReply{Instance: sanitizeUTF8(f.Instance), Fitting: &agentpb.Fitting{
		Done: f.Done, Step: sanitizeUTF8(f.Step), MemoryBytes: f.MemoryBytes, CacheBytes: f.CacheBytes, KeepsKeys: true,
		StepPercent: f.StepPercent, ChecksCache: true,
	}}
}

// timeToPB returns nil for the zero time.
func timeToPB(t time.Time) *timestamppb.Timestamp {
	if t.IsZero() {
		return nil
	}
	return timestamppb.New(t)
}

func TimeOf(t *timestamppb.Timestamp) time.Time {
	if t == nil {
		return time.Time{}
	}
	return t.AsTime()
}

func activeToPB(s *state.Active) *agentpb.Active {
	if s == nil {
		return nil
	}

	r := &agentpb.Active{
		Up:          s.Up,
		Role:        s.Role,
		ReadOnly:    s.ReadOnly,
		LagBytes:    s.LagBytes,
		Replicating: s.Replicating,
		Stopped:     s.Stopped,
		Note:        s.Note,
	}
	r.MultiPrimary = s.MultiPrimary
	r.Copy = s.Copy
	r.Votes = s.Votes
	r.Voters = int32(s.Voters)
	if x := s.Replication; x != nil {
		r.Replication = &agentpb.Replication{Upstream: x.Upstream, Group: x.Group}
	}

	r.Durability = durabilityToPB(s.Durability)
	if s.Lag != nil {
		r.Lag = durationpb.New(*s.Lag)
	}
	if s.HeartbeatAge != nil {
		r.HeartbeatAge = durationpb.New(*s.HeartbeatAge)
	}

	for _, p := range s.Probes {
		r.Probes = append(r.Probes, &agentpb.ActiveProbe{
			Kind: p.Kind, Ended: timeToPB(p.Ended), Took: durationpb.New(p.Took), Error: p.Err, Failures: maps.Clone(p.Failures),
		})
	}
	return r
}

// probeSpecOf converts the settings of an active probe. It rejects values that this version does not
// know.
func probeSpecOf(p *agentpb.ActiveProbeSpec) (state.ProbeSpec, error) {
	if p == nil {
		return state.ProbeSpec{}, nil
	}
	if p.Read.CheckValid() != nil || p.WritePeriod != nil && p.WritePeriod.CheckValid() != nil {
		return state.ProbeSpec{}, errors.New("invalid period")
	}

	s := state.ProbeSpec{
		Secret: p.GetSecret(), Read: p.GetRead().AsDuration(), Write: p.GetWrite(), WritePeriod: p.GetWritePeriod().AsDuration(),
		Database: p.GetDatabase(), TLS: p.GetTls(), SocketUser: p.GetSocketUser(), Plans: p.GetPlans(),
		Inspect: p.GetInspect(),
	}
	return s, activeprobe.CheckSpec(s)
}

func lastMoveToPB(m *state.LastMove) *agentpb.LastMove {
	if m == nil {
		return nil
	}
	return &agentpb.LastMove{
		To:     m.To,
		Began:  timeToPB(m.Began),
		Ended:  timeToPB(m.Ended),
		Before: timesToPB(m.Before),
		During: timesToPB(m.During),
		After:  timesToPB(m.After),
	}
}

func timesToPB(t state.StatementTimes) *agentpb.StatementTimes {
	if t.Measured == 0 {
		return nil
	}
	return &agentpb.StatementTimes{P50: durationpb.New(t.P50), P99: durationpb.New(t.P99)}
}

// thresholdsOf converts the capacity thresholds of a policy. It returns nil if the policy has none.
func thresholdsOf(l *agentpb.Lines) *pool.Rules {
	if l == nil {
		return nil
	}
	return &pool.Rules{
		Class:      l.GetClass(),
		Overcommit: l.GetCpuOvercommit(),
		CPU:        l.GetCpu(),
		Memory:     l.GetMemory(),
		From:       l.GetNodePool(),
		Rebalance:  l.GetRebalance(),
	}
}

// poolToPB returns nil if the node has no capacity thresholds.
func poolToPB(p *state.Pool) *agentpb.Pool {
	if p == nil {
		return nil
	}

	r := &agentpb.Pool{Class: p.Class, NodePool: p.NodePool, Rebalance: p.Rebalance}
	for _, s := range p.Places {
		pb := &agentpb.PoolPlace{
			Resource:  s.Resource,
			Committed: s.Committed,
			Capacity:  s.Capacity,
			Blue:      s.Blue,
			Yellow:    s.Yellow,
			Red:       s.Red,
			Level:     string(s.Level),
			Reserved:  s.Reserved,
		}
		if s.Node != state.AllNodes {
			pb.NumaNode = new(int32(s.Node))
		}
		r.Places = append(r.Places, pb)
	}

	for _, m := range p.Moves {
		r.Moves = append(r.Moves, &agentpb.PoolMove{
			Instance: sanitizeUTF8(m.Instance), From: int32(m.From), To: int32(m.To), Bytes: m.Bytes,
			Now: m.NotNow == "", NotNow: sanitizeUTF8(m.NotNow), QuietFrom: timeToPB(m.QuietFrom),
		})
	}
	if m := p.Last; m != nil {
		r.Last = &agentpb.PoolMoved{
			Instance: sanitizeUTF8(m.Instance),
			From:     int32(m.From),
			To:       int32(m.To),
			Began:    timeToPB(m.Began),
			Moving:   m.Moving,
			Error:    sanitizeUTF8(m.Err),
			Clients:  lastMoveToPB(m.Clients),
		}
	}
	return r
}

func peerTrafficToPB(t state.PeerTraffic) *agentpb.PeerTraffic {
	r := &agentpb.PeerTraffic{Polled: durationpb.New(t.Polled)}
	if t.Counted {
		r.Resets = &t.Resets
		r.FailedConnects = &t.FailedConnects
	}

	for _, p := range t.Peers {
		peer := &agentpb.Peer{Connections: p.Connections, Retransmissions: p.Retransmissions}
		if p.Address.IsValid() {
			peer.Address = p.Address.String()
		}
		if p.Samples > 0 {
			peer.RoundTrip = durationpb.New(p.RoundTrip())
		}
		r.Peers = append(r.Peers, peer)
	}
	return r
}
