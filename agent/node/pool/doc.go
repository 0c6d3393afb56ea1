// Package pool does the capacity accounting of a node. It compares the CPU and memory committed to
// instances with three thresholds, and computes how much an instance can grow. A NUMA node accepts
// migrated instances up to the blue threshold. Above yellow, moves away from it are proposed. Red limits
// growth.
//
// Each resource is counted for the machine and for each NUMA node, because one NUMA node can be full
// while the machine is not. An instance that spans NUMA nodes is split in proportion to the CPUs and
// memory that it can use on each.
//
// CPU capacity is the number of CPUs times the overcommit ratio of the density class. Memory is never
// overcommitted, because databases do not release it. Only databases are counted. The capacity above the
// red threshold is left for other workloads.
//
// The package does no I/O. Its callers make the decisions.
package pool
