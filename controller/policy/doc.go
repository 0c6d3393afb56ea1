// Package policy applies DatabasePolicies. Syncer sends each agent its declarations: the node's database
// instances and their settings. Reconciler writes each policy's status, and Liveness determines which
// instances are down. The package keeps in memory what each agent was sent, the progress of rollouts,
// the liveness results and the rate limits of status updates.
//
// A digest identifies the full set of an agent's declarations, and the agent reports the digest that it
// has applied. A policy is Applied when the agents have applied its settings to all its pods.
//
// Placing a running database migrates its memory, so placement is rolled out in stages. One canary node goes first.
// After an instance is placed there, the others follow at a few per second. A canary that makes no progress is
// replaced. Active probes and statement text inside TLS are rolled out in the same way. All other settings, and all
// settings of new pods, apply immediately.
//
// It may import the groups safety, cluster, report and api. Start with Reconciler.
package policy
