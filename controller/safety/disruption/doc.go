// Package disruption is the disruption budget. It decides whether an experiment, a workflow step, a resize or a
// NUMA move may start, given the other work in the same database clusters. It owns the admission lock and the
// record of recent admissions.
//
// Checker answers without reserving anything. Gate repeats the checks with what the cache does not show yet, and
// takes the lock only to have the claim recorded. If a claim that could matter was recorded in between, it checks
// again, so two claims cannot both be admitted without counting each other.
//
// The rules are:
//   - A database cluster keeps its majority, or stays within its policy's maxAffected. If no member votes, one
//     of two members may be affected. CheckRunning repeats this check while a fault is active.
//   - A shard keeps a copy that could take over, and its majority of voters. Both come from the shard's stored state
//     and from what the servers report. maxAffected changes only the count, and allowQuorumLoss only the majority.
//   - Each other need of an action is met by evidence or by the user's acceptance of its risk; see shortfalls. A
//     removed primary needs a confirmed copy, and a removed replica a primary that can commit without it. A fault or
//     a decrease needs members without a rollout, a drain or a backup.
//   - A fault that can do lasting damage needs acceptance, unless the tables of engines and operators list it as
//     verified. One that ends a server also needs evidence that a crash loses nothing.
//   - A node fault needs the consent of every database on the node, and a requester with permission in their namespaces.
//   - One experiment at a time runs in a database cluster, except for those of one workflow step. One node fault
//     at a time runs in the Kubernetes cluster.
//   - Waiting experiments start in order of priority and age. Each claims all its database clusters together, so
//     there are no deadlocks.
//   - A resize excludes experiments and other resizes from its database clusters until it has finished. It changes
//     an instance only while the other members of its shard are healthy.
//   - A NUMA move starts only where a resize could, but does not delay later work.
//   - The limits in MooringConfig apply to all namespaces.
package disruption
