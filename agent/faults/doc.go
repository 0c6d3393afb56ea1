// Package faults is the group that injects the faults that package chaos plans, and ends them.
//
// It may import the groups advisor, storage, statements, diagnosis, node, database, system, sql and api. Start with
// package injector. The others are back ends that exhaust resources or restart the machine.
package faults
