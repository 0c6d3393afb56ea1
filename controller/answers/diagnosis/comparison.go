package diagnosis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/answers/comparison"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

const (
	day       = 24 * time.Hour
	retention = historySeconds * time.Second
	// defaultComparedLength is that of the periods around a change.
	defaultComparedLength = time.Hour
	// minComparedLength is the shortest period that can give a verdict.
	minComparedLength = time.Minute
)

// Inspector reads the result of a server's last inspection.
type Inspector interface {
	Inspect(ctx context.Context, node string, r *agentpb.InspectRequest) (*agentpb.InspectReply, error)
}

// PeriodComparer answers queries of type Compare. Inspector can be nil.
type PeriodComparer struct {
	Service
	Inspector Inspector
	Now       func() time.Time
}

// Compare reads the history of one database, and judges its later period against the earlier one.
func (s PeriodComparer) Compare(ctx context.Context, namespace string, spec query.CompareRequest) (*query.Comparison, error) {
	now := s.Now()
	if err := checkComparison(spec, now); err != nil {
		return nil, err
	}

	var in comparison.Input
	for _, text := range spec.Compare.Guards {
		limit, err := comparison.ParseGuard(text)
		if err != nil {
			return nil, err
		}
		in.Guards = append(in.Guards, limit)
	}

	ctx, cancel := context.WithTimeout(ctx, query.AnswerTime)
	defer cancel()

	d, err := s.selectCompared(ctx, namespace, spec, now)
	if err != nil {
		return nil, err
	}

	in.Periods, err = d.choosePeriods(ctx, spec, now)
	if err != nil {
		return nil, err
	}

	if err := d.readPeriods(ctx, in.Periods); err != nil {
		return nil, err
	}

	in.Members = d.members()
	in.Addresses = d.addresses()
	in.Client = func(address string, at time.Time) comparison.Client { return d.clientAt(ctx, address, at) }

	r := comparison.Compare(in)
	r.Namespace = namespace
	r.Database = d.name
	d.addDetails(ctx, r)
	return r, nil
}

func checkComparison(spec query.CompareRequest, now time.Time) error {
	r := cmp.Or(spec.Compare, &v1alpha1.ComparisonRequest{})
	hasChange := r.Change != nil || r.Kind != ""
	oldest := now.Add(-retention)

	switch {
	case hasChange && r.Before == nil && r.After == nil:
		if r.Change != nil && r.Change.Time.Before(oldest) {
			return errors.New("the change is older than the history, which has 14 days")
		}
		return nil
	case hasChange || r.Before == nil || r.After == nil:
		return errors.New("a comparison needs either a change, or both periods")
	case min(spanOf(r.Before).Length(), spanOf(r.After).Length()) < minComparedLength:
		return errors.New("each period must end at least a minute after its start")
	case r.After.From.Before(&r.Before.To):
		return errors.New("the earlier period must end before the later one starts")
	case r.Before.To.Time.Before(oldest):
		return errors.New("the earlier period is older than the history, which has 14 days")
	}
	return nil
}

func spanOf(r *v1alpha1.TimeRange) query.Span { return query.Span{From: r.From.Time, To: r.To.Time} }

// selectCompared finds the members of the whole history, because the periods are not known yet.
func (s PeriodComparer) selectCompared(
	ctx context.Context, namespace string, spec query.CompareRequest, now time.Time,
) (*comparedDatabase, error) {
	current, _, err := s.Inventory.Servers(ctx, namespace)
	if err != nil {
		return nil, err
	}

	whole := question{Type: v1alpha1.QueryCompare, At: &metav1.Time{Time: now}, WindowSeconds: historySeconds}
	p, err := s.periodOf(ctx, namespace, whole)
	if err != nil {
		return nil, err
	}

	former, err := s.formerServers(ctx, namespace, current, p)
	if err != nil {
		return nil, err
	}
	for i := range former {
		p.placeFormer(&former[i], current)
	}

	name, selected, err := selectDatabase(slices.Concat(current, former), namespace, spec)
	if err != nil {
		return nil, err
	}

	d := &comparedDatabase{PeriodComparer: s, namespace: namespace, name: name, period: p, current: current}
	for _, x := range selected {
		isFormer := slices.ContainsFunc(former, func(f inventory.Server) bool { return f.Pod == x.Pod })
		d.servers = append(d.servers, p.newCompared(x, isFormer))
	}
	return d, d.nameShards(ctx)
}

// placeFormer gives a former server its database and shard. A replaced gateway has only its policy.
func (p *period) placeFormer(x *inventory.Server, current []inventory.Server) {
	for _, s := range p.shards {
		if slices.ContainsFunc(s.Members, func(m v1alpha1.ShardMember) bool { return m.Pod == x.Pod.Name }) {
			x.Shard = s.Name
		}
	}

	var databases []string
	for _, c := range current {
		if c.Pod.Name == x.Pod.Name {
			x.Shard = c.Shard
		}
		if c.Policy == x.Policy && x.Policy != "" && !slices.Contains(databases, c.Database) {
			databases = append(databases, c.Database)
		}
	}
	if x.Database == "" && len(databases) == 1 {
		x.Database = databases[0]
	}
}

