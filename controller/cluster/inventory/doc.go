// Package inventory resolves a DatabasePolicy to its pods, database clusters and roles, and joins them with what
// the agents report. It also finds the agents' pods and the NodePool of a node. Every answer comes from the
// cache, the agents and the state of the shards that the policy's status stores. That state outlives the pods, so a
// member that is gone or silent still counts.
//
// A server can stop responding before its pod is unready, and can be promoted before its label changes.
// The controller therefore also uses the results of active probes to delay or reject work. A probe
// result never triggers an action.
package inventory
