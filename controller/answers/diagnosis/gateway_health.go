package diagnosis

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

const (
	// gatewayPeriod is that of the page which a database's card opens.
	gatewayPeriod = 15 * time.Minute
	// gatewayTime limits how long agents that do not answer delay the fleet.
	gatewayTime = 2 * time.Second
	// maxSuspects limits the gateways of a namespace whose histories are compared.
	maxSuspects = 8
	// suspectFactor is half of what the finding requires, because the loads cover a shorter period.
	suspectFactor = 1.5
)

// GatewayHealth is what only a comparison with its data nodes shows about a gateway.
type GatewayHealth struct {
	// Database is the one that the gateway serves, or empty.
	Database string
	// Slow is its ongoing finding of kind gateway-slow, or nil.
	Slow *agentpb.Finding
}

// GatewayComparer compares gateways with their data nodes for the fleet. No agent can, because each sees only its node.
// It reads histories only for the gateways whose status shows more load than that of their data nodes.
type GatewayComparer struct {
	Service Service

	mu     sync.Mutex
	recent map[string]gatewayRound
}

// gatewayRound is shared by the requests for a namespace until the agents have new measurements.
type gatewayRound struct {
	expires time.Time
	result  func() map[string]GatewayHealth
}

// Of returns the gateways of a namespace by pod.
func (c *GatewayComparer) Of(ctx context.Context, namespace string) map[string]GatewayHealth {
	return c.round(context.WithoutCancel(ctx), namespace).result()
}

func (c *GatewayComparer) round(ctx context.Context, namespace string) gatewayRound {
	c.mu.Lock()
	defer c.mu.Unlock()

	now := time.Now()
	if now.Before(c.recent[namespace].expires) {
		return c.recent[namespace]
	}

	if c.recent == nil {
		c.recent = map[string]gatewayRound{}
	}
	maps.DeleteFunc(c.recent, func(_ string, r gatewayRound) bool { return now.After(r.expires) })
	c.recent[namespace] = gatewayRound{
		expires: now.Add(compareInterval),
		result:  sync.OnceValue(func() map[string]GatewayHealth { return c.compare(ctx, namespace, now) }),
	}
	return c.recent[namespace]
}

func (c *GatewayComparer) compare(ctx context.Context, namespace string, now time.Time) map[string]GatewayHealth {
	ctx, cancel := context.WithTimeout(ctx, gatewayTime)
	defer cancel()

	all, _, err := c.Service.Inventory.Servers(ctx, namespace)
	if err != nil {
		return nil // the fleet reads the same cache, and reports its errors
	}

	var slow map[string]*agentpb.Finding
	suspects := suspectGateways(all)
	if len(suspects) > 0 {
		servers := candidates(all, suspects)
		members := c.Service.members(ctx, servers, period{since: now.Add(-gatewayPeriod), until: now})
		slow = explain.SlowGateways(members, declaredLinks(servers, all))
	}

	gateways := map[string]GatewayHealth{}
	for _, x := range all {
		if x.Gateway() {
			gateways[x.Pod.Name] = GatewayHealth{
				Database: x.Database,
				Slow:     cmp.Or(slow[x.Name], gateways[x.Pod.Name].Slow),
			}
		}
	}
	return gateways
}

// suspectGateways returns the gateways that may be slow, starting with the one that adds the most load.
func suspectGateways(all []inventory.Server) []inventory.Server {
	var suspects []inventory.Server
	added := map[string]float64{}
	for _, g := range all {
		if !g.Gateway() {
			continue
		}

		var behind float64
		for _, x := range all {
			if g.Serves(x) {
				behind += recentLoad(x)
			}
		}
		if recentLoad(g) > suspectFactor*behind {
			suspects = append(suspects, g)
			added[g.Name] = recentLoad(g) - behind
		}
	}

	slices.SortStableFunc(suspects, func(a, b inventory.Server) int { return cmp.Compare(added[b.Name], added[a.Name]) })
	return suspects[:min(len(suspects), maxSuspects)]
}

// recentLoad is the average over the measured part of the last ten minutes.
func recentLoad(x inventory.Server) float64 {
	var sum, measured float64
	for _, load := range x.Instance.GetRecent().GetTrend() {
		if load >= 0 {
			sum += float64(load)
			measured++
		}
	}
	return sum / max(measured, 1)
}