// selectDatabase takes the name of a database, a policy or a pod. A pod stands for its shard.
func selectDatabase(all []inventory.Server, namespace string, spec query.CompareRequest) (string, []inventory.Server, error) {
	matching := func(matches func(inventory.Server) bool) []inventory.Server {
		return slices.DeleteFunc(slices.Clone(all), func(x inventory.Server) bool { return !matches(x) })
	}

	name := cmp.Or(spec.Pod, spec.Database, spec.Policy)
	if name == "" {
		var names []string
		for _, x := range matching(func(x inventory.Server) bool { return !x.Gateway() && x.Pod.UID != "" }) {
			names = append(names, cmp.Or(x.Database, x.Pod.Name))
		}
		slices.Sort(names)
		names = slices.Compact(names)
		if len(names) > 1 {
			return "", nil, fmt.Errorf("namespace %q has %d databases: name one, such as %s",
				namespace, len(names), strings.Join(names[:min(len(names), 5)], ", "))
		}
		name = cmp.Or(names...)
	}

	var selected []inventory.Server
	if spec.Pod == "" && name != "" {
		selected = membersOf(all, name)
		if len(selected) == 0 {
			selected = matching(func(x inventory.Server) bool { return x.Policy == name })
		}
	}

	i := slices.IndexFunc(all, func(x inventory.Server) bool { return x.Pod.Name == name })
	if len(selected) == 0 && i >= 0 {
		own := all[i]
		selected = matching(func(x inventory.Server) bool {
			return x.Pod.Name == name || own.Database != "" && x.Database == own.Database && x.Shard == own.Shard
		})
	}

	if len(selected) == 0 {
		return "", nil, fmt.Errorf("%w as %q in namespace %q: list them with `kubectl mooring instances -n %[3]s`", ErrNoInstance, name,
			namespace)
	}
	return name, selected, nil
}

// choosePeriods also reads the course of each member.
func (d *comparedDatabase) choosePeriods(ctx context.Context, spec query.CompareRequest, now time.Time) (comparison.Periods, error) {
	r := spec.Compare
	if r.Before != nil {
		p := comparison.Between(spanOf(r.Before), spanOf(r.After), now)
		_, err := d.readCourse(ctx, query.Span{From: p.Before.From, To: p.After.To})
		return p, err
	}

	start, err := d.startOfChange(ctx, r, now)
	if err != nil {
		return comparison.Periods{}, err
	}

	length := cmp.Or(time.Duration(spec.WindowSeconds)*time.Second, defaultComparedLength)
	var settled time.Time
	if r.SettleSeconds != nil {
		settled = start.To.Add(time.Duration(*r.SettleSeconds) * time.Second)
	}

	end := cmp.Or(settled, start.To.Add(comparison.MaxTransition)).Add(length)
	changes, err := d.readCourse(ctx,
		query.Span{From: start.From.Add(-length), To: slices.MinFunc([]time.Time{end, now}, time.Time.Compare)})
	return comparison.Around(start, settled, length, changes, now), err
}

// startOfChange searches ever longer periods for a recorded change, because most are recent.
func (d *comparedDatabase) startOfChange(ctx context.Context, r *v1alpha1.ComparisonRequest, now time.Time) (query.Span, error) {
	if r.Kind == "" {
		return query.Span{From: r.Change.Time, To: r.Change.Time}, nil
	}

	until := now
	lengths := []time.Duration{2 * time.Hour, day, retention}
	if r.Change != nil {
		// The controller and an agent date a failover differently.
		until = r.Change.Add(time.Second)
		if r.Kind == query.ChangeFailover {
			until = r.Change.Add(sameFailover)
		}
		lengths = lengths[:1]
	}

	for _, length := range lengths {
		changes, err := d.readCourse(ctx, query.Span{From: until.Add(-length), To: until})
		if err != nil {
			return query.Span{}, err
		}

		within := query.Span{To: until}
		if r.Change != nil {
			within.From = r.Change.Add(-sameFailover)
		}

		start, found := comparison.FindRecorded(changes, r.Kind, within)
		if found {
			return start, nil
		}
	}

	if r.Change != nil {
		return query.Span{From: r.Change.Time, To: r.Change.Time}, nil
	}
	for _, x := range d.servers {
		if x.Gap != "" {
			return query.Span{}, fmt.Errorf("no such change was found, but the history of %s is missing: %s", x.Member.Name, x.Gap)
		}
	}
	return query.Span{}, fmt.Errorf("%w of %s: specify the time of the change instead", comparison.ErrNotRecorded, d.name)
}
