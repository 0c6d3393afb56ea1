package diagnosis

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"strconv"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

const (
	// maxParts is the width of a heat map.
	maxParts = 60
	// unknown marks a missing value in a series.
	unknown = -1
)

// measured is a member with its history, also from the nodes that its pod has left.
type measured struct {
	inventory.Server
	// names are those of its entries in a reply.
	names   []string
	err     error
	health  string
	reason  string
	steps   []timedStep
	seconds float64
	digests map[string]digestTotal
	gaps    []query.Gap
	// uptimes has all its steps, also those without statements. widened is as in an agent's reply.
	uptimes []uptime
	widened bool
}

// timedStep is a step in which statements were timed.
type timedStep struct {
	start, end time.Time
	query.Activity
}

// measure reduces each history as it arrives, because those of a large database would fill the memory.
func (s Service) measure(
	ctx context.Context, servers, former []inventory.Server, spec question, p period,
) []*measured {
	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()
	members := make([]*measured, len(servers))
	kube.ParallelizeUpTo(maxFetches, len(servers), func(i int) {
		m := &measured{Server: servers[i], digests: map[string]digestTotal{}}
		members[i] = m
		m.err = s.addHistory(ctx, m, m.Server, spec, p)
		for _, x := range former {
			if x.Pod.Name != m.Name {
				continue
			}
			switch err := s.addHistory(ctx, m, x, spec, p); {
			case err != nil:
				m.gaps = append(m.gaps, query.Gap{Member: m.Name, Node: x.Pod.Spec.NodeName})
			case spec.At != nil:
				m.err = nil // the pod may have come to its present node later
			}
		}
	})
	return members
}

func (s Service) addHistory(
	ctx context.Context, m *measured, x inventory.Server, spec question, p period,
) error {
	m.names = append(m.names, x.Name)
	if x.Pod.Spec.NodeName == "" {
		return errNotScheduled
	}

	r := diagnoseRequest(x, spec, p)
	r.LoadOnly = true
	r.AllDigests = true
	reply, err := s.Agents.Diagnose(ctx, x.Pod.Spec.NodeName, r)
	m.widened = m.widened || reply.GetExplain().GetWidened()
	var covered float64
	for _, step := range reply.GetSteps() {
		start := step.GetStart().AsTime()
		length := step.GetLength().AsDuration()
		covered += length.Seconds()
		m.uptimes = append(m.uptimes, uptime{start, start.Add(length), x.Pod.Spec.NodeName, step.GetRestarts() > 0})
		if !step.GetStatements() || length <= 0 {
			continue
		}
		m.seconds += length.Seconds()
		m.steps = append(m.steps, timedStep{start, start.Add(length), activityOf(step)})
	}

	for _, d := range reply.GetDigests() {
		m.digests[d.GetId()] = m.digests[d.GetId()].plus(totalOf(d), covered)
	}
	return err
}

// activityOf returns the rates of a step in which statements were timed.
func activityOf(step *agentpb.HistoryStep) query.Activity {
	seconds := step.GetLength().AsDuration().Seconds()
	calls := float64(step.GetCalls())
	u := step.GetUnread()
	unread := state.Unread{Encrypted: u.GetEncrypted(), Compressed: u.GetCompressed(), Paused: u.GetPaused(), Missed: u.GetMissed()}
	a := query.Activity{
		Load:           explain.TimeSplitOf(cmp.Or(step.GetLoad(), step.GetTimeSplit())).Total().Seconds() / seconds,
		CallsPerSecond: calls / seconds, MeanSeconds: step.GetMean().AsDuration().Seconds(),
		ErrorsPerSecond: float64(step.GetErrors()) / seconds,
		ErrorsUnknown:   calls > 0 && (u == nil || unread.HidesErrors(step.GetCalls())),
	}
	return a
}

// activitySum adds up weighted activities.
type activitySum struct {
	query.Activity
	// timed is the calls that have a mean, and busy their time.
	timed, busy float64
}

func (s *activitySum) add(a query.Activity, weight float64) {
	s.Load += weight * a.Load
	s.CallsPerSecond += weight * a.CallsPerSecond
	s.ErrorsPerSecond += weight * a.ErrorsPerSecond
	s.ErrorsUnknown = s.ErrorsUnknown || a.ErrorsUnknown
	if a.MeanSeconds > 0 && a.CallsPerSecond > 0 {
		s.timed += weight * a.CallsPerSecond
		s.busy += weight * a.CallsPerSecond * a.MeanSeconds
		s.MeanSeconds = s.busy / s.timed
	}
}

// between averages the measured part of a period. It returns nil if there is none.
func (m *measured) between(from, to time.Time) *query.Activity {
	var sum, average activitySum
	var seconds float64
	for _, s := range m.steps {
		if overlap := min(s.end.Sub(s.start), s.end.Sub(from), to.Sub(s.start), to.Sub(from)).Seconds(); overlap > 0 {
			sum.add(s.Activity, overlap)
			seconds += overlap
		}
	}
	if seconds == 0 {
		return nil
	}

	average.add(sum.Activity, 1/seconds)
	return &average.Activity
}

// sumMeasured returns nil if none of the members was measured.
func sumMeasured(members []*measured, from, to time.Time) (total *query.Activity) {
	var sum activitySum
	for _, m := range members {
		if a := m.between(from, to); a != nil {
			sum.add(*a, 1)
			total = &sum.Activity
		}
	}
	return total
}

// sumCopies returns nil unless the copy that takes the writes is certainly included. The shard would look idle.
func sumCopies(copies []*measured, from, to time.Time) *query.Activity {
	missing := func(m *measured) bool { return m.between(from, to) == nil }
	leads := func(m *measured) bool { return roleOf(m.Instance) == state.RolePrimary && !missing(m) }
	if !slices.ContainsFunc(copies, leads) && slices.ContainsFunc(copies, missing) {
		return nil
	}
	return sumMeasured(copies, from, to)
}

// partsOf yields the start and the end of equal parts of a period.
func partsOf(from, to time.Time) iter.Seq2[time.Time, time.Time] {
	parts := min(max(1, to.Sub(from)/compareInterval), maxParts)
	part := to.Sub(from) / parts
	return func(yield func(time.Time, time.Time) bool) {
		for i := range parts {
			if !yield(from.Add(i*part), from.Add((i+1)*part)) {
				return
			}
		}
	}
}

func sumShard(name string, copies []*measured, from, to time.Time) query.Shard {
	shard := query.Shard{Name: name, Activity: sumCopies(copies, from, to)}
	for _, m := range copies {
		shard.Members = append(shard.Members, m.describe(from, to))
	}
	for start, end := range partsOf(from, to) {
		a := cmp.Or(sumCopies(copies, start, end), &query.Activity{Load: unknown, CallsPerSecond: unknown})
		shard.Loads = append(shard.Loads, shortFloat(a.Load))
		shard.Calls = append(shard.Calls, shortFloat(a.CallsPerSecond))
	}
	return shard
}

func shortFloat(v float64) float32 {
	const digits = 3
	return float32(Rounded(v, digits))
}

// Rounded drops the digits that no page shows. They would be most of the compressed reply for a large fleet.
func Rounded(v float64, digits int) float64 {
	v, _ = strconv.ParseFloat(strconv.FormatFloat(v, 'g', digits, 64), 64) // the text is a number
	return v
}
