// Package capacity answers queries of type Capacity: what is requested, limited and used, and what fills when.
//
// It joins the pods' specs, the agents' latest status and the shards' daily trends. It sends no request to an agent,
// and changes nothing.
package capacity

import (
	"context"
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/trends"
	"github.com/mooring-dev/mooring/controller/resources/fit/clusters"
)

// Service answers the queries.
type Service struct {
	Clusters  *clusters.Reader
	Inventory *inventory.Inventory
	Agents    inventory.Agents
	Trends    *trends.Store
	Now       func() time.Time
}

// Answer serves a user with access to a namespace, or to all if that is empty.
func (s Service) Answer(ctx context.Context, namespace string, spec query.CapacityRequest) (*query.Capacity, error) {
	cluster, err := s.Clusters.Read(ctx)
	if err != nil {
		return nil, err
	}

	nodes, err := s.Inventory.AgentNodes(ctx, nil)
	if err != nil {
		return nil, err
	}

	o := &overview{
		cluster:   cluster,
		trends:    s.Trends,
		now:       s.Now(),
		namespace: namespace,
		pool:      spec.Pool,
		statuses:  map[string]*agentpb.StatusReply{},
		silent:    map[string]string{},
	}

	if !o.hasNodes() {
		return nil, fmt.Errorf("no node is in a NodePool named %q: list the pools with `kubectl get nodepools`", spec.Pool)
	}

	for _, node := range nodes {
		status, err := inventory.Connected(s.Agents.Status(node))
		if err != nil {
			o.silent[node] = fleet.Text(err)
			continue
		}

		o.statuses[node] = status.Reply
	}

	return o.build(ctx)
}
