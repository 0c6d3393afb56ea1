// Package statements is the group that turns the statement probe's counters and events into digests, sessions and
// records.
//
// It may import the groups diagnosis, node, database, system, sql and api. Start with package monitor, which connects
// the others. Only package sample holds texts with values.
package statements
