// Package simulate replays instance arrivals, departures and resizes on many machines, to compare NUMA
// placement strategies. A strategy is called a Way.
//
// All strategies use the same trace, machines and scheduler. Like the default kube-scheduler, the
// scheduler ignores NUMA and picks the least allocated machine that fits. Strategies differ in which
// NUMA node an instance gets, and in how they handle an instance that outgrows its node.
//
// The simulation is deterministic: the same Config produces the same trace and result. The package does
// not read the clock or the host's topology.
//
// # Adding a strategy
//
// Write a function that chooses a node and add it to the table in ways.go.
package simulate
