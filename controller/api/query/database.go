package query

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/api/verdict"
)

// Database sums up the members of one database over a period. It answers a query of that type. Roles, states and lags
// are the present ones.
type Database struct {
	Name string `json:"name"`
	// From and To delimit the measured part of the period. Live is true if the period ends now.
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
	Live bool      `json:"live"`
	// Widened is true if they include more than the requested period, because only longer intervals are left.
	Widened  bool     `json:"widened,omitempty"`
	Gateways []Member `json:"gateways,omitempty"`
	Shards   []Shard  `json:"shards"`
	// ConfigServers store the layout of the shards. They are not part of any sum.
	ConfigServers []Member `json:"configServers,omitempty"`
	// Statements are those with the highest load on the shards.
	Statements []Statement `json:"statements,omitempty"`
	// Findings are sorted with the most important first.
	Findings []MemberFinding `json:"findings,omitempty"`
	// Doubt describes a shard that may be unable to serve, although it has no incident yet.
	Doubt string `json:"doubt,omitempty"`
	// GatewayStatements are those with the highest load on the gateways. Each gateway counts as a shard in them.
	GatewayStatements []Statement `json:"gatewayStatements,omitempty"`
	// Gaps are missing from the sums.
	Gaps []Gap `json:"gaps,omitempty"`
	// Changes are sorted by time.
	Changes []Change `json:"changes,omitempty"`
	// Each series is nil if none of its members was measured.
	ShardSeries   *Series `json:"shardSeries,omitempty"`
	GatewaySeries *Series `json:"gatewaySeries,omitempty"`
	// Incidents are the latest of the period or, with WholeHistory, of all that is stored. MissingHistory lists the
	// members whose incidents cannot be read. Only a query of type Database has them.
	Incidents      []MemberFinding `json:"incidents,omitempty"`
	WholeHistory   bool            `json:"wholeHistory,omitempty"`
	MissingHistory []string        `json:"missingHistory,omitempty"`
	// Health and Basis are set by Conclude.
	Health string `json:"health,omitempty"`
	verdict.Basis
}

// Activity is what a statement, a member or a shard did. Load is the average number of running statements.
type Activity struct {
	Load           float64 `json:"load"`
	CallsPerSecond float64 `json:"callsPerSecond"`
	// These are not set in a Statement. MeanSeconds is 0 if no call was timed. If ErrorsUnknown is true, some replies
	// were not read.
	MeanSeconds     float64 `json:"meanSeconds,omitempty"`
	ErrorsPerSecond float64 `json:"errorsPerSecond,omitempty"`
	ErrorsUnknown   bool    `json:"errorsUnknown,omitempty"`
}

// Member is a gateway, or a copy of a shard.
type Member struct {
	// Name is as in Instance.
	Name   string `json:"name"`
	Pod    string `json:"pod"`
	Node   string `json:"node"`
	Engine string `json:"engine,omitempty"`
	Role   string `json:"role,omitempty"`
	State  string `json:"state"`
	Health string `json:"health"`
	// Reason explains a health that no finding does. For an unknown one, it says what is missing and how to get it.
	Reason string `json:"reason,omitempty"`
	// Upstream is the pod that it replicates.
	Upstream   string   `json:"upstream,omitempty"`
	LagSeconds *float64 `json:"lagSeconds,omitempty"`
	LagBytes   *int64   `json:"lagBytes,omitempty"`
	// Activity is nil if statements were not timed. Error is why its agent returned nothing.
	Activity *Activity `json:"activity"`
	Error    string    `json:"error,omitempty"`
}

// Shard is a set of copies. A member whose shard is unknown forms one without a name.
type Shard struct {
	Name    string   `json:"name"`
	Members []Member `json:"members"`
	// State is a v1alpha1.ShardState, or empty if it is not stored. Severity is that of its ongoing incident, if any.
	State    string `json:"state,omitempty"`
	Severity string `json:"severity,omitempty"`
	// Activity is nil if a copy that may be the primary was not measured.
	Activity *Activity `json:"activity"`
	// Loads and Calls are for equal parts of the period. They are negative where they are unknown.
	Loads []float32 `json:"loads,omitempty"`
	Calls []float32 `json:"calls,omitempty"`
}

// Statement is one digest on all shards.
type Statement struct {
	Digest string `json:"digest"`
	Text   string `json:"text,omitempty"`
	Activity
	// Loads has the load on each shard. It is negative if the statement is not among that shard's heaviest.
	Loads []float32 `json:"loads"`
	// Heaviest has the most load, which includes calls that have not ended.
	Heaviest Extreme `json:"heaviest"`
	// Shards counts those that list it. Busiest has the most calls, and its value is their share.
	Shards  int     `json:"shards"`
	Busiest Extreme `json:"busiest"`
	// Slowest has the highest mean in seconds, and MedianSeconds is that of the other shards. Each is 0 if it is unknown.
	Slowest       Extreme `json:"slowest,omitzero"`
	MedianSeconds float64 `json:"medianSeconds,omitempty"`
}

// Extreme is the shard with the highest value, and its member with the most load of the statement.
type Extreme struct {
	Shard  string  `json:"shard"`
	Member string  `json:"member"`
	Value  float64 `json:"value"`
}

// MemberFinding is a finding of a member, or of the whole database if Member is empty.
type MemberFinding struct {
	Member  string                    `json:"member,omitempty"`
	Finding Message[*agentpb.Finding] `json:"finding"`
}

// Title names the member, unless the finding does.
func (f MemberFinding) Title() string {
	title := f.Finding.Value.GetTitle()
	if strings.Contains(title, f.Member) {
		return title
	}
	return f.Member + ": " + title
}

// Label is the shard's name, or else that of its only member.
func (s Shard) Label() string {
	if s.Name != "" {
		return s.Name
	}
	return s.Members[0].Name
}

// CompareHealth sorts the worst health or severity first.
func CompareHealth(a, b string) int {
	order := []string{agentpb.HealthSilenced, agentpb.HealthUnknown, agentpb.HealthWarning, agentpb.HealthCritical}
	return slices.Index(order, b) - slices.Index(order, a)
}

// Members returns the gateways, the configuration servers and all copies.
func (d *Database) Members() []Member {
	all := slices.Concat(d.Gateways, d.ConfigServers)
	for _, s := range d.Shards {
		all = append(all, s.Members...)
	}
	return all
}

// WorstShards returns the shards by health, and then by descending load.
func (d *Database) WorstShards() []Shard {
	load := func(s Shard) float64 { return cmp.Or(s.Activity, &Activity{}).Load }
	return slices.SortedStableFunc(slices.Values(d.Shards), func(a, b Shard) int {
		return cmp.Or(CompareHealth(a.Health(), b.Health()), cmp.Compare(load(b), load(a)))
	})
}

// Counts reports whether a finding decides the health. In a live period, one that has ended does not.
func (d *Database) Counts(f *agentpb.Finding) bool {
	return CompareHealth(f.GetSeverity(), agentpb.HealthWarning) <= 0 && (!d.Live || f.GetUntil() == nil)
}

// Size counts the shards, members and nodes in words.
func (d *Database) Size() string {
	nodes := map[string]bool{}
	members := d.Members()
	for _, m := range members {
		nodes[m.Node] = true
	}
	delete(nodes, "")
	shards := units.Counted(len(d.Shards), "shard")
	if slices.ContainsFunc(d.Shards, func(s Shard) bool { return s.Name == "" }) {
		shards = "shards unknown"
	}
	return shards + ", " + units.Counted(len(members), "member") + " on " + units.Counted(len(nodes), "node")
}
