package bpf

import (
	"time"

	"golang.org/x/sys/unix"
)

// Lease is how long a fault stays active without renewal. The agent renews once a second, so a fault
// survives two missed renewals and ends within three seconds if the agent dies or hangs.
const Lease = 3 * time.Second

// BootTime returns CLOCK_BOOTTIME, which all deadlines use. BPF programs read the same clock with
// bpf_ktime_get_boot_ns. It includes suspended time and cannot be set.
//
// The clock has existed since Linux 2.6.39. If it cannot be read, BootTime returns zero, so a deadline
// computed from it has already passed.
func BootTime() time.Duration {
	var ts unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts); err != nil {
		return 0
	}
	return time.Duration(ts.Nano())
}
