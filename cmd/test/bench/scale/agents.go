package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/test/kit/apiserver"
)

// agents answer for all nodes: which one is meant is told by the address that was called.
type agents struct {
	agentpb.UnimplementedAgentServer
	byAddress map[string]*node
}

// serve has the crowd's agents answer on a port of each one's address until stop is called.
func serve(c *crowd, authority *apiserver.Authority) (port int, stop func(), err error) {
	pair, err := authority.Issue(apiserver.Subject{Name: "mooring-agent", DNS: []string{"mooring-agent"}})
	if err != nil {
		return 0, nil, err
	}

	own, err := tls.X509KeyPair(pair.Certificate, pair.Key)
	if err != nil {
		return 0, nil, fmt.Errorf("read the agents' certificate: %w", err)
	}

	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(authority.PEM) {
		return 0, nil, errors.New("the authority's certificate cannot be read")
	}

	l, err := net.Listen("tcp4", "0.0.0.0:0")
	if err != nil {
		return 0, nil, fmt.Errorf("listen for the controller: %w", err)
	}

	a := &agents{byAddress: map[string]*node{}}
	capabilities := capable()
	for _, n := range c.nodes {
		n.capabilities = capabilities
		n.news = make(chan struct{})
		a.byAddress[n.address] = n
	}

	// As the agents have it, so that a connection costs here what it costs there.
	s := grpc.NewServer(grpc.ReadBufferSize(4<<10), grpc.WriteBufferSize(4<<10), grpc.HeaderTableSize(0),
		grpc.Creds(credentials.NewTLS(&tls.Config{
			MinVersion:   tls.VersionTLS13,
			Certificates: []tls.Certificate{own},
			ClientAuth:   tls.RequireAndVerifyClientCert,
			ClientCAs:    roots,
		})))
	agentpb.RegisterAgentServer(s, a)
	served := make(chan struct{})
	go func() {
		defer close(served)
		_ = s.Serve(l) // it ends with stop; before that, connections fail and say so
	}()
	return l.Addr().(*net.TCPAddr).Port, func() { s.Stop(); <-served }, nil
}

// History says that nothing much happened.
func (a *agents) History(_ context.Context, r *agentpb.HistoryRequest) (*agentpb.HistoryReply, error) {
	const length = 10 * time.Second
	h := &agentpb.HistoryReply{
		Instance:   r.GetInstance(),
		Engine:     "postgresql",
		Remembered: timestamppb.New(r.GetSince().AsTime().Add(-time.Hour)),
	}
	for at := r.GetSince().AsTime(); at.Before(r.GetUntil().AsTime()); at = at.Add(length) {
		h.Steps = append(h.Steps, &agentpb.HistoryStep{
			Start: timestamppb.New(at), Length: durationpb.New(length), Statements: true, Calls: 12345,
			P50: durationpb.New(time.Millisecond), P99: durationpb.New(3 * time.Millisecond), Connections: 40,
			Unread: &agentpb.Unread{},
			Waits:  map[string]*durationpb.Duration{"throttled": durationpb.New(0)},
		})
	}
	return h, nil
}

// Baseline has no steps.
func (a *agents) Baseline(context.Context, *agentpb.BaselineRequest) (*agentpb.BaselineReply, error) {
	return &agentpb.BaselineReply{}, nil
}

// FindBackup finds none.
func (a *agents) FindBackup(context.Context, *agentpb.InstanceRequest) (*agentpb.FindBackupReply, error) {
	return &agentpb.FindBackupReply{}, nil
}

// WatchPromotion accepts the request.
func (a *agents) WatchPromotion(context.Context, *agentpb.WatchPromotionRequest) (*agentpb.WatchPromotionReply, error) {
	return &agentpb.WatchPromotionReply{}, nil
}

// capable is what a node can do of which nothing is missing.
func capable() []*agentpb.Capability {
	var all []*agentpb.Capability
	seen := map[string]bool{}
	for _, k := range chaos.Kinds() {
		if !seen[k.Needs] {
			seen[k.Needs] = true
			all = append(all, &agentpb.Capability{Name: k.Needs, Ok: true, Detail: "seen to work when the agent started"})
		}
	}
	return all
}

