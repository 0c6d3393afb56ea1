package integration

import (
	"context"
	"fmt"
	"log/slog"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/types"
	clienttesting "k8s.io/client-go/testing"
	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/answers"
	"github.com/mooring-dev/mooring/controller/answers/web/document"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/daemon/wiring"
	"github.com/mooring-dev/mooring/controller/drills/experiment"
	"github.com/mooring-dev/mooring/controller/drills/reporting"
	"github.com/mooring-dev/mooring/controller/resources/nodepool"
)

// world is a cluster of one namespace with three database pods on three nodes,
// an API server and agents that are both made up, and a clock that stands still.
type world struct {
	*testing.T
	kube   client.WithWatch
	agents *fakeAgents
	r      reconcilers
	events *events.FakeRecorder
	clock  time.Time
	hooks  interceptor.Funcs
	ends   []fleet.Endpoint
	// expires is when the controller's certificate does.
	expires  time.Time
	registry *prometheus.Registry
	// query answers the controller's Prometheus queries.
	query experiment.Querier
	// mapper has the kinds of the operators that are installed.
	mapper *meta.DefaultRESTMapper
	// authorize decides access reviews.
	authorize func(authorizationv1.SubjectAccessReviewSpec) bool
}

const experimentUID = fixture.ExperimentUID

func newWorld(t *testing.T) *world {
	w := &world{T: t, clock: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)}
	w.agents = newFakeAgents(w)
	w.agents.crashLoss = &agentpb.CrashLoss{}
	w.mapper = meta.NewDefaultRESTMapper([]schema.GroupVersion{cloudNativePG})
	w.events = events.NewFakeRecorder(256)
	objects := []client.Object{fixture.Policy()}
	for i := range 3 {
		objects = append(objects, fixture.Pod(i))
	}

	// The default tracker computes managed fields on each write, which is slow and which the controller never reads.
	scheme := wiring.NewScheme()
	tracker := clienttesting.NewObjectTracker(scheme, serializer.NewCodecFactory(scheme).UniversalDecoder())
	w.kube = fixture.NewClientBuilder(scheme).WithObjectTracker(tracker).WithRESTMapper(w.mapper).
		WithStatusSubresource(&v1alpha1.DatabasePolicy{}, &v1alpha1.ChaosExperiment{}, &v1alpha1.InstanceResize{},
			&v1alpha1.ChaosSchedule{}, &v1alpha1.ChaosWorkflow{}, &v1alpha1.MooringConfig{}, &v1alpha1.NodePool{}).
		WithIndex(&corev1.Pod{}, kube.PodsByAddress, kube.AddressBlocksOf).
		WithIndex(&corev1.Pod{}, kube.PodsByNode, wiring.NodeOf).WithIndex(&corev1.Pod{}, nodepool.PodsByDestination,
		nodepool.Destination).WithObjects(objects...).
		WithInterceptorFuncs(interceptor.Funcs{
			SubResourcePatch: func(ctx context.Context, c client.Client, sub string, o client.Object, p client.Patch,
				opts ...client.SubResourcePatchOption) error {
				if err := statusTaken(o); sub == "status" && err != nil {
					return err
				}
				if w.hooks.SubResourcePatch != nil {
					return w.hooks.SubResourcePatch(ctx, c, sub, o, p, opts...)
				}
				return c.SubResource(sub).Patch(ctx, o, p, opts...)
			},
			Create: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.CreateOption) error {
				switch o := o.(type) {
				case *authorizationv1.SubjectAccessReview:
					o.Status.Allowed = w.authorize(o.Spec)
					return nil
				case *v1alpha1.ChaosExperiment, *v1alpha1.ChaosWorkflow: // which the controller makes as well
					if at := o.GetCreationTimestamp(); at.IsZero() {
						o.SetCreationTimestamp(metav1.NewTime(w.clock))
					}
					if o.GetUID() == "" {
						o.SetUID(types.UID(o.GetName() + "-uid"))
					}
				}
				return c.Create(ctx, o, opts...)
			},
			Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
				if w.hooks.Get != nil {
					return w.hooks.Get(ctx, c, key, o, opts...)
				}
				return c.Get(ctx, key, o, opts...)
			},
			List: func(ctx context.Context, c client.WithWatch, l client.ObjectList, opts ...client.ListOption) error {
				if w.hooks.List != nil {
					return w.hooks.List(ctx, c, l, opts...)
				}
				return c.List(ctx, l, opts...)
			},
			Patch: func(ctx context.Context, c client.WithWatch, o client.Object, p client.Patch, opts ...client.PatchOption) error {
				if w.hooks.Patch != nil {
					return w.hooks.Patch(ctx, c, o, p, opts...)
				}
				return c.Patch(ctx, o, p, opts...)
			},
			Delete: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.DeleteOption) error {
				if w.hooks.Delete != nil {
					return w.hooks.Delete(ctx, c, o, opts...)
				}
				return c.Delete(ctx, o, opts...)
			},
		}).Build()
	w.fresh()
	return w
}

