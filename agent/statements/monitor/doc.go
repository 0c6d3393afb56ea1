// Package monitor observes SQL statements with eBPF.
//
// Probe owns the kernel programs and the digest table. Monitor selects the instances to observe, adds their metrics
// to snapshots, and passes connection state to the next agent in prepared.json. Records turns the probe's events
// into slow, failed and audit records.
package monitor
