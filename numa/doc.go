// Package numa reads the memory topology of a machine and decides on which
// NUMA node a database instance should live.
//
// It has two halves that meet in Topology. Read takes the topology from /sys
// (or from a fixture with the same layout); Place takes a topology, the
// instances already placed and one request, and answers with a Placement or
// with an error that says, node by node, what is missing. Whoever places many
// keeps a Ledger.
//
// Place is pure: it reads no file and no clock, it computes in integers, and
// it walks slices in a fixed order, so the same question always has the same
// answer and whoever holds the inputs can check it. It places one workload and
// never moves another; one that has room where it is stays there, whatever the
// policy. An instance on several nodes counts as an equal part on each, since
// its threads, and with them its memory, spread over all.
//
// An instance that runs and is confined to no node yet gets, of the nodes with room, the one to
// which the least of its memory has to move, counted in quarters of what is set aside for it. Only
// keeping a cluster apart, which the policies spread and apart do, goes before that.
//
// Then come the nodes that it leaves below their blue lines, where whoever asks has such lines
// (package agent/pool): from others it might soon be moved off again. Nobody is refused for that.
//
// Among equals it gets one of those nearest to the disk with its
// data, or to the network where nobody knows where the disk is (-1 in numa_node, a network
// file system). That goes behind keeping a cluster apart and before the best fit. Nobody is
// refused or moved for it, and the policy spread heeds it only between nodes that are about
// as empty as one another, since all would end up beside one disk.
//
// Moving is for Plan alone, which nobody has to ask. It proposes moves that relieve
// a node, bring apart what is to be apart, or make room for an instance of a usual
// size, within a Budget.
//
// On 1,000 machines of 4 nodes, three quarters full with 22,000 instances, over 30
// days in which two thirds of 66,000 leave again (`mooringctl simulate`), so much of
// all is free and of no use to instances of usual sizes:
//
//	                    CPU    memory   memory on another node
//	single-node, Plan   7.8%   14.1%    0.0%   0.40 moves an instance
//	single-node         9.2%   15.4%    0.0%   0.13
//	pack                9.3%   15.5%    0.0%   0.13
//	best fit by CPU     9.7%   16.0%    6.4%
//	kubelet, one node   9.8%   16.1%    0.0%
//	random             11.9%   18.2%    3.6%
//
// On other shapes, with 200 machines, single-node stranded less than best fit by CPU where nodes have 16 or
// 32 CPUs, and as much within a tenth of a point where they have 24 or 48; that way has memory
// wherever there is some. To take the fullest node, and nothing else, stranded 0.5 to 1.5 points more
// of the CPUs than best fit on all of them.
//
// In the first row each machine makes the best move of Plan once a day. No agent does that by
// itself: for a NodePool it moves instances off a node that is above a yellow line (package
// agent/pool), which is not simulated, and it leaves all other moves to a person, who finds them
// with `mooringctl plan`. What agents reach alone is the row of the policy that they are given:
// single-node, unless a DatabasePolicy says pack.
//
// To place 10,000 instances on those machines takes a Ledger each and less than 50 ms
// in all (BenchmarkPlaceFleet).
//
// The package writes nothing. Turning a Placement into control files is the
// business of whoever owns the cgroup.
//
// # Concurrency
//
// A Topology is immutable once read and may be shared. Read and Place keep no
// state; they may be called from any goroutine. A Ledger is for one at a time.
//
// # Failure
//
// Read fails as a whole: a topology that is half known would lead to a
// placement on the wrong node. Place never widens a request: what has no room is
// refused, and several nodes are used only by a policy that says so.
//
// # Adding a policy
//
// Write the policy in a file of its own as a value of Policy that ranks nodes,
// add it to the table in policy.go, and add scenario files under testdata/place.
// The property tests run over every policy of the table.
package numa
