// Package fit decides whether a node can take a pod. It does no I/O.
//
// Search.Check is the one answer. It applies the filters of the default kube-scheduler, and then Mooring's own rules
// for pools and for the copies of a shard. A constraint that it does not model gives the verdict "unknown".
//
// A Cluster does not change, so callers can share it. A Plan has the pods that one caller has moved, added or removed.
package fit
