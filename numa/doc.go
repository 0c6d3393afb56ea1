// Package numa reads a machine's memory topology and chooses NUMA nodes for database instances. In this
// package, "node" always means a NUMA node.
//
// Read builds a Topology from /sys, or from a fixture with the same layout. Place takes a topology, the
// existing workloads and one request. It returns a Placement, or an error that lists what each node
// lacks. Use a Ledger to place many workloads.
//
// Place is deterministic, so its result can be reproduced from its inputs. It reads no files or clocks,
// uses integer arithmetic and iterates in a fixed order. It never moves other workloads. Under every
// policy, a workload stays on its current node if it still fits. A workload on several nodes counts
// equally on each, because its threads and memory spread over all of them.
//
// # Ranking
//
// Among the nodes with enough capacity, cluster anti-affinity (the spread and apart policies) has the
// highest priority. Next, a running instance that is not pinned yet prefers the node that requires the
// least memory migration, measured in quarters of its reservation.
//
// Next come the nodes that would stay below their blue threshold, if the caller sets one (package
// agent/node/pool). On a fuller node, rebalancing might soon move the instance again. This preference never
// causes a rejection.
//
// Next come the nodes nearest to the data disk, or to the network interfaces if the disk's location is
// unknown (-1 in numa_node, or a network file system). This preference never causes a rejection or a
// move. The spread policy applies it only between nodes with similar free capacity, because all
// instances would otherwise gather near one disk. The best fit is the last criterion.
//
// # Rebalancing
//
// Plan is optional. Within a Budget, it proposes moves that reduce overcommitment, restore
// anti-affinity, or free capacity for instances of typical sizes.
//
// The table shows stranded capacity, which is free but unusable for typical instance sizes. It comes
// from `mooringctl simulate` with 1,000 machines of 4 nodes, 75% full with 22,000 instances. Over 30
// days, 66,000 instances arrive and two thirds of them leave.
//
//	                    CPU    memory   memory on another node
//	single-node, Plan   7.8%   14.1%    0.0%   0.40 moves an instance
//	single-node         9.2%   15.4%    0.0%   0.13
//	pack                9.3%   15.5%    0.0%   0.13
//	best fit by CPU     9.7%   16.0%    6.4%
//	kubelet, one node   9.8%   16.1%    0.0%
//	random             11.9%   18.2%    3.6%
//
// With 200 machines, single-node stranded less than best fit by CPU on nodes with 16 or 32 CPUs. With 24
// or 48 CPUs, the two were within 0.1 percentage points, but best fit takes memory from any node. Always
// choosing the fullest node stranded 0.5 to 1.5 points more CPU than best fit in all these cases.
//
// In the first row, each machine makes the best move from Plan once a day. Agents do not do this
// automatically. In a NodePool, they only move instances off a node that exceeds its yellow threshold
// (package agent/node/pool), which is not simulated. Users find other moves with `mooringctl plan`. Without
// manual moves, the single-node row applies, or the pack row if a DatabasePolicy specifies it.
//
// With one Ledger per machine, placing 10,000 instances takes less than 50 ms (BenchmarkPlaceFleet).
//
// The package writes nothing. The caller applies a Placement to the cgroup.
//
// # Concurrency
//
// A Topology is immutable and can be shared. Read and Place are safe for concurrent use. A Ledger is
// not.
//
// # Failure
//
// Read never returns a partial topology, which could cause an incorrect placement. Place rejects a
// request that does not fit. It uses several nodes only if the policy allows that.
//
// # Adding a policy
//
// Write the policy in a file of its own as a value of Policy that ranks nodes,
// add it to the table in policy.go, and add scenario files under testdata/place.
// The property tests run over every policy of the table.
package numa