func (a *agents) called(ctx context.Context) (*node, error) {
	p, ok := peer.FromContext(ctx)
	if !ok || p.LocalAddr == nil {
		return nil, status.Error(codes.Internal, "the address that was called is not known")
	}
	host, _, err := net.SplitHostPort(p.LocalAddr.String())
	if err != nil || a.byAddress[host] == nil {
		return nil, status.Errorf(codes.NotFound, "there is no node at %s", p.LocalAddr)
	}
	return a.byAddress[host], nil
}

// Status is for who connects once.
func (a *agents) Status(ctx context.Context, _ *agentpb.StatusRequest) (*agentpb.StatusReply, error) {
	n, err := a.called(ctx)
	if err != nil {
		return nil, err
	}
	reply, _ := n.status()
	return reply, nil
}

// Reach says that whoever looks dead is.
func (a *agents) Reach(context.Context, *agentpb.ReachRequest) (*agentpb.ReachReply, error) {
	return &agentpb.ReachReply{Error: "connection refused"}, nil
}

// Watch sends the status at each change and otherwise as often as it is asked for.
func (a *agents) Watch(r *agentpb.WatchRequest, s grpc.ServerStreamingServer[agentpb.StatusReply]) error {
	n, err := a.called(s.Context())
	if err != nil {
		return err
	}

	n.mu.Lock()
	n.connections++
	n.mu.Unlock()
	tick := time.NewTicker(r.GetInterval().AsDuration())
	defer tick.Stop()
	for {
		reply, news := n.status()
		if err := s.Send(reply); err != nil {
			return err
		}
		select {
		case <-s.Context().Done():
			return nil
		case <-news:
		case <-tick.C:
		}
	}
}

// Apply takes a policy and begins, goes on with, or ends a fault. Nothing happens to anybody.
func (a *agents) Apply(ctx context.Context, r *agentpb.ApplyRequest) (*agentpb.ApplyReply, error) {
	n, err := a.called(ctx)
	if err != nil {
		return nil, err
	}
	return n.apply(r)
}

// node is one node as its agent has it.
type node struct {
	name, address string
	capabilities  []*agentpb.Capability
	pods          []*corev1.Pod

	mu        sync.Mutex
	epoch     uint64
	digest    string
	lines     *agentpb.Lines
	instances []*agentpb.Instance
	faults    []*agentpb.Fault
	// sizes are the millicores of pods that were resized, by uid.
	sizes    map[string]int64
	leases   map[string]*time.Timer
	renewals renewals
	// connections is how often a controller began to listen.
	connections int
	// news is closed at the next change.
	news chan struct{}
}

func (n *node) host(p *corev1.Pod) { n.pods = append(n.pods, p) }

// changed tells who watches. The caller holds mu.
func (n *node) changed() {
	close(n.news)
	n.news = make(chan struct{})
}

