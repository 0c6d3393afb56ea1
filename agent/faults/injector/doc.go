// Package injector injects faults and rolls them back.
//
// Manager owns the fault table, its lock, the executor and faults.json. Inspector describes a target to chaos.Plan,
// which turns a fault kind into changes. Handlers holds the handler of each change class, and class.go
// defines what a handler can provide.
//
// A fault is a journaled operation that stays open until its rollback is verified. The rollback never depends on
// this process:
//
//   - Rules in BPF maps have a deadline and a short lease, which the kernel compares with its own clock.
//   - For a change that the kernel cannot expire, a watchdog process (package keeper) starts first. It restores the
//     previous value at the deadline, or when the fault's lease expires.
//   - A load runs in its own process (package exhaust), which ends with the agent or at its deadline.
//   - A signal is journaled before it is sent, so the next agent does not send it again.
//
// Manager records what a fault can affect before it starts, and reports any difference after the rollback as
// residue. Ended faults stay in faults.json, so a repeated request does not start them again.
package injector
