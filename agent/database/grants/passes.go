package grants

import (
	"slices"
	"time"

	"google.golang.org/protobuf/proto"
	"k8s.io/apimachinery/pkg/util/cache"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/deploy/probes"
)

const (
	// passLifetime is longer than one check can use up the budget of a server with a quarter of a CPU.
	passLifetime = 3 * time.Minute
	maxServers   = 1024
)

// Passes remembers the latest check of each server. It is safe for concurrent use.
//
// One check can use up the budget of a small or busy server. A user who repeats the check would then always find some
// member of the database declined, because the members' budgets return at different times.
type Passes struct {
	latest *cache.LRUExpireCache
}

// NewPasses returns an empty memory.
func NewPasses() *Passes {
	return &Passes{latest: cache.NewLRUExpireCache(maxServers)}
}

// Remember replaces the result of a server.
func (p *Passes) Remember(server string, features []*agentpb.LoginFeature) {
	p.latest.Add(server, cloned(features), passLifetime)
}

// Recall returns the result of a server, if it is recent and all enabled features had their grants.
func (p *Passes) Recall(server string, enabled map[probes.Feature]bool) ([]*agentpb.LoginFeature, bool) {
	stored, ok := p.latest.Get(server)
	if !ok {
		return nil, false
	}

	features := stored.([]*agentpb.LoginFeature)
	failed := slices.ContainsFunc(features, func(f *agentpb.LoginFeature) bool {
		return enabled[probes.Feature(f.Name)] && (len(f.Missing) > 0 || f.Unknown != "")
	})
	if failed {
		return nil, false
	}
	return cloned(features), true
}

func cloned(features []*agentpb.LoginFeature) []*agentpb.LoginFeature {
	copies := make([]*agentpb.LoginFeature, len(features))
	for i, f := range features {
		copies[i] = proto.CloneOf(f)
	}
	return copies
}
