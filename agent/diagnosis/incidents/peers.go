package incidents

import (
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

// comparisonLifetime outlasts a change of the controllers' leader.
const comparisonLifetime = 45 * time.Second

// Peers has the controller's latest comparisons of instances with other shards. It is safe for concurrent use.
type Peers struct {
	mu         sync.Mutex
	byInstance map[string]comparison
	expires    time.Time
}

type comparison struct {
	latest *agentpb.ShardComparison
	first  time.Time
}

// Set replaces all comparisons.
func (p *Peers) Set(byInstance map[string]*agentpb.ShardComparison, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	next := map[string]comparison{}
	for id, latest := range byInstance {
		c, known := p.byInstance[id]
		if !known || now.After(p.expires) {
			c.first = now
		}
		next[id] = comparison{latest, c.first}
	}

	p.byInstance = next
	p.expires = now.Add(comparisonLifetime)
}

func (p *Peers) comparisonOf(id string, now time.Time) comparison {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now.After(p.expires) {
		return comparison{}
	}
	return p.byInstance[id]
}

// Judge returns a function that adds a slow or hot shard to the current pages of an instance. A later Set does not
// affect it, so the pages with and without statement texts have the same findings.
func (p *Peers) Judge(id string, now time.Time) func(explain.Page, *trendbook.History) explain.Page {
	c := p.comparisonOf(id, now)
	return func(page explain.Page, h *trendbook.History) explain.Page {
		return page.WithPeers(h, c.latest, c.first)
	}
}
