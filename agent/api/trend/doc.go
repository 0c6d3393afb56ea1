// Package trend converts cumulative counters into per-interval values, and keeps five hours of them in
// memory. The last ten minutes have ten-second steps, and the rest has five-minute steps.
//
// A Day has the totals of every digest on one day. History answers from the last week of them what is usual.
//
// Intervals computes the state.Interval of each tick.
//
// A Sample contains the counters at one time, a Summary is the difference between two samples, and a
// Book contains the histories of a node's instances. Role changes have their own timestamps, because a
// failover can be shorter than a step. The package reads neither the clock nor the kernel. Steps store
// digest IDs, but no statement texts.
package trend
