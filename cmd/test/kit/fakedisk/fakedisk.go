// Package fakedisk makes the writes of a statedisk.Disk fail or stall.
package fakedisk

import (
	"errors"
	"sync"
	"testing"

	"github.com/mooring-dev/mooring/agent/node/statedisk"
)

// Device is the storage under a Disk.
type Device struct {
	mu       sync.Mutex
	failure  error
	repaired chan struct{}
}

// Under puts a working Device under a disk. The end of the test repairs it.
func Under(t testing.TB, disk *statedisk.Disk) *Device {
	d := &Device{}
	write := disk.Write

	disk.Write = func(path string, data []byte) error {
		d.mu.Lock()
		failure := d.failure
		repaired := d.repaired
		d.mu.Unlock()

		if errors.Is(failure, statedisk.ErrStalled) {
			<-repaired
		} else if failure != nil {
			return failure
		}
		return write(path, data)
	}

	t.Cleanup(func() {
		d.Repair()
		disk.Flush()
	})
	return d
}

// Fail makes each write return an error. With statedisk.ErrStalled, it blocks instead.
func (d *Device) Fail(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()

	d.failure = err
	d.repaired = make(chan struct{})
}

// Repair ends the failure.
func (d *Device) Repair() {
	d.mu.Lock()
	defer d.mu.Unlock()

	if d.failure != nil {
		close(d.repaired)
	}
	d.failure = nil
}
