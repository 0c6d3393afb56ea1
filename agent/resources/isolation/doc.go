// Package isolation protects databases from the other pods on their node.
//
// Settings are the limits of policies and the protection by grade. They outlast the agent. The function plan derives
// them, and the ledger saves each original value before the executor writes the new one. A value that another program
// has set is left alone and reported.
//
// Caps are temporary limits on noisy neighbors, which package neighbor chooses. Each has an open journal record and a
// watchdog with a short lease, so it ends without the agent.
//
// Settings and caps have separate goroutines, because settings can wait for systemd. The tick only copies results.
package isolation
