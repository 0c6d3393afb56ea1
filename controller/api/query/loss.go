package query

import "time"

// Each stands for every node in turn in spec.without, or for every value of a label.
const Each = "each"

// Losses answers a query of type Loss.
type Losses struct {
	// Time is when the cluster was read.
	Time time.Time `json:"time"`
	// Losses has the worst first. For a namespace, it omits those that affect none of its databases.
	Losses []Loss `json:"losses"`
	// Checked is the number of losses that were simulated.
	Checked int `json:"checked"`
	// Unchecked lists what the answer does not cover.
	Unchecked []string `json:"unchecked,omitempty"`
}

// LossVerdict sums up a loss.
type LossVerdict string

// The verdicts, from the best to the worst.
const (
	Survives    LossVerdict = "survives"
	LossUnknown LossVerdict = "unknown"
	// Degraded means that all shards accept writes, but one lacks the resources for its peak, or a pod stays Pending.
	Degraded LossVerdict = "degraded"
	Outage   LossVerdict = "outage"
)

// Loss is what follows if some nodes fail together.
type Loss struct {
	// Without names the nodes in the syntax of the flag --without.
	Without string      `json:"without"`
	Nodes   int         `json:"nodes"`
	Verdict LossVerdict `json:"verdict"`
	// Shards has the shards that are affected.
	Shards []ShardLoss `json:"shards,omitempty"`
	// Pods has the database pods on the lost nodes, and the other pods for which no node was found.
	Pods []PodFit `json:"pods,omitempty"`
}

// Writes says whether a shard accepts writes after a loss.
type Writes string

// The values of Writes.
const (
	WritesContinue Writes = "continue"
	// WritesFailOver means that they resume once a replica is promoted.
	WritesFailOver Writes = "failover"
	WritesUnknown  Writes = "unknown"
	WritesStop     Writes = "stop"
)

// ShardLoss is the effect of a loss on a shard, or on a tier of a database that has no shards.
type ShardLoss struct {
	Namespace string `json:"namespace"`
	Policy    string `json:"policy"`
	Shard     string `json:"shard"`
	// Lost lists its pods on the lost nodes.
	Lost   []string `json:"lost,omitempty"`
	Writes Writes   `json:"writes"`
	Reason string   `json:"reason,omitempty"`
	// Successors lists the replicas that could be promoted, and Peak is whether each can carry the primary's peak.
	Successors []string   `json:"successors,omitempty"`
	Peak       *FitAnswer `json:"peak,omitempty"`
}
