package query

// PodPeriod is a part of a pod's history. It answers a query of that type.
type PodPeriod struct {
	// Instance is the pod's present state.
	Instance InstanceState `json:"instance"`
	// Others are the pod's further servers.
	Others []InstanceState `json:"others,omitempty"`
	// Reply has the servers that ran in the period.
	Reply
	// Incidents has those of the whole history.
	Incidents []Instance `json:"incidents,omitempty"`
	// Peers are the addresses of the database's members, which are not clients.
	Peers []string `json:"peers,omitempty"`
	// Restricted is true if the user may see only metrics.
	Restricted bool `json:"-"`
}
