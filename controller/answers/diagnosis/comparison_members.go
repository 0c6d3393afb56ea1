package diagnosis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/controller/answers/comparison"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

const (
	// A period has up to maxComparedParts, and fewer if that makes more than maxComparedSteps on all members.
	maxComparedParts = 30
	minComparedParts = 6
	maxComparedSteps = 2000
	// minRequested is the shortest period that an agent returns.
	minRequested = liveTopSeconds * time.Second
)

// comparedDatabase collects the history for one comparison.
type comparedDatabase struct {
	PeriodComparer
	namespace string
	name      string
	period    period
	servers   []*compared
	// current has all servers of the namespace.
	current   []inventory.Server
	allowance kube.Allowance
	// texts has each statement text once, because all members repeat them.
	texts sync.Map
}

// compared is a server with its history.
type compared struct {
	comparison.Member
	server inventory.Server
	// lived is when a former server can have a history. It is zero if that is unknown.
	lived query.Span
	// needed is false for a server that was not a member in the compared periods.
	needed bool
}

func (p *period) newCompared(x inventory.Server, isFormer bool) *compared {
	c := &compared{server: x}
	c.Name = x.Name
	c.Node = x.Pod.Spec.NodeName
	c.Gateway = x.Gateway()
	c.Running = !isFormer && x.Instance != nil
	if isFormer {
		c.Name = x.Pod.Name
		return c
	}

	for _, s := range p.shards {
		for _, m := range s.Members {
			usable := []v1alpha1.CopyState{
				v1alpha1.CopyCurrent, v1alpha1.CopyAssumed, v1alpha1.CopyUnknown, v1alpha1.CopyPassive, v1alpha1.CopyNoData,
				v1alpha1.CopyRemoved,
			}
			if m.Pod == x.Pod.Name && !slices.Contains(usable, m.Copy) {
				c.Lost = "its copy is " + string(m.Copy)
				c.LostSince = m.Since.Time
			}
		}
	}
	return c
}

// nameShards leaves the only shard of a database without a name. It also finds when the former servers ran.
func (d *comparedDatabase) nameShards(ctx context.Context) error {
	names := map[string]bool{}
	for _, x := range d.servers {
		x.Shard = cmp.Or(x.server.Shard, x.server.Database)
		if !x.Gateway && x.server.Pod.UID != "" {
			names[x.Shard] = true
		}
	}
	for _, x := range d.servers {
		if len(names) <= 1 && (names[x.Shard] || x.server.Shard == "") {
			x.Shard = ""
		}
	}

	byNode, err := d.Inventory.FormerInstances(ctx, d.namespace)
	for _, x := range d.servers {
		for _, in := range byNode[x.Node] {
			if !x.Running && in.GetId() == x.server.Instance.GetId() {
				x.lived = query.Span{From: in.GetSince().AsTime(), To: in.GetUntil().AsTime()}
			}
		}
	}
	return err
}

// read returns nil if the server has no history of the span.
func (d *comparedDatabase) read(ctx context.Context, x *compared, span query.Span, r *agentpb.TimelineRequest) (*agentpb.Timeline, error) {
	outside := !x.lived.To.IsZero() && (x.lived.To.Before(span.From) || x.lived.From.After(span.To))
	if x.Node == "" || outside || span.Length() == 0 || span.To.Before(d.period.since) {
		return nil, nil
	}

	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()

	window := diagnoseRequest(x.server, question{}, d.period).Window()
	window.Since = durationpb.New(min(max(span.Length(), minRequested), retention))
	window.Until = timestamppb.New(span.To)
	request := &agentpb.TimelineRequest{Window: window, Parts: r.GetParts(), Statements: r.GetStatements()}

	reply, err := d.Agents.ReadTimeline(ctx, x.Node, request)
	switch {
	case status.Code(err) == codes.FailedPrecondition:
		return nil, nil
	case err != nil:
		return nil, err
	}

	engine := state.Engine(reply.GetEngine())
	x.Gateway = x.Gateway || engine.Gateway() || engine.Traits().Stateless

	size := proto.Size(reply)
	for _, statement := range reply.GetStatements() {
		shared, known := d.texts.LoadOrStore(statement.GetText(), statement.GetText())
		if known {
			statement.Text = shared.(string)
			size -= len(statement.GetText())
		}
	}
	return reply, d.allowance.Take(size)
}

// readCourse returns the changes in a span. It selects the servers that had a part in it.
func (d *comparedDatabase) readCourse(ctx context.Context, span query.Span) ([]query.Change, error) {
	err := d.forEach(func(x *compared) error {
		var err error
		x.Gap = ""
		x.Course, err = d.read(ctx, x, span, &agentpb.TimelineRequest{Parts: 1})
		x.needed = len(x.Course.GetSteps()) > 0 || err != nil && d.mayHaveRun(x, span)
		return err
	})
	return comparison.Changes(d.members()), err
}

