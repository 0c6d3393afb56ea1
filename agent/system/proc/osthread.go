package proc

import (
	"runtime"

	"golang.org/x/sys/unix"
)

// This file runs a function on a disposable OS thread. Use it for work that changes the thread
// permanently, such as entering a network namespace.

// OnDiscardedThread runs f on a thread that exits afterwards, so that no other goroutine runs in the namespaces
// that f entered. It blocks until f returns and does not recover panics.
//
// OnDiscardedThread never uses the main thread, which cannot exit and determines what /proc/PID/ns and
// /proc/PID/net show. If it gets that thread, it keeps it locked and tries again on another.
func OnDiscardedThread(f func()) {
	OnBorrowedThread(func() bool {
		f()
		return false
	})
}

// OnBorrowedThread is like Discard, but saves the cost of a new thread if f reports that it has undone its changes.
func OnBorrowedThread(f func() (restored bool)) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread()
		if unix.Gettid() == unix.Getpid() {
			OnBorrowedThread(f)
			runtime.UnlockOSThread()
			return
		}
		if f() {
			runtime.UnlockOSThread()
		}
	}()
	<-done
}
