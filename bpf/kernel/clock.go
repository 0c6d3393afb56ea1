package kernel

import (
	"time"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/asm"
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

// FaultClock is the clock that a fault's programs compare its deadline and lease with.
//
// Before Linux 5.8, they can read only CLOCK_MONOTONIC, which stops while the machine is suspended. The agent converts
// both times at each renewal, so a suspension extends such a fault by at most one Lease.
type FaultClock int

const (
	BootClock FaultClock = iota
	MonotonicClock
)

// UseMonotonicClock makes programs read CLOCK_MONOTONIC instead of CLOCK_BOOTTIME.
func UseMonotonicClock(spec *ebpf.CollectionSpec) FaultClock {
	for _, p := range spec.Programs {
		for i, ins := range p.Instructions {
			if ins.IsBuiltinCall() && asm.BuiltinFunc(ins.Constant) == asm.FnKtimeGetBootNs {
				p.Instructions[i].Constant = int64(asm.FnKtimeGetNs)
			}
		}
	}
	return MonotonicClock
}

// Convert returns a value of BootTime on this clock.
func (c FaultClock) Convert(t time.Duration) uint64 {
	if c == MonotonicClock {
		// The boot clock is read last, so that a pause between the readings can only make the result earlier.
		var now unix.Timespec
		if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now); err != nil {
			return 0
		}
		t -= BootTime() - time.Duration(now.Nano())
	}
	return uint64(max(t, 0))
}
