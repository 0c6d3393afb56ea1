// Package diagnosis is the group that decides from an instance's history whether it is healthy, and names the cause of
// a problem.
//
// It may import the groups node, database, system, sql and api. Start with package explain, which does no I/O. Package
// incidents runs it continuously.
package diagnosis
