// Package bpf is the group of the agent's eBPF programs and the Go code that loads them: the statement probe (probe),
// faults (iofault, network, clockfault) and timers (iolatency, runqueue). Package kernel has what they share.
// Of the agent, they may import only the groups api, sql and system. Start with package probe.
//
// It makes no decisions. Callers choose which servers to watch and which faults to apply. It knows cgroups,
// processes, devices and interfaces, but not pods. It modifies a database's memory only on request:
// Watched.TLSText and ClockFaults set breakpoints in its code, and faults that alter reads or the time overwrite
// data that the kernel has just written.
//
// # Concurrency and failure
//
// The fault types are safe for concurrent use. For Statements, only the Read method is.
//
// Nothing is pinned, so programs, maps, faults and counters end with the process. HandOver and TakeOver pass
// prepared statements to the next process. If the kernel rejects a program, its Open function returns the
// verifier's error and leaves nothing behind. A program that loads may still never run, so each has a self-test.
// File faults prefer fmod_ret, because an LSM program attaches but never runs unless bpf is an active LSM.
//
// # Linux 4.19
//
// The network classifiers have a second build (NET_LEGACY), which the agent loads if the kernel rejects the full one.
// The programs for clock skew are the same everywhere, but the loader replaces missing helpers. Add each object that
// must load on Linux 4.19 to its package's TestObjectsSuitLinux419.
//
// # Building and testing
//
// The generated objects are committed. Rebuilding them needs clang 14 or later, libbpf-dev and linux-libc-dev.
//
//	go generate -tags kernel ./bpf/...
//	go test -tags kernel -exec bin/vmtest ./bpf/...   # VMTEST_KERNEL=5.10, 6.1 or 6.12
//	MOORING_TEST_MODES=tracepoint go test -tags kernel -run TestStatementsOfPostgres ./bpf/probe   # as root on a host
//
// To add a program, write x.bpf.c and x.go, with the go:generate line in x.go. Declare only the kernel struct
// members that you read, in headers/, with preserve_access_index. Assert the size of each shared struct in both C
// and Go. Program names start with on_, and program and map names have at most 15 characters.
//
// To add an engine that uses a supported protocol, see CONTRIBUTING.md; this package needs no change.
package bpf
