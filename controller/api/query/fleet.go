package query

import "github.com/mooring-dev/mooring/agent/api/measure"

// InstanceState is one database server. A list of them answers a query of type Fleet.
type InstanceState struct {
	Namespace string `json:"Namespace"`
	Pod       string `json:"Pod"`
	Cluster   string `json:"Cluster"`
	Role      string `json:"Role"`
	Engine    string `json:"Engine"`
	Node      string `json:"Node"`
	// Gateway is true if the server stores no data and forwards statements to data nodes.
	Gateway bool `json:"Gateway"`
	// Zone is the instance's NUMA node, or "" if it can use several.
	Zone string `json:"Zone"`
	// Figures are the current metrics. CPULimit and MemoryLimit are 0 if there is no limit.
	Figures     measure.Figures `json:"Figures"`
	CPULimit    float64         `json:"CPULimit"`
	MemoryLimit float64         `json:"MemoryLimit"`
	// Faults lists the active faults.
	Faults []string `json:"Faults"`
	// Trouble describes the instance's problem, or is empty. Finding is true if that is the title of a finding.
	Trouble string `json:"Trouble"`
	Finding bool   `json:"Finding"`
	// Kind is that of the finding.
	Kind string `json:"Kind,omitempty"`
	// Health is a result of agentpb.Diagnosis.Health.
	Health string `json:"Health"`
	// Missing says why the health is unknown, and what to do.
	Missing string `json:"Missing"`
	// Server is its Instance.Name if the pod has several servers.
	Server string `json:"Server"`
	// Site is the topology zone of the node.
	Policy string `json:"Policy"`
	Grade  string `json:"Grade"`
	Site   string `json:"Site"`
	// Database and Shard are empty if they are unknown.
	Database   string     `json:"Database"`
	Shard      string     `json:"Shard"`
	ShardState ShardState `json:"ShardState,omitzero"`
	// Trend is the load of the last ten minutes, as in agentpb.Recent.
	Trend []float32 `json:"Trend"`
}

// ShardState is the stored state of an instance's shard.
type ShardState struct {
	// Is is a v1alpha1.ShardState. Severity and Title are those of the shard's ongoing incident, or empty.
	Is       string `json:"Is"`
	Severity string `json:"Severity"`
	Title    string `json:"Title"`
}
