package page

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/guard"
)

// Frame is the data for the navigation bar and footer of every page.
type Frame struct {
	// User is the logged-in user, if the site has a login. Now is the time of the request.
	User   string
	Now    time.Time
	Access Access
	// Base is the path of the fleet page. The default is "/".
	Base string
}

// Access is a set of the pages that only some users can open.
type Access int

// The members of an Access.
const (
	SeesNodes Access = 1 << iota
	SeesDrills
)

// By specifies how the fleet overview groups instances.
type By string

// The views of the fleet. ByInstance has one row per instance, and lists those with problems first.
const (
	ByInstance By = ""
	ByHost     By = "host"
	ByDatabase By = "database"
	// ByData shows the servers that store data, and ByGateway those that forward statements to them.
	// Both group by database cluster.
	ByData    By = "data"
	ByGateway By = "gateway"
)

// Fleet contains the instances that a user may view.
type Fleet struct {
	By By
	// Namespace and Host are the selected filters; "" selects all.
	Namespace string
	Host      string
	// Instances match the filters and are in display order.
	Instances []Instance
	// Restricted is true if namespaces may be missing, because the user may not see them.
	Restricted bool
	// Agents counts agents by state, and Machines describes their nodes. Both are set only if the user
	// may view the whole fleet.
	Agents   map[string]int
	Machines []Node
	// OneNamespace is true if the other namespaces cannot be listed, so that the user has to type a name.
	OneNamespace bool

	request    request
	filter     filter
	unfiltered []Instance
}

// Instance is one database server. A list of them answers a query of type Fleet.
type Instance struct {
	Namespace, Pod, Cluster, Role, Engine, Node string
	// Gateway is true if the server stores no data and forwards statements to data nodes.
	Gateway bool
	// Zone is the instance's NUMA node, or "" if it can use several.
	Zone string
	// Figures are the current metrics. CPULimit and MemoryLimit are 0 if there is no limit.
	Figures     guard.Figures
	CPULimit    float64
	MemoryLimit float64
	// Faults lists the active faults.
	Faults []string
	// Trouble describes the instance's problem, or is empty. Finding is true if that is the title of a finding.
	Trouble string
	Finding bool
	// Kind is that of the finding.
	Kind string `json:",omitempty"`
	// Health is a result of agentpb.Diagnosis.Health.
	Health string
	// Missing says why the health is unknown, and what to do.
	Missing string
	// Server is its query.Instance.Name if the pod has several servers.
	Server string
	// Site is the topology zone of the node.
	Policy, Grade, Site string
	// Database and Shard are empty if they are unknown.
	Database, Shard string
	ShardState      ShardState `json:",omitzero"`
	// Trend is the load of the last ten minutes, as in agentpb.Recent.
	Trend []float32
}

// ShardState is the stored state of an instance's shard.
type ShardState struct {
	// Is is a v1alpha1.ShardState. Severity and Title are those of the shard's ongoing incident, or empty.
	Is, Severity, Title string
}

// Node is one machine. A list of them answers a query of type Nodes.
type Node struct {
	Name, Version string
	// Pool is the NodePool that sets its thresholds, or empty.
	Pool string
	// ConflictingPools is set if several NodePools select it.
	ConflictingPools []string `json:",omitempty"`
	// Trouble explains why the node's agent is unavailable.
	Trouble string
	Zones   []Zone
	// Lines shows the committed resources, if the node has thresholds.
	Lines []Line
	// Loose lists the instances that can use several NUMA nodes.
	Loose []Instance
	// Unseen lists the instances that its agent does not report: they are down, or the agent is.
	Unseen []Instance
}

// Zone is one NUMA node.
type Zone struct {
	ID          int
	CPUs        string
	Total, Free float64
	Lines       []Line
	Instances   []Instance
}

// Line is the committed share of a resource's capacity, with its thresholds.
type Line struct {
	What  string
	Share float64
	// Blue, Yellow and Red are the thresholds.
	Blue, Yellow, Red float64
	// Level is the highest threshold exceeded: "blue", "yellow" or "red", or "free" for none.
	Level string
}
