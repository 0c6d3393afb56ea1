// Package trendbook keeps five hours of each instance's summaries (package trend) in memory. The last ten minutes have
// ten-second steps, and the rest has five-minute steps.
//
// A Book contains the histories of a node's instances. Role changes have their own timestamps, because a failover can be
// shorter than a step. A Day has the totals of every digest on one day, and History answers from the last week of them what
// is usual. Intervals computes the state.Interval of each tick.
//
// The package reads neither the clock nor the kernel.
package trendbook
