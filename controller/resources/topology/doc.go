// Package topology publishes the free resources of each node's NUMA zones as NodeResourceTopology
// objects for schedulers. It tracks the existing objects in memory and writes only significant changes,
// at a limited rate. It never modifies objects that other programs wrote. It deletes a node's object
// when the node stops reporting.
package topology
