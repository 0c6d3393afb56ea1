package inspect

import (
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const (
	maxTransitions  = 32
	keepTransitions = 100 * day
)

// transitions remembers the results of the checks that the controller decides. The agents keep the changes of their
// own checks on disk, so a new leader loses only these.
type transitions struct {
	mu       sync.Mutex
	clusters map[string]*clusterLog
}

type clusterLog struct {
	results map[string]query.CheckResult
	changes []query.AuditChange
	// requested and previous are the ends of the last two refreshes. pending is true during one.
	seen, requested, previous time.Time
	pending                   bool
}

// update returns the changes that a query selects, and the time since which they are listed. Results count only if
// they are final. read is when the servers were read.
func (t *transitions) update(
	key string, checks []query.AuditCheck, spec query.AuditRequest, final bool, read, now time.Time,
) (since time.Time, changes []query.AuditChange) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.clusters == nil {
		t.clusters = map[string]*clusterLog{}
	}
	if t.clusters[key] == nil {
		t.clusters[key] = &clusterLog{results: map[string]query.CheckResult{}}
	}
	l := t.clusters[key]

	if spec.Refresh && spec.ChangesSince == nil {
		l.pending = true
		if now.Sub(l.requested) >= agentpb.InspectionRepeatedWithin {
			l.previous = l.requested
		}
	}

	// A daily reading shows a change long before a user asks.
	if !read.After(l.seen) {
		read = now
	}
	l.seen = now

	if final {
		l.add(checks, read, now)
	}

	since = l.previous
	if spec.ChangesSince != nil {
		since = spec.ChangesSince.Time
	}

	for _, c := range l.changes {
		if c.Time.After(since) {
			changes = append(changes, c)
		}
	}
	return since, changes
}

func (l *clusterLog) add(checks []query.AuditCheck, read, now time.Time) {
	for _, c := range checks {
		if was := l.results[c.Name]; was != "" && was != c.Result {
			text := fmt.Sprintf("%s went from %s to %s", c.Name, was, c.Result)
			change := query.AuditChange{Time: now, Group: c.Group, Text: text}
			if c.Group != agentpb.GroupBackups && c.Group != agentpb.GroupPlacement {
				change.Time = read
			}
			l.changes = append(l.changes, change)
		}
		l.results[c.Name] = c.Result
	}

	l.changes = l.changes[max(0, len(l.changes)-maxTransitions):]
	if l.pending {
		l.requested = now
		l.pending = false
	}
}

func (t *transitions) expire(now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.clusters, func(_ string, l *clusterLog) bool { return now.Sub(l.seen) > keepTransitions })
}