// fresh replaces the controller with a new one, which knows only what it can read.
func (w *world) fresh(change ...func(*wiring.Dependencies)) {
	w.registry = prometheus.NewRegistry()
	d := wiring.Dependencies{
		Pages: reporting.Pages{Experiment: document.WriteExperiment, Workflow: document.WriteWorkflow},
		Kube:  &kube.Client{Client: w.kube, Live: w.kube, Events: w.events}, Agents: w.agents,
		Registry: w.registry, Log: slog.New(slog.DiscardHandler), Identity: "mooring-controller-1",
		Now:       func() time.Time { return w.clock },
		Endpoints: func(all []fleet.Endpoint) { w.ends = all },
		Place: inventory.AgentLocation{
			Namespace: "mooring-system",
			Selector:  labels.SelectorFromSet(labels.Set{"app.kubernetes.io/name": "mooring-agent"}),
			Port:      9751,
		},
	}
	for _, c := range change {
		c(&d)
	}

	r := wiring.New(d)
	w.r = reconcilers{r, answers.New(answers.Dependencies{
		Kube: d.Kube, Statuses: d.Agents, Inventory: r.Inventory, Clusters: r.Clusters, Trends: r.Trends, Liveness: r.Liveness,
		Resizes: r.Resizes, Experiments: r.Planner, Namespace: "mooring-system", Registry: w.registry, Log: d.Log, Now: d.Now,
	})}
}

// series returns the series of a metric with that label value, or the only one if the label is "". It may be nil.
func (w *world) series(name, label string) *dto.Metric {
	w.Helper()
	families, err := w.registry.Gather()
	require.NoError(w, err)
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == "mooring_controller_"+name && (label == "" || m.GetLabel()[0].GetValue() == label) {
				return m
			}
		}
	}
	return nil
}

// retained counts the entries of a map that a component keeps in memory, given the path of its private field.
func retained(component any, path ...string) int {
	v := reflect.ValueOf(component)
	for _, field := range path {
		v = reflect.Indirect(v).FieldByName(field)
	}
	return v.Len()
}

func (w *world) after(d time.Duration) { w.clock = w.clock.Add(d) }

// experiment makes an experiment that delays the packets of one replica.
func (w *world) experiment(change ...func(*v1alpha1.ChaosExperiment)) *v1alpha1.ChaosExperiment {
	w.Helper()
	e := fixture.Experiment(w.clock)
	for _, c := range change {
		c(e)
	}
	require.NoError(w, w.kube.Create(w.Context(), e))
	return e
}

// chaos gives an experiment one turn.
func (w *world) chaos(name string) time.Duration {
	w.Helper()
	after, err := w.r.reconcile(w.Context(), key{kindChaos, "db", name})
	require.NoError(w, err)
	return after
}

func (w *world) lag() *v1alpha1.ChaosExperiment {
	w.Helper()
	var e v1alpha1.ChaosExperiment
	require.NoError(w, w.kube.Get(w.Context(), types.NamespacedName{Namespace: "db", Name: "lag"}, &e))
	return &e
}

// update writes an object; of a pod, which has a status of its own, that as well.
func (w *world) update(o client.Object) {
	w.Helper()
	status := o.DeepCopyObject()
	require.NoError(w, w.kube.Update(w.Context(), o))
	if pod, ok := status.(*corev1.Pod); ok {
		pod.ResourceVersion = o.GetResourceVersion()
		require.NoError(w, w.kube.Status().Update(w.Context(), pod))
	}
}

