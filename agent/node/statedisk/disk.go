// Package statedisk knows whether the disk of the agent's state directory accepts writes, and holds the state files that
// monitoring needs in memory while it does not. A write to a stalled disk cannot be interrupted, so each one here has its
// own goroutine, and callers only wait for it.
package statedisk

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/system/atomicfile"
)

const (
	// stalledAfter is how long a write may take before the disk counts as stalled.
	stalledAfter = 15 * time.Second
	// checkInterval and recheckInterval apply while the disk works, and while it fails.
	checkInterval   = 10 * time.Second
	recheckInterval = time.Second
	// CheckPrefix starts the name of the file that a check writes. A crash can leave it behind.
	CheckPrefix = ".check-"
)

// ErrStalled means that a write has not returned for a long time.
var ErrStalled = errors.New("it does not respond")

// Disk is the disk of one state directory. It is safe for concurrent use.
type Disk struct {
	// Write and StalledAfter are replaced in tests, before the first use.
	Write        func(path string, data []byte) error
	StalledAfter time.Duration

	dir string

	mu    sync.Mutex
	files []*File
	// checking is nil unless a check runs. checked is when the latest one began.
	checking chan struct{}
	checked  time.Time
	// failure is the result of the last check that returned.
	failure error
}

// New returns the Disk of a directory, without touching it.
func New(dir string) *Disk {
	return &Disk{
		Write:        func(path string, data []byte) error { return atomicfile.Write(path, data, 0o600) },
		StalledAfter: stalledAfter,
		dir:          dir,
	}
}

// Err returns why the disk accepts no writes, or nil. It does not block.
func (d *Disk) Err() error {
	d.mu.Lock()
	defer d.mu.Unlock()

	cause := d.failure
	if d.checking != nil && time.Since(d.checked) >= d.StalledAfter {
		cause = ErrStalled
	}
	if cause == nil {
		return nil
	}
	return d.describe(cause)
}

func (d *Disk) describe(cause error) error {
	return fmt.Errorf("the state disk (%s) accepts no writes: %w", d.dir, cause)
}

// Stalled is like Err, but returns nil if a write would fail without blocking.
func (d *Disk) Stalled() error {
	err := d.Err()
	if errors.Is(err, ErrStalled) {
		return err
	}
	return nil
}

// Try calls write, unless the disk is known to be stalled.
func (d *Disk) Try(write func() error) error {
	err := d.Stalled()
	if err != nil {
		return err
	}
	return write()
}

// CheckIfDue calls Check if the last one is old enough.
func (d *Disk) CheckIfDue(ctx context.Context) {
	d.mu.Lock()
	due := time.Since(d.checked) >= checkInterval || d.failure != nil && time.Since(d.checked) >= recheckInterval
	d.mu.Unlock()

	if due {
		d.Check(ctx)
	}
}

// Check tests the disk with a small write, and then retries the unsaved files. It returns when Err has the result.
func (d *Disk) Check(ctx context.Context) {
	d.mu.Lock()
	if d.checking == nil {
		d.checking = make(chan struct{})
		d.checked = time.Now()
		go d.check()
	}
	done := d.checking
	deadline := d.checked.Add(d.StalledAfter)
	d.mu.Unlock()

	await(ctx, done, deadline)
}

func (d *Disk) check() {
	err := d.writeTestFile()

	d.mu.Lock()
	defer d.mu.Unlock()

	d.failure = err
	close(d.checking)
	d.checking = nil

	if err == nil {
		for _, f := range d.files {
			f.startWriting()
		}
	}
}

// writeTestFile needs a new block and a sync, so it finds a full disk and a stalled device as well as a read-only one.
func (d *Disk) writeTestFile() error {
	err := os.MkdirAll(d.dir, 0o700)
	if err != nil {
		return err
	}

	path := filepath.Join(d.dir, CheckPrefix+strconv.Itoa(os.Getpid()))
	err = d.Write(path, []byte("\n"))
	if err != nil {
		return err
	}
	return os.Remove(path)
}

// Flush waits for the writes in progress, unless they are stalled.
func (d *Disk) Flush() {
	d.mu.Lock()
	files := d.files
	checking := d.checking
	deadline := d.checked.Add(d.StalledAfter)
	d.mu.Unlock()

	if checking != nil {
		await(context.Background(), checking, deadline)
	}
	for _, f := range files {
		_ = f.Await(context.Background()) // Err reports a failing disk
	}
}

// await waits until done is closed, the deadline has passed or ctx has ended.
func await(ctx context.Context, done <-chan struct{}, deadline time.Time) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()

	select {
	case <-done:
	case <-ctx.Done():
	}
}
