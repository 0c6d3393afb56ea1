package rules

import (
	"cmp"
	"net/netip"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/catalog"
)

// Input is all that the rules know.
type Input struct {
	Now   time.Time
	Grade state.Grade
	// Role is the one that the server reports, or "".
	Role string
	// MemoryLimit is that of the container, or 0.
	MemoryLimit int64
	// OwnUser is the probe's account.
	OwnUser string
	// Policy must have passed through WithDefaults.
	Policy *agentpb.InspectionPolicy
	// These are the lists in the policy's sessions.expected.
	ExpectedUsers    []string
	ExpectedNetworks []netip.Prefix

	*catalog.Facts
	Access   *Access
	Workload *Workload
	// EarlierSequences has a reading of some sequences, by their SequenceName.
	EarlierSequences map[string]SequenceReading
	// Idle has the time since which an index is known to be unused, by its IndexName.
	Idle map[string]time.Time
	// Indexes is the result of SurveyIndexes, with definitions. If it is nil, the rules survey them without.
	Indexes *agentpb.IndexSurvey
}

// Access is what the agent has seen of the logins.
type Access struct {
	// Logins has every login since Since, and maybe earlier ones. Since is zero while some cannot be read.
	Logins []Login   `json:"logins,omitempty"`
	Since  time.Time `json:"since,omitzero"`
	// Listed has the first inspection that saw an account or allowlist entry, by its name in results.
	Listed map[string]time.Time `json:"listed,omitempty"`
	// Baselines has the first inspection after a user's first login.
	Baselines map[string]time.Time `json:"baselines,omitempty"`
}

// Login combines the logins of one user from one address.
type Login struct {
	User        string `json:"user"`
	Application string `json:"application,omitempty"`
	// Address is invalid if it is unknown, or for a Unix socket.
	Address netip.Addr `json:"address,omitzero"`
	Socket  bool       `json:"socket,omitempty"`
	// Tool is true if all of them came from a program that IsTool.
	Tool  bool `json:"tool,omitempty"`
	Count int  `json:"count,omitempty"`
	// Open counts the latest readings of the sessions that have all shown it.
	Open int       `json:"open,omitempty"`
	Last time.Time `json:"last"`
	// NetworkSince is the user's first login from the address's network.
	NetworkSince time.Time `json:"networkSince"`
}

// Workload is what the agent has measured of the statements.
type Workload struct {
	// Since is the start of the period, which ends now.
	Since      time.Time
	Statements []Statement
	// Transactions has the largest of each kind.
	Transactions []Transaction
	// Unread is nil if all statements were measured. Textless is true if the policy hides their texts.
	Unread   *catalog.Gap
	Textless bool
	// Partial is true if some statements were outside the top list, or had no digest.
	Partial bool
}

// Statement is a digest that has had calls.
type Statement struct {
	Digest, Text string
	Calls        uint64
	Mean         time.Duration
	// Plan is nil if it is unknown.
	Plan *agentpb.ExecutionPlan
}

// Transaction is a write or a series of statements, with the rows that it changed on average in one minute.
type Transaction struct {
	// Digest and Text are those of the statement that changed the most rows.
	Digest, Text string
	Rows         int64
	Statements   int64
	At           time.Time
}

// Defaults of the policy.
const (
	// A month-end job can return after 31 days, and then wait for the next working day.
	defaultUnusedAfter = 35 * 24 * time.Hour
	defaultLookback    = 24 * time.Hour

	defaultTransactionRows = 10_000
	defaultScanRows        = 100_000
	defaultCachePercent    = 80
	defaultJoinTables      = 3
	// The pods of one cluster have a different /24 on each node.
	defaultNetworkPrefix = 16
)

// WithDefaults fills in the thresholds that p lacks, and returns it.
func WithDefaults(p *agentpb.InspectionPolicy) *agentpb.InspectionPolicy {
	p.UnusedAfter = durationpb.New(cmp.Or(p.UnusedAfter.AsDuration(), defaultUnusedAfter))
	p.Lookback = durationpb.New(cmp.Or(p.Lookback.AsDuration(), defaultLookback))
	p.CachePercent = cmp.Or(p.CachePercent, defaultCachePercent)
	p.JoinTables = cmp.Or(p.JoinTables, defaultJoinTables)
	p.TransactionRows = cmp.Or(p.TransactionRows, defaultTransactionRows)
	p.ScanRows = cmp.Or(p.ScanRows, defaultScanRows)
	p.NetworkPrefix = cmp.Or(p.NetworkPrefix, defaultNetworkPrefix)
	return p
}

// NetworkOf returns the network of an address under a policy. It is invalid for an invalid address.
func NetworkOf(address netip.Addr, p *agentpb.InspectionPolicy) netip.Prefix {
	const moreForIPv6 = 32
	bits := int(p.GetNetworkPrefix())
	if address.Is6() {
		bits += moreForIPv6
	}
	network, _ := address.Prefix(bits)
	return network
}
