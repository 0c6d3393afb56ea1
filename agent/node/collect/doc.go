// Package collect reads the node into snapshots. Discovery finds instances, Resources reads the topology and cgroups,
// Usage reads detailed usage, Probes runs the active probes (refused-logins.json), and Gap measures the agent's
// downtime (ticked). Unless noted otherwise, only the tick goroutine may use these types.
//
// Active probe results only go into the snapshot. Faults, placement and isolation do not read them.
package collect
