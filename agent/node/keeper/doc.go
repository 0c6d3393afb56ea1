// Package keeper is the watchdog process that reverts a fault if the agent cannot. The kernel has no
// timeout for a frozen cgroup, a lowered limit or a delayed device. Before such a fault, the agent
// therefore starts a watchdog (a "keeper") in a separate session and cgroup. The watchdog waits for the
// deadline and restores the original values.
//
// A watchdog acts only while its marker file exists and the cgroup has not been recreated. It does not
// restore a limit that another program, such as the kubelet, has changed since the fault. Disarm removes
// the marker. The watchdog then exits within a second, or a few seconds after a failed attempt. The only
// PID in a marker that is ever signaled is that of a paused process, and its start time protects against
// PID reuse.
//
// The watchdog also performs repeated freezes (see Stalls), because only it is certain to be running
// when the cgroup must be thawed.
//
// A leased fault has a short deadline, which Extend postpones at each renewal. If the agent dies, the
// watchdog reverts the fault soon afterwards.
//
// A watchdog survives the removal of the agent's container if that uses the host's PID namespace. It has
// left the container's cgroups, and keeps its mount namespace and executable alive. Its marker and the
// control files are on host file systems. The only container file that it needs is /dev/mapper/control,
// for device-mapper faults. It writes only the restored values, the marker and its own oom_score_adj.
// The only program that it runs is a custom command's revert program (see package command), which must
// also be on a host file system.
//
// While the agent runs, it restarts a watchdog that was killed. If the disk hangs, a watchdog uses the
// marker content that it last read.
//
// At the deadline, the watchdog restores and verifies the values. It repeats this for a minute, in case
// the fault was applied late, and retries failures every few seconds until it succeeds. At startup, the
// agent cleans up markers that are not in its journal.
//
// A watchdog does not survive the end of its PID namespace or a reboot. A reboot also resets all
// cgroups.
package keeper