// mayHaveRun judges a server whose agent does not answer.
func (d *comparedDatabase) mayHaveRun(x *compared, span query.Span) bool {
	if x.server.Pod.UID != "" || !x.lived.To.IsZero() {
		return true
	}

	failed := slices.ContainsFunc(d.period.outages, func(o outage) bool { return o.concerns(x.server) && o.Since.After(span.From) })
	return failed || slices.ContainsFunc(d.period.stays, func(s stay) bool {
		return s.pod == x.Name && s.node == x.Node && s.until.After(span.From)
	})
}

// forEach records the error of a server as its gap. It fails only if the replies exceed the memory.
func (d *comparedDatabase) forEach(f func(*compared) error) error {
	errs := make([]error, len(d.servers))
	kube.ParallelizeUpTo(maxFetches, len(d.servers), func(i int) { errs[i] = f(d.servers[i]) })

	for i, err := range errs {
		if errors.Is(err, kube.ErrTooLarge) {
			return fmt.Errorf("the history of %s is too large for one comparison: name a pod to compare its shard", d.name)
		}
		if err != nil {
			d.servers[i].Gap = errorText(err)
		}
	}
	return nil
}

func (d *comparedDatabase) readPeriods(ctx context.Context, p comparison.Periods) error {
	needed := len(d.members())
	if needed > maxServers {
		return fmt.Errorf("%s has %d instances, and the limit is %d: name a pod to compare its shard", d.name, needed, maxServers)
	}
	parts := uint32(min(max(maxComparedSteps/max(1, needed), minComparedParts), maxComparedParts))

	err := d.forEach(func(x *compared) error {
		if !x.needed || x.Gap != "" {
			return nil
		}

		var err error
		x.Pair, err = d.readPair(ctx, x, p, 0, parts)
		if err != nil || p.Change.IsZero() {
			return err
		}

		// An agent omits the step in which a period ends.
		transition := query.Span{From: p.Before.To, To: p.After.From.Add(trend.Step * 3 / 2)}
		x.Transition, err = d.read(ctx, x, transition, &agentpb.TimelineRequest{Parts: parts})
		return err
	})
	if err != nil || p.After.To.Sub(p.Before.From) > day {
		return err
	}

	// These only refine the verdict, so their absence is no gap.
	return d.forEach(func(x *compared) error {
		x.Earlier = map[int]comparison.Pair{}
		for _, age := range comparison.EarlierDays() {
			pair, err := d.readPair(ctx, x, p, age, 1)
			if err != nil {
				break
			}
			x.Earlier[age] = pair
		}
		return nil
	})
}

func (d *comparedDatabase) readPair(
	ctx context.Context, x *compared, p comparison.Periods, age int, parts uint32,
) (comparison.Pair, error) {
	read := func(span query.Span) (*agentpb.Timeline, error) {
		span.From = span.From.Add(-time.Duration(age) * day)
		span.To = span.To.Add(-time.Duration(age) * day)
		return d.read(ctx, x, span, &agentpb.TimelineRequest{Parts: parts, Statements: true})
	}

	before, err := read(p.Before)
	if err != nil || age > 0 && len(before.GetSteps()) == 0 {
		return comparison.Pair{}, err
	}

	after, err := read(p.After)
	return comparison.Pair{Before: before, After: after}, err
}

// members omits the servers that have nothing to contribute.
func (d *comparedDatabase) members() []*comparison.Member {
	var all []*comparison.Member
	for _, x := range d.servers {
		hasEarlier := slices.ContainsFunc(comparison.EarlierDays(), func(age int) bool { return x.Earlier[age].Before != nil })
		if !x.needed {
			x.Gap = ""
		}
		if x.needed || hasEarlier {
			all = append(all, &x.Member)
		}
	}
	return all
}

func (d *comparedDatabase) addresses() []string {
	var all []string
	for _, x := range d.servers {
		all = append(all, kube.AddressesOf(x.server.Pod)...)
	}
	return all
}

// clientAt names a pod only to readers of its own namespace.
func (d *comparedDatabase) clientAt(ctx context.Context, address string, at time.Time) comparison.Client {
	pods, err := d.Inventory.PodsAt(ctx, address)
	if err != nil {
		return comparison.Client{}
	}

	var found comparison.Client
	for i := range pods {
		pod := &pods[i]
		if pod.CreationTimestamp.After(at) { // it has only inherited the address
			continue
		}

		found.Running = pod.DeletionTimestamp == nil && !kube.PodTerminated(pod)
		found.Completed = pod.Status.Phase == corev1.PodSucceeded
		if pod.Namespace == d.namespace {
			found.Workload = indexClients(pods[i:i+1]).workload(address, at)
		}
		if found.Running {
			break
		}
	}
	return found
}

// serverOf returns the server of a member that ran in a period, or nil.
func (d *comparedDatabase) serverOf(name string, period func(*compared) *agentpb.Timeline) *compared {
	for _, x := range d.servers {
		if x.Name == name && len(period(x).GetSteps()) > 0 {
			return x
		}
	}
	return nil
}
