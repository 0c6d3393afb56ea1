package main

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// While any goroutine runs, Go's monitor thread sleeps for only 20 µs at a time. With agentTimerSlack, the kernel
	// wakes it far less often. Go's own timers are no more precise than that.
	agentTimerSlack = time.Millisecond
	// kernelTimerSlack is the default. Helper processes return to it, because they time freezes and load precisely.
	kernelTimerSlack = 50 * time.Microsecond
)

// setTimerSlack sets how late the kernel may end the sleeps of all threads, and of the processes that they start.
func setTimerSlack(slack time.Duration) {
	// It fails only in a program with cgo, which then merely uses more CPU time.
	_, _, _ = syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(slack), 0)
}