func (n *node) status() (*agentpb.StatusReply, <-chan struct{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	r := &agentpb.StatusReply{
		ProtocolVersion: 2, NodeName: n.name, Version: "pretended", Time: timestamppb.Now(), Epoch: n.epoch, PolicyDigest: n.digest,
		Capabilities: n.capabilities, Instances: n.instances, LimitsWriter: "kubelet", Pool: n.pool(),
		Nodes: numaNodes,
	}
	for _, f := range n.faults {
		r.Faults = append(r.Faults, proto.Clone(f).(*agentpb.Fault))
	}
	return r, n.news
}

// pool measures the instances against the lines, if there are any. The caller holds mu.
func (n *node) pool() *agentpb.Pool {
	if n.lines == nil {
		return nil
	}

	place := func(resource string, capacity int64, lines []float64) *agentpb.PoolPlace {
		return &agentpb.PoolPlace{Resource: resource, Capacity: capacity, Blue: lines[0], Yellow: lines[1], Red: lines[2]}
	}
	cpu := place("cpu", 1000*nodeCPUs, n.lines.GetCpu())
	memory := place("memory", nodeMemory, n.lines.GetMemory())
	for _, in := range n.instances {
		cpu.Committed += in.GetResources().GetCpuMillicores()
		memory.Committed += in.GetResources().GetMemoryLimitBytes()
	}
	return &agentpb.Pool{NodePool: n.lines.GetNodePool(), Class: n.lines.GetClass(), Places: []*agentpb.PoolPlace{cpu, memory}}
}

func (n *node) apply(r *agentpb.ApplyRequest) (*agentpb.ApplyReply, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if r.GetEpoch() < n.epoch {
		return nil, status.Errorf(codes.FailedPrecondition, "epoch %d is older than %d", r.GetEpoch(), n.epoch)
	}

	n.epoch = r.GetEpoch()
	switch {
	case r.GetWithdraw():
		f := n.find(r.GetUid())
		if f == nil {
			return nil, status.Errorf(codes.InvalidArgument, "unknown fault %q", r.GetUid())
		}
		n.end(f, "stopped")
		return &agentpb.ApplyReply{Fault: proto.Clone(f).(*agentpb.Fault)}, nil
	case r.GetPolicy() != nil:
		n.follow(r.GetPolicy())
		return &agentpb.ApplyReply{}, nil
	case r.GetFault() != nil:
		return n.fault(r), nil
	}
	return nil, status.Error(codes.Unimplemented, "a pretended agent does not do that")
}

// follow takes a policy as an agent that finds a server in every declared pod that runs.
func (n *node) follow(p *agentpb.Policy) {
	if p.GetDigest() == n.digest && len(n.instances) == len(p.GetInstances()) {
		return // only the unmatched pods have changed, and an agent's instances stay as they are
	}

	n.digest = p.GetDigest()
	n.lines = p.GetLines()
	n.instances = nil
	for _, d := range p.GetInstances() {
		if !slices.ContainsFunc(n.pods, func(p *corev1.Pod) bool { return p.Namespace == d.GetNamespace() && p.Name == d.GetPod() }) {
			continue
		}
		n.instances = append(n.instances, withMeasurements(&agentpb.Instance{
			Id:            d.GetNamespace() + "/" + d.GetPod() + "/server",
			Name:          d.GetPod(),
			Namespace:     d.GetNamespace(),
			Pod:           d.GetPod(),
			PodUid:        d.GetPodUid(),
			Container:     "server",
			Engine:        d.GetEngine(),
			Cluster:       d.GetCluster(),
			Role:          d.GetRole(),
			Policy:        d.GetPolicy(),
			Numa:          d.GetNuma(),
			Cgroup:        "/kubepods.slice/kubepods-pod" + d.GetPodUid() + ".slice",
			CgroupVersion: 2,
			MainPid:       4242,
			Processes:     12,
			Ports:         []uint32{5432},
			DataDir:       "/var/lib/postgresql/data",
			DataDevice:    "259:3",
			Load:          load(),
			Resources: &agentpb.Resources{
				CpuMillicores:    n.size(d.GetPodUid()),
				MemoryLimitBytes: 16 << 30,
				MemoryUsageBytes: 9 << 30,
				MemoryInUseBytes: 7 << 30,
				Cpus:             "0-63",
				MemoryNodes:      "0-1",
			},
		}))
	}
	n.changed()
}

// size is how many millicores a pod has. The caller holds mu.
func (n *node) size(uid string) int64 {
	if s, ok := n.sizes[uid]; ok {
		return s
	}
	return 1000 * cpus
}

// resized gives a pod another size.
func (n *node) resized(uid string, millicores int64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.size(uid) == millicores {
		return
	}
	if n.sizes == nil {
		n.sizes = map[string]int64{}
	}
	n.sizes[uid] = millicores
	n.alter(uid, func(in *agentpb.Instance) { in.Resources.CpuMillicores = millicores })
}

// answers has the agent find that the server of a pod answers, or does not.
func (n *node) answers(uid string, up bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.alter(uid, func(in *agentpb.Instance) { in.Active = &agentpb.Active{Up: &up} })
}

// alter changes what the agent says of a pod's instance. The caller holds mu.
func (n *node) alter(uid string, change func(*agentpb.Instance)) {
	for i, in := range n.instances {
		if in.GetPodUid() == uid {
			// The old one may be on its way to the controller.
			in = proto.Clone(in).(*agentpb.Instance)
			change(in)
			n.instances = slices.Clone(n.instances)
			n.instances[i] = in
		}
	}
	n.changed()
}

// load is what a busy instance does.
func load() *agentpb.Load {
	rate := 1234.5
	none := 0.0
	cores := 1.7
	return &agentpb.Load{StatementsPerSecond: &rate, ErrorsPerSecond: &none, P99: durationpb.New(3 * time.Millisecond), CpuCores: &cores}
}

func (n *node) find(uid string) *agentpb.Fault {
	for _, f := range n.faults {
		if f.GetUid() == uid {
			return f
		}
	}
	return nil
}

// fault begins a fault, or renews the lease of one.
func (n *node) fault(r *agentpb.ApplyRequest) *agentpb.ApplyReply {
	f := n.find(r.GetUid())
	if f == nil {
		now := time.Now()
		deadline := time.Now().Add(r.GetFault().GetDuration().AsDuration())
		if last := r.GetFault().GetNotAfter(); last.IsValid() && last.AsTime().Before(deadline) {
			deadline = last.AsTime()
		}

		f = &agentpb.Fault{
			Uid:      r.GetUid(),
			Kind:     r.GetFault().GetKind(),
			Instance: r.GetInstance(),
			Params:   r.GetFault().GetParams(),
			Phase:    "active",
			Hits:     1,
			Started:  timestamppb.New(now),
			Deadline: timestamppb.New(deadline),
		}
		if !r.GetDryRun() {
			n.faults = append(n.faults, f)
			time.AfterFunc(time.Until(deadline), func() { n.over(f, "deadline") })
			n.changed()
		}
	}

	if lease := r.GetFault().GetLease(); lease != nil && !r.GetDryRun() {
		n.renew(f, lease)
	}

	return &agentpb.ApplyReply{
		Instance: r.GetInstance(),
		Fault:    proto.Clone(f).(*agentpb.Fault),
		Changes:  []string{"netem delay on the host's end of its veth pair"},
	}
}

// renew has f end when nothing more is heard of it for so long.
func (n *node) renew(f *agentpb.Fault, lease *durationpb.Duration) {
	n.renewals.record(f.GetUid())
	if n.leases == nil {
		n.leases = map[string]*time.Timer{}
	}
	if t := n.leases[f.GetUid()]; t != nil {
		t.Reset(lease.AsDuration())
		return
	}
	n.leases[f.GetUid()] = time.AfterFunc(lease.AsDuration(), func() { n.over(f, "lease") })
}

func (n *node) over(f *agentpb.Fault, reason string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.end(f, reason)
}

// end ends a fault that is in force. The caller holds mu.
func (n *node) end(f *agentpb.Fault, reason string) {
	if f.GetPhase() != "active" {
		return
	}
	f.Phase = "ended"
	f.Reason = reason
	f.Verified = true
	f.Ended = timestamppb.Now()
	n.changed()
}

// forgetFaults drops the faults of earlier measurements.
func (n *node) forgetFaults() {
	n.mu.Lock()
	defer n.mu.Unlock()

	n.faults = nil
}

// declared says whether the agent goes by a policy with all of its node's pods.
func (n *node) declared() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.instances) == len(n.pods)
}

// under says how the faults of an experiment stand here: how many are in force, and when
// the last of them began.
func (n *node) under() (active int, reasons []string, last time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, f := range n.faults {
		if f.GetPhase() == "active" {
			active++
		} else {
			reasons = append(reasons, f.GetReason())
		}
		if at := f.GetStarted().AsTime(); at.After(last) {
			last = at
		}
	}
	return active, reasons, last
}

// told is the epoch of the last request.
func (n *node) told() uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.epoch
}
