// Package node is the group that knows the node: its instances, its policy, its kubelet, and the journal and watchdogs
// that make changes reversible.
//
// It may import the groups database, system, sql and api. Start with package snapshot, and then read discovery and
// collect.
package node
