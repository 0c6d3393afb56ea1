// Package kerneltest supports tests against a real kernel, with cgroups, ELF files, system call filters, the hit counters
// of faults, and clocks.
package kerneltest
