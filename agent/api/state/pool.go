package state

import "time"

// AllNodes is used instead of a NUMA node ID to refer to the whole machine.
const AllNodes = -1

// Pool compares the total limits of a node's instances with the node's capacity thresholds.
type Pool struct {
	// Class is the density class of the node.
	Class string `json:"class"`
	// NodePool is the custom resource that sets the thresholds. It is empty if the agent's flags set
	// them.
	NodePool string `json:"nodePool,omitempty"`
	// Places has one entry per resource for the machine and for each NUMA node.
	Places []PoolPlace `json:"places"`
	// Moves lists proposed migrations that bring NUMA nodes below, or closer to, the yellow
	// (rebalancing) threshold.
	Moves []PoolMove `json:"moves,omitempty"`
	// Rebalance is true if the NodePool enables these migrations. Otherwise they are only reported.
	Rebalance bool `json:"rebalance,omitempty"`
	// Last is the most recently started rebalancing migration, or nil.
	Last *PoolMoved `json:"last,omitempty"`
}

// The resources of a pool.
const (
	PoolCPU    = "cpu"
	PoolMemory = "memory"
)

// PoolLevel is the highest threshold that a machine or NUMA node exceeds.
type PoolLevel string

// The levels. Above blue, no new instances are admitted. Above yellow, some instances should migrate
// away. At red, no instance can grow.
const (
	PoolFree   PoolLevel = "free"
	PoolBlue   PoolLevel = "blue"
	PoolYellow PoolLevel = "yellow"
	PoolRed    PoolLevel = "red"
)

// PoolPlace is one resource of the machine or of one of its NUMA nodes.
type PoolPlace struct {
	// Node is a NUMA node, or AllNodes.
	Node int `json:"node"`
	// Resource is PoolCPU, in millicores, or PoolMemory, in bytes.
	Resource string `json:"resource"`
	// Committed is the total that the instances may use. Capacity is the physical amount multiplied by
	// the overcommit ratio of the density class.
	Committed int64 `json:"committed"`
	Capacity  int64 `json:"capacity"`
	// Reserved is the part of Committed that is kept for shrunk instances that may return to their
	// previous size.
	Reserved int64 `json:"reserved,omitempty"`
	// Blue, Yellow and Red are the thresholds, as fractions (0 to 1) of Capacity.
	Blue   float64   `json:"blue"`
	Yellow float64   `json:"yellow"`
	Red    float64   `json:"red"`
	Level  PoolLevel `json:"level"`
}

// PoolMove is a proposed migration of an instance to another NUMA node.
type PoolMove struct {
	Instance string `json:"instance"`
	From     int    `json:"from"`
	To       int    `json:"to"`
	// Gain describes how much closer the migration brings the source node to its yellow thresholds.
	Gain string `json:"gain"`
	// Bytes is the amount of memory to migrate.
	Bytes int64 `json:"bytes"`
	// QuietFrom is the start of the instance's current or next low-load period, or zero if unknown.
	QuietFrom time.Time `json:"quietFrom,omitzero"`
	// NotNow is the reason why the agent would currently reject this migration for a NodePool, or "".
	NotNow string `json:"notNow,omitempty"`
}

// PoolMoved is a migration that was started for a NodePool.
type PoolMoved struct {
	Instance string    `json:"instance"`
	From     int       `json:"from"`
	To       int       `json:"to"`
	Began    time.Time `json:"began"`
	// Moving is true while memory is still migrating.
	Moving bool `json:"moving,omitempty"`
	// Err is the reason why the migration failed.
	Err string `json:"err,omitempty"`
	// Clients is the effect on statement latency. It is nil if this agent process did not migrate the
	// instance.
	Clients *LastMove `json:"clients,omitempty"`
}
