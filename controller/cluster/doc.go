// Package cluster is the group that knows the cluster: the API server, the connections to agents, the leader, and the
// current members of each database.
//
// It may import the groups report and api. Start with package inventory.
package cluster