func (w *world) pod(i int) *corev1.Pod {
	w.Helper()
	var p corev1.Pod
	require.NoError(w, w.kube.Get(w.Context(), types.NamespacedName{Namespace: "db", Name: fmt.Sprintf("pg-%d", i)}, &p))
	return &p
}

// requireCondition checks one condition of a list.
func requireCondition(t *testing.T, all []metav1.Condition, kind string, want metav1.ConditionStatus, reason string, says ...string) {
	t.Helper()
	c := meta.FindStatusCondition(all, kind)
	require.NotNil(t, c, "no condition %s in %v", kind, all)
	require.Equal(t, want, c.Status, "%s: %s", c.Reason, c.Message)
	require.Equal(t, reason, c.Reason, c.Message)
	for _, s := range says {
		require.Contains(t, c.Message, s)
	}
}

// fakeAgents are agents that do what they are asked, in memory.
type fakeAgents struct {
	// crashLoss is nil for agents of the last release. crashRequest is the latest request for it.
	crashLoss    *agentpb.CrashLoss
	crashRequest *agentpb.CrashLossRequest
	// backups has what the servers report, by node.
	backups map[string]string

	w     *world
	mu    sync.Mutex
	nodes map[string]*fakeNode
	// hook, when set, sees each request before it is carried out; an error is
	// what the caller gets.
	hook func(node string, r *agentpb.ApplyRequest) error
	// late is like hook, after the request was carried out.
	late func(node string, r *agentpb.ApplyRequest) error
	// race, when set, is what happens between what was seen and what is asked.
	race func()
	// remember is what they know of an instance's past.
	remember func(node string, r *agentpb.HistoryRequest) (*agentpb.HistoryReply, error)
	// stores and persistence answer their requests, which otherwise fail.
	stores      func() *agentpb.Stores
	persistence func(node string) *agentpb.Persistence
	// reach is whether an agent reaches an address.
	reach func(node, address string) (bool, error)
	// witness, when set, replaces reach with the reply of a current agent.
	witness func(*agentpb.ReachRequest) *agentpb.ReachReply
	// pin, when set, answers the placements that are no moves of a pool.
	pin func(*agentpb.ApplyRequest) (*agentpb.ApplyReply, error)
	// lie, when set, alters what an agent answers.
	lie   func(*agentpb.ApplyReply)
	calls []string
}

type fakeNode struct {
	reply *agentpb.StatusReply
	// cache is the size of the server's own, slow how often an agent is asked before the
	// instance fits.
	cache   int64
	slow    int
	session uint64
	// reserved is what it was asked last to keep room for.
	reserved *agentpb.Reserve
	// ahead is how wrong its clock is; its times are translated already.
	ahead time.Duration
	err   error
}

func newFakeAgents(w *world) *fakeAgents {
	a := &fakeAgents{w: w, nodes: map[string]*fakeNode{}}
	for i := range 3 {
		a.nodes[fmt.Sprintf("n%d", i)] = &fakeNode{session: 1, reply: &agentpb.StatusReply{
			ProtocolVersion: 2, NodeName: fmt.Sprintf("n%d", i), KubeletBypass: &agentpb.KubeletBypass{},
			Capabilities: []*agentpb.Capability{
				{Name: "net-delay", Ok: true}, {Name: "net-loss", Ok: true}, {Name: "io-error", Ok: true}, {Name: "freeze", Ok: true},
				{Name: "process-kill", Ok: true},
			},
			Instances: []*agentpb.Instance{{
				Id:         fmt.Sprintf("db/pg-%d/server", i),
				Pod:        fmt.Sprintf("pg-%d", i),
				Namespace:  "db",
				Container:  "server",
				PodUid:     fmt.Sprintf(fixture.PodUID, i),
				Policy:     "db/pg",
				Resources:  &agentpb.Resources{CpuMillicores: 1000, MemoryLimitBytes: 1 << 30},
				Configured: configuredAs(i),
			}},
		}}
	}
	return a
}

