// Package trend converts cumulative counters into per-interval values. A Sample contains the counters at one time, a
// Summary is the difference between two samples, and a Baseline has the steps that are usual for an instance. The package
// reads neither the clock nor the kernel. Steps store digest IDs, but no statement texts.
package trend
