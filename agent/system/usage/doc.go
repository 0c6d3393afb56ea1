// Package usage reads the resource usage of the node and its database instances: CPU, memory,
// pressure, disks, tasks, TCP and disk space. It is read-only, does not depend on Prometheus or
// Kubernetes, and returns the types of package state.
//
// # Periodic reads
//
// The agent reads usage at each instance discovery, every five to six seconds. Reader.Instance reads one
// cgroup (v1 or v2) and samples some of its threads. Reader.Machine reads the node. Neither blocks,
// because they read only procfs, sysfs and cgroup files.
//
// Thread states are sampled round-robin. Run queue delay is read from every thread, because a late sample
// makes a small, steady wait look like a burst of contention. On a node with more than delaysPerRead threads,
// those of the largest instances take turns, which bounds the cost. The kernel accumulates each thread's delay, so only
// the delay between the last sample and the thread's exit is lost. Delay from before an instance was
// discovered is ignored, because weeks of it would appear as one spike.
//
// # Background surveys
//
// Surveyor performs the reads that are expensive or can block: file system usage (a network file system
// hangs if its server is down), open descriptors, and the sockets in an instance's network namespace. At
// most one survey per instance is in progress. A hung survey affects only its own instance, whose result
// becomes stale.
//
// File system usage does not show the size of one directory, because two databases can share a file
// system. The Surveyor therefore scans directories, one at a time and at a low rate, and repeats each
// scan after ten minutes, or up to an hour on a node with many files (dirscan.go).
// A scan does not follow symbolic links, cross mount points or
// update access times. It pauses while the instance has unusually high I/O pressure. The kernel's dentry
// and inode caches for a scan are charged to the agent's cgroup, and reclaimed there.
//
// # Concurrency
//
// A Surveyor is safe for concurrent use. A Reader is not.
//
// # Failure
//
// If some values cannot be read, the functions return a partial result together with an error.
package usage