// configuredAs returns what the files of fixture.Pod(i) say: the first is a primary that needs no standby.
func configuredAs(i int) *agentpb.Configured {
	if i == 0 {
		return &agentpb.Configured{Role: "primary", Needed: new(int32(0))}
	}
	return &agentpb.Configured{Role: "replica"}
}

func (a *fakeAgents) Status(node string) (fleet.Status, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	n, ok := a.nodes[node]
	if !ok {
		return fleet.Status{}, &fleet.Error{Node: node, Reason: fleet.Missing}
	}
	if n.err != nil {
		return fleet.Status{}, n.err
	}

	r := proto.Clone(n.reply).(*agentpb.StatusReply)
	r.Time = timestamppb.New(a.w.clock)
	return fleet.Status{Reply: r, At: a.w.clock, Session: n.session, Ahead: n.ahead}, nil
}

func (a *fakeAgents) Apply(_ context.Context, node string, session uint64, r *agentpb.ApplyRequest) (*agentpb.ApplyReply, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.race != nil {
		a.race()
	}

	n := a.nodes[node]
	what := "fault"
	switch {
	case r.GetWithdraw():
		what = "withdraw"
	case r.GetPolicy() != nil:
		what = "policy"
	case r.GetSize() != nil:
		what = "size"
	case r.GetFit() != nil:
		what = "fit"
	case r.GetReserve() != nil:
		what = "reserve"
	case r.GetStartSize() != nil:
		what = "start"
	case r.GetKeepCache() != nil:
		what = "keep"
	case r.GetPlacement() != nil:
		what = "move"
	}

	if r.GetDryRun() {
		what += "?"
	}

	a.calls = append(a.calls, what+" "+node)
	if n == nil {
		return nil, &fleet.Error{Node: node, Reason: fleet.Missing}
	}
	if n.err != nil {
		return nil, n.err
	}
	if session != 0 && session != n.session {
		return nil, &fleet.Error{Node: node, Reason: fleet.Replaced}
	}

	if a.hook != nil {
		if err := a.hook(node, r); err != nil {
			return nil, err
		}
	}

	reply, err := a.carryOut(n, r)
	if err == nil && a.late != nil {
		if err := a.late(node, r); err != nil {
			return nil, err
		}
	}
	if err == nil && a.lie != nil {
		a.lie(reply)
	}
	return reply, err
}

func (a *fakeAgents) History(_ context.Context, node string, r *agentpb.HistoryRequest) (*agentpb.HistoryReply, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.calls = append(a.calls, "history "+node)
	if n := a.nodes[node]; n == nil || n.err != nil {
		return nil, &fleet.Error{Node: node, Reason: fleet.Unreachable}
	}
	if a.remember == nil {
		return nil, status.Error(codes.Unimplemented, "unknown method History")
	}
	return a.remember(node, r)
}

func (a *fakeAgents) Reach(_ context.Context, node string, r *agentpb.ReachRequest) (*agentpb.ReachReply, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.calls = append(a.calls, "reach "+node)
	if n := a.nodes[node]; n == nil || n.err != nil || a.reach == nil {
		return nil, &fleet.Error{Node: node, Reason: fleet.Unreachable}
	}
	if a.witness != nil {
		return a.witness(r), nil
	}

	ok, err := a.reach(node, r.GetAddress())
	if !ok {
		return &agentpb.ReachReply{Outcome: agentpb.ReachRefused, Error: "connection refused"}, err
	}
	return &agentpb.ReachReply{Outcome: agentpb.ReachOpen, Reached: true}, err
}

