package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

// diskBytes is how much is read of the disk: ten seconds' worth under the limit.
const diskBytes = 10 << 20

// kernelTick is the unit in which dm-delay counts (drivers/md/dm-delay.c), and by which it may be off.
func kernelTick() (time.Duration, error) {
	var t unix.Timespec
	if err := unix.ClockGetres(unix.CLOCK_MONOTONIC_COARSE, &t); err != nil {
		return 0, fmt.Errorf("ask for the kernel's tick: %w", err)
	}
	return time.Duration(t.Nano()), nil
}

// onDisk returns a file on the volume of orders that has been written there.
func (d *suite) onDisk() (string, error) {
	name := filepath.Join(d.Orders.Dir, "accuracy-disk")
	if _, err := os.Stat(name); err == nil {
		return name, nil
	}
	if err := os.WriteFile(name, make([]byte, diskBytes), 0o644); err != nil {
		return "", fmt.Errorf("make a file to read: %w", err)
	}
	unix.Sync()
	return name, nil
}

// diskRead is the median of how many milliseconds a read takes that goes past the page cache.
func (d *suite) diskRead(context.Context) (float64, error) {
	name, err := d.onDisk()
	if err != nil {
		return 0, err
	}

	f, err := os.OpenFile(name, os.O_RDONLY|unix.O_DIRECT, 0)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	page, err := unix.Mmap(-1, 0, os.Getpagesize(), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS) // which is aligned
	if err != nil {
		return 0, fmt.Errorf("make room to read to: %w", err)
	}

	var all []time.Duration
	for len(all) < 200 && err == nil {
		time.Sleep(rand.N(10 * time.Millisecond)) // not in step with the kernel's tick
		begun := time.Now()
		_, err = f.ReadAt(page, 0)
		all = append(all, time.Since(begun))
	}
	return bed.Millis(bed.Median(all)), errors.Join(err, unix.Munmap(page))
}

// diskRate is how many bytes a process of orders reads in a second past the page cache.
func (d *suite) diskRate(ctx context.Context) (float64, error) {
	name, err := d.onDisk()
	if err != nil {
		return 0, err
	}

	group, err := os.Open(d.Orders.CgroupDir)
	if err != nil {
		return 0, err
	}
	defer group.Close()
	cmd := exec.CommandContext(ctx, "dd", "if="+name, "of=/dev/null", "bs=16k", "iflag=direct")
	cmd.SysProcAttr = &syscall.SysProcAttr{UseCgroupFD: true, CgroupFD: int(group.Fd())}
	begun := time.Now()
	if out, err := cmd.CombinedOutput(); err != nil {
		return 0, fmt.Errorf("read as orders: %w: %s", err, out)
	}
	return diskBytes / time.Since(begun).Seconds(), nil
}
