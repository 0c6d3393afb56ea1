// Package resize changes the CPU and memory limits of running instances. Manager combines these parts:
//
//   - resizer checks and applies one change. serverInspector tells it whether a shrink is safe.
//   - stepper drives a stepwise resize, which operationStore saves in resizes.json before each step.
//   - fitter shrinks the server's cache and reclaims page cache before a limit is lowered.
//   - enforcer reapplies the sizes and bursts that sizeStore saves in sizes.json. unitSync passes them to systemd.
//   - startSizer raises the limits of containers in which no server runs yet.
//   - cacheKeeper restores cache sizes after a server restart, from caches.json. cacheMonitor reports one that
//     has been reset, or that its limit cannot hold.
//
// The shared node lock (package writer) guards sizeStore. The other parts with mutable state synchronize
// it themselves.
//
// # Design decisions
//
//   - A database cache shrinks before its limit and grows after it. The agent reapplies the cache size after
//     a server restart, or the configured cache would be OOM-killed under the smaller limit.
//   - A cache that is reset while the server runs is only reported. An operator would reset it again, and each
//     shrink can evict keys.
//   - CPU weights follow the limit only under a kubelet that does not report them as requests.
//   - Page cache is reclaimed in steps before a shrink, because the kubelet rejects a limit below current usage.
//     The agent uses memory.reclaim, a journaled memory.high before Linux 5.19, or memory.force_empty on cgroup v1.
//   - Memory does not shrink while a server starts, saves or is backed up, or if the limit would force it to swap.
//   - Nor does it shrink unless the server's full cache is known to fit, from a login or from the server's mappings.
//   - CPU shrinks in observed steps, and so does memory if the server needs time to follow. A rollback is one step.
//   - cpu.max.burst is cleared before a resize and restored afterwards. The kernel rejects a quota below the burst,
//     and before Linux 6.10 each write of cpu.max divides the burst by 1,000.
//   - systemd receives a service's new size, because a reload rewrites its recorded limits. That is skipped on
//     cgroup v1, or while its rewrite would undo a pin, a fault or another writer's limit.
//   - Package writer keeps systemd's record of pods. Growth is rejected while systemd does not answer.
//   - Capacity released by a shrink stays reserved until the whole resize has finished, and for ten minutes after
//     the controller last asked for it. The scheduler can still reuse the requests, so a rollback restores limits
//     first. A Guaranteed pod has to wait for both.
//   - Usage profiles are kept for each hour of the week in UTC, because an average would hide opposite peaks.
//
// Property tests check that no write gives a container more than its pod or less memory than its floor
// (TestNoWriteOfAResizeBreaksARule), that a crash leaves the old or the new size
// (TestResizeIsAtomic), and that reservations add up (TestConcurrentReservationsAddUp).
package resize
