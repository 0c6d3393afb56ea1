// Package placement confines instances to NUMA nodes and dedicated cores. Manager combines these parts:
//
//   - placer carries out one pin. scheduler chooses its nodes, cpuAllocator its CPUs, and migrator moves its memory.
//   - estimator predicts the duration of a migration from the instance's pages and processes.
//   - reconciler keeps instances where their policy or pin requires. It backs off after failures, and yields to a
//     process that keeps overwriting a cpuset. It never unpins an instance that no policy selects.
//   - guard widens a pin before its nodes run out of memory or huge pages. The reconciler pins the instance again.
//   - rebalancer decides when an instance can move for its NodePool. planner proposes moves.
//   - reporter adds placement status to snapshots. restorer reverts pins at uninstall.
//
// Store owns the intended placement of each cgroup, pins.json and moved.json. The shared node lock
// (package writer) serializes changes to both files. No lock is held while memory migrates.
//
// # Design decisions
//
//   - Memory migrates before cpuset.mems is narrowed, because that write moves all pages under a lock that blocks
//     every cgroup change on the node. The instance first gets the new CPUs and both memory nodes. Pages follow in
//     batches of about 20 ms with equal pauses, and the old node is removed when at most 64 MiB remain there.
//   - The kernel visits every process that maps a shared page, so a large server can take hours. Only a user can force such
//     a migration. Otherwise the instance stays with its memory, or is pinned at its next start, when it has little.
//   - In a long or repeated migration, the CPUs move when half of the memory has. After a failure, they go where most is.
//   - cpuset.mems moves only mapped pages, which misses most of PostgreSQL's shared buffers. Package pages maps
//     each shared segment and moves the pages that exist. A fully preallocated file moves as a whole.
//   - Linux 6.1 to 6.5 hide pages from move_pages while automatic NUMA balancing samples them. A process_vm_readv
//     call that reads no bytes reveals them. It passes the ptrace access check; kernel.numa_balancing=0 avoids it.
//   - The agent writes control files first and notifies the runtime afterwards. The runtime writes all settings
//     together, can take seconds, and must not delay a rollback.
//   - The reported placement comes from cpuset.mems.effective, so it cannot disagree with the kernel.
//   - Pins, growth and restarts are checked against one numa.Ledger. A move for growth follows the new limit, so a
//     resize never waits for a migration, and limits that others write are handled the same way.
//   - An instance moves again when it outgrows its nodes, but not when fewer would do or its policy changes.
//     A multi-node policy needs a memory limit, because usage at startup does not predict demand.
//   - Dedicated cores exclude only other placed databases. A cpuset partition would take cores from other pods
//     without the kubelet's knowledge. Parent cgroups are never modified, because other pods share them.
//   - New instances fill NUMA nodes up to the blue threshold first. Rebalancing moves instances only off nodes
//     above the yellow threshold. Defragmenting for future instances is left to the user.
package placement
