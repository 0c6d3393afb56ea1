// Package inventory resolves a DatabasePolicy to its pods, database clusters and roles, and joins them with what
// the agents report. It also finds the agents' pods and the NodePool of a node. It keeps no state: every answer
// comes from the cache and the agents.
//
// A server can stop responding before its pod is unready, and can be promoted before its label changes.
// The controller therefore also uses the results of active probes to delay or reject work. A probe
// result never triggers an action.
package inventory
