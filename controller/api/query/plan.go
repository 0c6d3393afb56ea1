package query

import (
	"fmt"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// PeerPlan is the plan of a statement on another shard of the same database.
type PeerPlan struct {
	Name  string                          `json:"name"`
	Shard string                          `json:"shard"`
	Plan  Message[*agentpb.ExecutionPlan] `json:"plan"`
}

// Differs reports whether the peer runs the statement in another way.
func (p *PeerPlan) Differs(own *agentpb.ExecutionPlan) bool {
	return p.Plan.Value.GetFingerprint() != own.GetFingerprint()
}

// Comparison describes the difference in one line.
func (p *PeerPlan) Comparison(own *agentpb.ExecutionPlan) string {
	if !p.Differs(own) {
		return fmt.Sprintf("%s of shard %s has the same plan", p.Name, p.Shard)
	}
	return fmt.Sprintf("%s of shard %s has another plan: %s, instead of %s",
		p.Name, p.Shard, p.Plan.Value.Summary(own), own.Summary(p.Plan.Value))
}