func (a *fakeAgents) carryOut(n *fakeNode, r *agentpb.ApplyRequest) (*agentpb.ApplyReply, error) {
	f := lifecycle.FindFault(n.reply, r.GetUid())
	switch {
	case r.GetWithdraw():
		if f == nil {
			return nil, status.Errorf(codes.InvalidArgument, "unknown fault %q", r.GetUid())
		}
		a.endFault(f, "stopped")
	case r.GetPolicy() != nil:
		n.reply.PolicyDigest = r.GetPolicy().GetDigest()
		return &agentpb.ApplyReply{}, nil
	case r.GetSize() != nil:
		if !r.GetDryRun() {
			res := n.reply.Instances[0].Resources
			if r.GetSize().CpuMillicores != nil {
				res.CpuMillicores = r.GetSize().GetCpuMillicores()
			}
			if r.GetSize().MemoryBytes != nil {
				res.MemoryLimitBytes = r.GetSize().GetMemoryBytes()
			}
		}
		return &agentpb.ApplyReply{Resources: n.reply.Instances[0].Resources}, nil
	case r.GetFit() != nil:
		return a.fit(n, r)
	case r.GetKeepCache() != nil, r.GetStartSize() != nil:
		return &agentpb.ApplyReply{}, nil
	case r.GetReserve() != nil:
		n.reserved = r.GetReserve()
		return &agentpb.ApplyReply{}, nil
	case r.GetPlacement() != nil && a.pin != nil:
		return a.pin(r)
	case r.GetPlacement() != nil:
		return a.move(n, r)
	case f == nil && !a.w.clock.Before(r.GetFault().GetNotAfter().AsTime()):
		return nil, status.Error(codes.FailedPrecondition, "was to be over by then")
	case f == nil:
		f = &agentpb.Fault{
			Uid: r.GetUid(), Kind: r.GetFault().GetKind(), Instance: r.GetInstance(), Phase: "active",
			Started: timestamppb.New(a.w.clock), Deadline: timestamppb.New(a.w.clock.Add(r.GetFault().GetDuration().AsDuration())),
		}
		if !r.GetDryRun() {
			n.reply.Faults = append(n.reply.Faults, f)
		}
		if k, err := chaos.Find(f.Kind); err == nil && !r.GetDryRun() && !k.Recoverable() {
			f.Phase = "ended"
			f.Reason = lifecycle.EndDone
			f.Hits = 1
			f.Ended = f.Started
		}
	}
	return &agentpb.ApplyReply{Fault: proto.Clone(f).(*agentpb.Fault), Changes: []string{"netem delay 300ms"}}, nil
}

// endFault ends a fault as an agent does that finds everything in order.
func (a *fakeAgents) endFault(f *agentpb.Fault, reason string) {
	if f.Phase == "active" {
		f.Phase = "ended"
		f.Reason = reason
		f.Verified = true
		f.Ended = timestamppb.New(a.w.clock)
	}
}

// fault returns the only fault of a node, nil where there is none.
func (a *fakeAgents) fault(node string) *agentpb.Fault {
	all := a.nodes[node].reply.Faults
	if len(all) == 0 {
		return nil
	}
	return all[len(all)-1]
}

// inForce lists the faults that are in force, on all nodes.
func (a *fakeAgents) inForce() []string {
	var all []string
	for i := range 3 {
		for _, f := range a.nodes[fmt.Sprintf("n%d", i)].reply.Faults {
			if f.Phase == "active" {
				all = append(all, f.Uid)
			}
		}
	}
	return all
}

func (a *fakeAgents) called(what string) int {
	n := 0
	for _, c := range a.calls {
		if strings.HasPrefix(c, what+" ") {
			n++
		}
	}
	return n
}

// target is the node that the experiment of one target chose.
func (w *world) target() string {
	w.Helper()
	t := w.lag().Status.Targets
	require.Len(w, t, 1)
	return t[0].Node
}

// fit is what agents do when an instance is to fit a limit.
func (a *fakeAgents) fit(n *fakeNode, r *agentpb.ApplyRequest) (*agentpb.ApplyReply, error) {
	f := r.GetFit()
	if f.CacheBytes != nil && n.cache == 0 {
		return nil, status.Error(codes.FailedPrecondition, "nothing says how to log in to it")
	}

	done := r.GetDryRun()
	if !done {
		n.slow--
		if n.slow < 0 {
			done = true
			if f.CacheBytes != nil {
				n.cache = f.GetCacheBytes()
			}
		}
	}

	return &agentpb.ApplyReply{
		Fitting: &agentpb.Fitting{Done: done, Step: "page cache is taken back", CacheBytes: n.cache, ChecksCache: true},
	}, nil
}
