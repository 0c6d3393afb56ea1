package query

// NodeState is one machine. A list of them answers a query of type Nodes.
type NodeState struct {
	Name    string `json:"Name"`
	Version string `json:"Version"`
	// Pool is the NodePool that sets its thresholds, or empty.
	Pool string `json:"Pool"`
	// ConflictingPools is set if several NodePools select it.
	ConflictingPools []string `json:"ConflictingPools,omitempty"`
	// Trouble explains why the node's agent is unavailable.
	Trouble string          `json:"Trouble"`
	Zones   []NUMANodeState `json:"Zones"`
	// Lines shows the committed resources, if the node has thresholds.
	Lines []Commitment `json:"Lines"`
	// Loose lists the instances that can use several NUMA nodes.
	Loose []InstanceState `json:"Loose"`
	// Unseen lists the instances that its agent does not report: they are down, or the agent is.
	Unseen []InstanceState `json:"Unseen"`
}

// NUMANodeState is one NUMA node.
type NUMANodeState struct {
	ID        int             `json:"ID"`
	CPUs      string          `json:"CPUs"`
	Total     float64         `json:"Total"`
	Free      float64         `json:"Free"`
	Lines     []Commitment    `json:"Lines"`
	Instances []InstanceState `json:"Instances"`
}

// Commitment is the committed share of a resource's capacity, with its thresholds.
type Commitment struct {
	What  string  `json:"What"`
	Share float64 `json:"Share"`
	// Blue, Yellow and Red are the thresholds.
	Blue   float64 `json:"Blue"`
	Yellow float64 `json:"Yellow"`
	Red    float64 `json:"Red"`
	// Level is the highest threshold exceeded: "blue", "yellow" or "red", or "free" for none.
	Level string `json:"Level"`
}
