package iofault

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/cilium/ebpf"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/bpf/kernel"
)

// ProbeReads checks whether reads can be corrupted, by reading a private file of this process.
// It loads no program that writes to process memory, and leaves nothing behind.
func ProbeReads(ctx context.Context) kernel.Feature {
	return kernel.CheckFeature(ctx, "disk-corruption", func(context.Context) (string, error) {
		if err := kernel.CheckUserWrites(); err != nil {
			return "", err
		}
		f, err := OpenIOFaults()
		if err != nil {
			return "", err
		}
		f.noUserWrites = true
		return "by fexit", errors.Join(f.tryReads(), f.Close())
	})
}

// TryAlteredReads checks that the kernel accepts a program that corrupts reads, and attaches nothing.
// The kernel logs a warning, so call it only before such a fault starts.
func TryAlteredReads() error {
	var trial struct {
		Program *ebpf.Program `ebpf:"on_exit_plain"`
	}
	if err := loadIofaultObjects(&trial, &ebpf.CollectionOptions{Cache: kernel.Types()}); err != nil {
		return fmt.Errorf("load the BPF program that corrupts reads: %w", err)
	}
	return trial.Program.Close()
}

// tryReads checks that the programs count both kinds of reads of this thread.
func (f *IOFaults) tryReads() error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()

	file, dev, err := privateFile()
	if err != nil {
		return fmt.Errorf("self-test file: %w", err)
	}
	defer file.Close()
	content := make([]byte, 64)
	if _, err := file.WriteAt(content, 0); err != nil {
		return fmt.Errorf("write self-test file: %w", err)
	}
	fd := int(file.Fd())
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		return fmt.Errorf("stat self-test file: %w", err)
	}
	id, err := f.ownCgroup()
	if err != nil {
		return fmt.Errorf("read the agent's cgroup ID: %w", err)
	}
	rule := change.IORule{
		CgroupID: id, Major: unix.Major(dev), Minor: unix.Minor(dev), Inode: st.Ino,
		Alter: true, PPM: 1_000_000, Deadline: kernel.BootTime() + time.Minute,
	}
	if err := checkIORule(rule); err != nil {
		return err
	}
	if err := f.attach(rule); err != nil {
		return err
	}
	key, val := encodeIORule(rule)
	held := activeIORule{key, rule}
	if err := f.arm(selfTestUID, held, val); err != nil {
		return err
	}
	_, plain := unix.Pread(fd, content, 0)
	_, vector := unix.Preadv(fd, [][]byte{content}, 0)
	_, hits, err := f.get(held)
	if err := errors.Join(plain, vector, err); err != nil {
		return fmt.Errorf("read self-test file: %w", err)
	}
	if hits != 2 {
		return fmt.Errorf("the BPF programs matched %d of 2 self-test reads", hits)
	}
	return nil
}
