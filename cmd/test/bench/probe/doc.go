// Command probe measures the overhead and accuracy of the statement probe and the agent on this machine.
// It runs as root and installs nothing: PostgreSQL, MariaDB and Redis come from the Debian tree in the cache
// directory, run in a private mount namespace and listen on loopback. docs/development/benchmarks.md has the results.
//
//	bin/probe -only counts -statements 1000000   # one part, smaller
//	bin/probe -only hooks,tax -pairs 21          # more pairs for a noisy machine
//
// It prints each result with its goal, then all results as JSON lines. The exit status is 0 if all goals are met.
//
// # Methods
//
// Absolute times depend on the machine, so overhead is a ratio of interleaved runs. The parts that toggle the
// probe load it in this process, because starting an agent would take CPU time from the run. The probe is measured
// on servers without pg_stat_statements or performance_schema.
//
//   - hooks: perf samples all CPUs while pgbench -S or Redis GET runs at full speed on 16 connections. The result is
//     the share of the server's samples whose kernel stack has a BPF program or its tracepoint, as the median of nine
//     periods. It excludes the cache misses that the hooks cause elsewhere. A run of all parts adds MariaDB.
//     The same loads then run under the floor, the least probe with exact counts (floor.bpf.c), which needs Linux 6.3.
//   - cost: this build's agent and the one that -baseline names take turns. Each runs under pgbench -S, a 2 KiB ORM
//     statement and Redis GET. The result is the ratio of run_time_ns per statement, over all of an agent's programs.
//     With -together, both agents watch the same load. That cancels the noise of a busy machine, but they share
//     cache misses, so the ratio is only a guide.
//   - growth: an agent runs under 100 to 100,000 distinct statements, then under 10 to 1,000 connections, at the
//     highest rate that the machine reaches. Its time is that of its BPF programs plus that of its process.
//   - counts: ten million text and prepared statements on 1, 64 and 1,000 connections. /metrics is compared with
//     pg_stat_statements, Com_select and Redis commandstats. The agent restarts halfway through.
//   - latency: sleeps of 1, 5, 20 and 100 ms are compared with a server that reads the clock when recv and send
//     return, because the kernel wakes sleepers about 50 µs late. The part also times the databases, a 50,000-row
//     result, and a client that stops reading a 200,000-row result for half a second.
//   - tax: getppid, send and recv in a process that is not a database, with and without the probe.
//   - neighbour: pgbench -S runs next to an idle agent, next to a Redis under faults, and alone, which gives the
//     error of the method. The agent runs with --probe=off.
//   - resize: one of 100 Redis servers grows from 20 to 40 millicores, 300 times, with and without capacity
//     thresholds. The cgroup file is polled every 0.1 ms.
//   - code: medians of the Go benchmarks in exporter, agent, agent/system/cri and agent/sql/sqltext.
package main
