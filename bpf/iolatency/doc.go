// Package iolatency times the block requests and fsync calls of database servers.
//
// io_latency.bpf.c attributes a request by the bio's blkcg, so writeback counts for the database. io_sync.bpf.c times
// fsync through tracepoints where fentry is unavailable.
package iolatency
