package activity

import (
	"cmp"
	"maps"
	"math"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/locktree"
)

const (
	// The recent load covers loadSteps periods of loadStep. The last one is incomplete.
	loadStep  = 10 * time.Second
	loadSteps = 7
	// These limit the names of one dimension: in a step, in a report and in metrics.
	maxSampled  = 256
	maxReported = 50
	maxExported = 20
	// exportedIdle is how long an exported name keeps its place without load.
	exportedIdle = 15 * time.Minute
)

// loadByName is the statement time in one dimension.
type loadByName map[string]time.Duration

// add counts d under name, or as other if the limit is reached. It returns the name that it has used.
func (l *loadByName) add(name string, d time.Duration, limit int) string {
	if *l == nil {
		*l = loadByName{}
	}
	if _, ok := (*l)[name]; !ok && len(*l) >= limit {
		name = state.LoadOther
	}
	(*l)[name] += d
	return name
}

// top returns up to limit names by descending load, followed by the sum of the others.
func (l loadByName) top(dimension string, limit int) (out []state.NamedLoad) {
	if len(l) == 0 {
		return nil
	}

	other := state.NamedLoad{Dimension: dimension, Name: state.LoadOther}
	heavier := func(a, b string) int { return cmp.Or(cmp.Compare(l[b], l[a]), cmp.Compare(a, b)) }
	for _, name := range slices.SortedFunc(maps.Keys(l), heavier) {
		if name == state.LoadOther || len(out) == limit {
			other.Time += l[name]
		} else {
			out = append(out, state.NamedLoad{Dimension: dimension, Name: name, Time: l[name]})
		}
	}

	if other.Time > 0 {
		out = append(out, other)
	}
	return out
}

// loadByTag has the load of each business tag, by dimension.
type loadByTag map[string]*loadByName

func (l *loadByTag) add(dimension, name string, d time.Duration, limit int) {
	if *l == nil {
		*l = loadByTag{}
	}
	if (*l)[dimension] == nil {
		(*l)[dimension] = &loadByName{}
	}
	(*l)[dimension].add(name, d, limit)
}

func (l loadByTag) top(limit int) (out []state.NamedLoad) {
	if len(l) == 0 {
		return nil
	}
	for _, dimension := range slices.Sorted(maps.Keys(l)) {
		out = append(out, l[dimension].top(dimension, limit)...)
	}
	return out
}

type step struct {
	length time.Duration
	load   [4]loadByName
	tags   loadByTag
}

// exported is the cumulative load of one dimension.
type exported struct {
	load loadByName
	seen map[string]time.Time
}

// retain drops the idle names, or all of them if the dimension is not wanted.
func (e *exported) retain(now time.Time, wanted bool) {
	if !wanted {
		*e = exported{}
	} else if e.seen == nil {
		e.seen = map[string]time.Time{}
	}
	for name, seen := range e.seen {
		if now.Sub(seen) > exportedIdle {
			delete(e.seen, name)
			delete(e.load, name)
		}
	}
}

// loadSampler attributes each tick to the statements that run at its end, which costs the statements nothing.
// Its arrays follow state.LoadDimensions.
type loadSampler struct {
	last   time.Time
	steps  []step
	totals [4]exported
	// These are the load of the latest tick.
	tags  loadByTag
	tick  [4]loadByName
	waits loadByName
	// answer is the server's latest view, or nil. It also has the wait events of short statements.
	answer *locktree.Graph
}

func (l *loadSampler) add(now time.Time, sessions []Session, metrics string) {
	passed := min(now.Sub(cmp.Or(l.last, now)), loadStep*loadSteps)
	l.last = now
	l.tick = [4]loadByName{}
	l.waits = nil
	l.tags = nil
	if n := len(l.steps); n == 0 || l.steps[n-1].length >= loadStep {
		l.steps = append(l.steps[max(0, n+1-loadSteps):], step{})
	}

	current := &l.steps[len(l.steps)-1]
	current.length += passed
	for i, dimension := range state.LoadDimensions() {
		l.totals[i].retain(now, strings.Contains(metrics, dimension))
	}
	if l.answer != nil && passed > 0 {
		for wait, n := range l.answer.SessionsByWait() {
			if locktree.FamilyOf(wait) != locktree.NoFamily {
				l.waits.add(wait, time.Duration(n)*passed, maxSampled)
			}
		}
	}

	var byWait loadByName
	for i := range sessions {
		s := &sessions[i]
		if passed <= 0 || s.State != state.SessionRunning && (!s.InFlight || s.Age >= WaitingAfter) {
			continue
		}

		byWait.add(s.Wait, passed, math.MaxInt)
		for name, value := range s.Tags.All() {
			current.tags.add(state.TagDimension+name, value, passed, maxSampled)
			l.tags.add(state.TagDimension+name, value, passed, maxSampled)
		}

		for i, name := range [...]string{s.User, s.Database, s.Application, HostOf(s.Client)} {
			name = cmp.Or(name, state.LoadUnknown)
			current.load[i].add(name, passed, maxSampled)
			l.tick[i].add(name, passed, maxSampled)
			if t := &l.totals[i]; t.seen != nil {
				t.seen[t.load.add(name, passed, maxExported)] = now
			}
		}
	}

	for wait, d := range byWait {
		if wait != "" && locktree.FamilyOf(wait) == locktree.NoFamily {
			l.waits.add(wait, d, maxSampled)
		}
	}
}

func (l *loadSampler) report(out *state.Sessions) {
	out.Sampled = l.waits.top(state.LoadByWait, maxExported)
	for _, s := range l.steps {
		out.LoadPeriod += s.length
	}

	for i, dimension := range state.LoadDimensions() {
		var sum loadByName
		for _, s := range l.steps {
			for name, d := range s.load[i] {
				sum.add(name, d, math.MaxInt)
			}
		}
		out.Load = append(out.Load, sum.top(dimension, maxReported)...)
		out.Sampled = append(out.Sampled, l.tick[i].top(dimension, maxExported)...)
		out.Totals = append(out.Totals, l.totals[i].load.top(dimension, maxExported)...)
	}

	var tags loadByTag
	for _, s := range l.steps {
		for dimension, load := range s.tags {
			for name, d := range *load {
				tags.add(dimension, name, d, math.MaxInt)
			}
		}
	}

	out.Load = append(out.Load, tags.top(maxReported)...)
	out.Sampled = append(out.Sampled, l.tags.top(maxExported)...)
}

// HostOf returns a client without its port.
func HostOf(client string) string {
	if host, _, err := net.SplitHostPort(client); err == nil {
		return host
	}
	return client
}
