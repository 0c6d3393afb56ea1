// Package storage is the group that keeps the history and the records of each instance on the node's disk.
//
// It may import the groups statements, diagnosis, node, database, system, sql and api. Start with package history,
// which also decides when records expire.
package storage
