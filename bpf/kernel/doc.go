// Package kernel has the kernel interfaces that the statement probe, the I/O timer and the faults share: BTF, BPF
// maps, clocks, probes of features, tracefs, /proc, and the ELF files that uprobes attach to.
package kernel
