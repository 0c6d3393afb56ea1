package query

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/sql/indexplan"
)

// IndexPlans answers a query of type Indexes.
type IndexPlans struct {
	Databases []IndexPlan `json:"databases"`
	// Running is true while agents are reading their servers, so that a later reply will have more.
	Running bool `json:"running,omitempty"`
}

// IndexPlan is the index plan of one database.
type IndexPlan struct {
	Name   string `json:"name"`
	Engine string `json:"engine"`
	// Members lists the pods that hold data.
	Members []string `json:"members"`
	Shards  int      `json:"shards"`
	// PeriodSeconds is the shortest period for which a member has measured its statements.
	PeriodSeconds float64 `json:"periodSeconds,omitempty"`
	// ReadAt is the oldest reading of a member's indexes.
	ReadAt time.Time `json:"readAt,omitzero"`
	indexplan.Plan
}

// Basis says what the plan was made from.
func (p *IndexPlan) Basis() string {
	text := p.Engine + ", " + units.Counted(len(p.Members), "member")
	if p.Shards > 1 {
		text += " in " + units.Counted(p.Shards, "shard")
	}
	if p.PeriodSeconds > 0 {
		text += ", statements of the last " + units.Estimate(time.Duration(p.PeriodSeconds)*time.Second)
	}
	if !p.ReadAt.IsZero() {
		text += ", indexes as of " + units.Time(p.ReadAt)
	}
	return text
}
