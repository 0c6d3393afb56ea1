package iofault

import (
	"errors"
	"fmt"
	"math/bits"
	"sync"
	"time"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/link"
	"github.com/cilium/ebpf/rlimit"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/bpf/kernel"
)

//go:generate go tool bpf2go -target bpfel -type io_key -type io_rule -type io_target iofault iofault.bpf.c -- -O2 -g -Wall -Wextra -Werror -Wpadded -I../headers -idirafter /usr/include/x86_64-linux-gnu -idirafter /usr/include/aarch64-linux-gnu

var errNoFileHooks = errors.New("this kernel has no BTF, so it cannot attach BPF programs to kernel functions: " +
	"use file-denied, io-hang or disk-fill instead, or upgrade to Linux 5.10 or later with CONFIG_DEBUG_INFO_BTF")

// IOFaults makes the file operations of one cgroup on one device fail. It uses the kernel's security
// hooks (security/security.c), above the page cache. The caller gets the errno, but the file system sees
// no error, so its data and journal stay intact.
//
// Read and write rules cover read and write, their vectored and positioned forms, splice, sendfile,
// copy_file_range, AIO, io_uring and fallocate on regular files. They apply to threads in the rule's
// cgroup and its descendants; on cgroup v1, that is a memory cgroup. With AIO, io_submit returns the
// errno, not the completion event. The rules do not cover memory-mapped access, fsync (which has no
// security hook), or writeback of data that was cached before the fault.
//
// Other rules cover opening, creating, deleting, renaming and truncating files, but not new links or
// changes of owner, mode and times. A descriptor rule fails every call that allocates a file, such as
// open, socket, accept and pipe. If nested cgroups have rules for the same operation, only those of the
// innermost apply.
//
// A corruption rule inverts one byte that read, pread, readv or preadv has returned, in the reader's
// memory. For a vectored read, the byte is in the first buffer. The page cache and the disk are not
// changed. AIO, io_uring, sendfile and memory-mapped reads are not affected.
//
// A cgroup can have several rules on a device, each in its own slot (IORule.Place). If several rules
// match an operation, the lowest slot wins.
//
// A rule for a directory covers up to 16 levels below it. A file with several hard links is matched by
// the path that was used to open it.
//
// A rule ends at its deadline, when its lease expires, or when this process exits, because nothing is
// pinned. No program is attached while there are no rules, so a node without faults has no overhead.
//
// The methods are safe for concurrent use.
type IOFaults struct {
	hook ioHook
	maps iofaultMaps
	// noUserWrites makes the programs count the reads that they would corrupt, and change nothing.
	noUserWrites bool

	// linksMu is acquired before mu, and is held while the kernel attaches or detaches programs.
	linksMu sync.Mutex
	links   map[string]link.Link // by program; none while no rule is set

	mu    sync.Mutex
	rules map[string]activeIORule
}

// activeIORule is an active rule with its map key.
type activeIORule struct {
	key  iofaultIoKey
	rule change.IORule
}

// OpenIOFaults loads the programs and selects a hook that works. It tests each hook by failing a write
// of this process on a private, unmounted file system. Attaching is not enough: a BPF LSM program never
// runs unless "bpf" is in the kernel's lsm= list. If no hook works, the error has the reason for each.
//
// It needs CAP_SYS_ADMIN and a kernel with BTF, and takes some milliseconds.
func OpenIOFaults() (*IOFaults, error) {
	if err := rlimit.RemoveMemlock(); err != nil {
		return nil, fmt.Errorf("raise memlock limit: %w", err)
	}
	if _, err := kernel.Types().Kernel(); err != nil {
		return nil, kernel.ExplainBTF(err, errNoFileHooks)
	}

	var causes []error
	for _, h := range ioHooks() {
		f, err := openIOHook(h)
		if err == nil {
			return f, nil
		}
		if errors.Is(err, kernel.ErrNoFentry) {
			return nil, kernel.ErrNoFentry // every hook uses them
		}
		causes = append(causes, fmt.Errorf("%s: %w", h.name, err))
	}
	return nil, fmt.Errorf("no kernel hook for file faults works: %w", errors.Join(causes...))
}

// Hook returns which hook is in use, "fmod_ret" or "lsm".
func (f *IOFaults) Hook() string { return f.hook.name }

// Set activates a rule under uid and verifies it. The fault starts with one map write and lasts until
// r.Deadline, provided that Renew is called at least every Lease. Setting the same rule again only
// renews the leases.
//
// r.Major and r.Minor must come from /proc/PID/mountinfo, because stat(2) reports another device number
// on btrfs. The error wraps ErrBusy if uid has a different rule, or if another uid uses the same cgroup,
// device and slot.
func (f *IOFaults) Set(uid string, r change.IORule) error {
	if err := checkIORule(r); err != nil {
		return err
	}
	if r.CgroupID == rootCgroup {
		return errors.New("file fault: the root cgroup is not a valid target")
	}
	f.linksMu.Lock()
	defer f.linksMu.Unlock()
	f.mu.Lock()
	defer f.mu.Unlock()

	key, val := encodeIORule(r)
	for held, h := range f.rules {
		switch {
		case held == uid:
			old, _, err := f.get(h)
			if err != nil {
				return err
			}
			if old != r {
				return fmt.Errorf("file fault %q already has a different rule; clear it first: %w", uid, kernel.ErrBusy)
			}
			return f.renew(kernel.Lease)
		case h.key == key:
			return fmt.Errorf("slot %d of cgroup %d on device %d:%d is used by file fault %q: %w", r.Place, r.CgroupID, r.Major, r.Minor,
				held, kernel.ErrBusy)
		}
	}
	err := f.attach(r)
	if now := kernel.BootTime(); err != nil {
		err = fmt.Errorf("file fault %q: %w", uid, err)
	} else if r.Deadline <= now {
		err = fmt.Errorf("file fault %q: the deadline has passed (%v ago)", uid, (now - r.Deadline).Round(time.Millisecond))
	} else {
		err = f.arm(uid, activeIORule{key, r}, val)
	}
	if err != nil {
		return errors.Join(err, f.drop(uid, key))
	}
	return nil
}

// Get reads the rule of uid from the kernel, with the number of operations that it has failed or
// corrupted. ok is false if uid has no rule. An expired rule is returned until it is cleared.
func (f *IOFaults) Get(uid string) (r change.IORule, hits uint64, ok bool, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	h, ok := f.rules[uid]
	if !ok {
		return change.IORule{}, 0, false, nil
	}
	r, hits, err = f.get(h)
	if err != nil {
		return change.IORule{}, 0, false, err
	}
	return r, hits, true, nil
}

// Clear calls Shut, and then Detach if uid had a rule.
func (f *IOFaults) Clear(uid string) error {
	held, err := f.Shut(uid)
	if !held || err != nil {
		return err
	}
	return f.Detach()
}

// Shut removes the rule of uid, if any, and verifies the removal. After Shut returns, the rule affects
// no operation. The programs stay attached until Detach is called.
func (f *IOFaults) Shut(uid string) (held bool, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	h, held := f.rules[uid]
	if !held {
		return false, nil
	}
	return true, f.remove(uid, h.key)
}

// Renew extends every rule by lease from now, but not beyond its deadline. A rule whose lease has
// expired becomes active again.
func (f *IOFaults) Renew(lease time.Duration) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.renew(lease)
}

// Close ends all faults and releases the programs.
func (f *IOFaults) Close() error {
	f.linksMu.Lock()
	defer f.linksMu.Unlock()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.rules = nil
	return errors.Join(f.detach(f.unused()), f.maps.Close())
}

func (f *IOFaults) arm(uid string, h activeIORule, val iofaultIoRule) error {
	if err := f.renew(kernel.Lease); err != nil {
		return err
	}

	f.rules[uid] = h
	if err := f.updateTarget(h.key.Cgroup); err != nil {
		return err
	}
	if err := f.maps.IoRules.Update(h.key, val, ebpf.UpdateNoExist); err != nil {
		return fmt.Errorf("arm file fault: %w", err)
	}

	var got iofaultIoRule
	if err := f.maps.IoRules.Lookup(h.key, &got); err != nil {
		return fmt.Errorf("read back file fault: %w", err)
	}

	got.Hits = 0
	if got != val {
		return fmt.Errorf("read back file fault: wrote %+v, found %+v", val, got)
	}
	return nil
}

func (f *IOFaults) get(h activeIORule) (change.IORule, uint64, error) {
	var val iofaultIoRule
	if err := f.maps.IoRules.Lookup(h.key, &val); err != nil {
		return change.IORule{}, 0, fmt.Errorf("read file fault: %w", err)
	}
	r := decodeIORule(h.key, val)
	// The kernel stores only the inode number.
	r.Path = h.rule.Path
	r.PID = h.rule.PID
	return r, val.Hits, nil
}

// drop is like Clear, but the caller must hold both locks or have exclusive access to f.
func (f *IOFaults) drop(uid string, key iofaultIoKey) error {
	if err := f.remove(uid, key); err != nil {
		return err
	}
	return f.detach(f.unused())
}

func (f *IOFaults) remove(uid string, key iofaultIoKey) error {
	rules := f.maps.IoRules
	if err := rules.Delete(key); err != nil && !errors.Is(err, ebpf.ErrKeyNotExist) {
		return fmt.Errorf("clear file fault: %w", err)
	}

	var val iofaultIoRule
	if err := rules.Lookup(key, &val); !errors.Is(err, ebpf.ErrKeyNotExist) {
		return fmt.Errorf("read back cleared file fault %q: the rule still exists (%v)", uid, err)
	}

	// A running program can still be using the rule, and the kernel reuses its memory immediately for
	// the next one. Programs run in RCU read sections, so this barrier waits for them. It fails only on
	// kernels with nohz_full CPUs. That is acceptable, because a hook runs for less than a microsecond.
	_, _, _ = unix.Syscall(unix.SYS_MEMBARRIER, membarrierGlobal, 0, 0)
	delete(f.rules, uid)
	return f.updateTarget(key.Cgroup)
}

// updateTarget records in the kernel which operations and slots a cgroup's rules use.
func (f *IOFaults) updateTarget(cgroup uint64) error {
	var target iofaultIoTarget
	for _, h := range f.rules {
		if h.key.Cgroup == cgroup {
			target.Operations |= operationsOf(h.rule)
			target.Places |= 1 << h.key.Place
		}
	}

	var err error
	if target.Places == 0 {
		err = f.maps.IoTargets.Delete(cgroup)
	} else {
		err = f.maps.IoTargets.Put(cgroup, target)
	}
	if err != nil && !errors.Is(err, ebpf.ErrKeyNotExist) {
		return fmt.Errorf("update the file faults of cgroup %d: %w", cgroup, err)
	}
	return nil
}

func (f *IOFaults) renew(lease time.Duration) error {
	until := uint64(max(kernel.BootTime()+lease, 0))
	if err := kernel.PutUint64(f.maps.IoLease, 0, until); err != nil {
		return fmt.Errorf("renew lease of file faults: %w", err)
	}
	return nil
}

// checkIORule rejects a rule that the programs cannot apply, or that would affect more than its target.
func checkIORule(r change.IORule) error {
	switch {
	case r.CgroupID == 0:
		return errors.New("file fault: no cgroup id")
	case r.Place < 0 || r.Place >= 2*change.Places:
		return fmt.Errorf("file fault: invalid slot %d", r.Place)
	case r.Major >= 1<<12 || r.Minor >= 1<<minorBits:
		return fmt.Errorf("file fault: device %d:%d is out of the kernel's range", r.Major, r.Minor)
	case (r.Descriptors || r.Start) != (r.Major == 0 && r.Minor == 0):
		return errors.New("file fault: a file rule requires a device, and a descriptor or program rule must not have one")
	case operationsOf(r) == 0:
		return errors.New("file fault: no operation is selected")
	case (r.Descriptors || r.Start) && (bits.OnesCount32(operationsOf(r)) != 1 || r.Inode != 0):
		return errors.New("file fault: a descriptor or program rule cannot select other operations or a path")
	case r.Path != "" && r.Inode == 0:
		return fmt.Errorf("file fault: %q has not been resolved", r.Path)
	case r.Numbered && !r.Alter:
		return errors.New("file fault: only a corruption rule can select numbered files")
	case r.Alter && (operationsOf(r)&^onlyNumbered != doAlter || r.Errno != 0):
		return errors.New("file fault: a corruption rule cannot have other operations or an errno")
	case r.Alter && r.Inode == 0:
		return errors.New("file fault: a corruption rule requires a directory, to protect programs and libraries")
	case !r.Alter && (r.Errno < 1 || r.Errno > maxErrno):
		return fmt.Errorf("file fault: errno %d is not in 1..%d", r.Errno, maxErrno)
	case r.PPM < 1 || r.PPM > 1_000_000:
		return fmt.Errorf("file fault: share of %d ppm is not in 1..1000000", r.PPM)
	}
	return nil
}

const (
	// rootCgroup is the inode number of the root of a cgroup file system,
	// fixed by kernfs (fs/kernfs/dir.c, kernfs_create_root).
	rootCgroup = 1

	// minorBits is MINORBITS of include/linux/kdev_t.h.
	minorBits = 20
	// maxErrno is MAX_ERRNO of include/linux/err.h.
	maxErrno = 4095

	// membarrierGlobal is MEMBARRIER_CMD_GLOBAL of
	// include/uapi/linux/membarrier.h: wait for an RCU grace period.
	membarrierGlobal = 1

	// include/linux/fs.h.
	mayWrite = 0x2
	mayRead  = 0x4
)

// The other operations, as in iofault.bpf.c.
const (
	doOpen uint32 = 0x10000 << iota
	doOpenToWrite
	doCreate
	doDelete
	doTruncate
	doAllocate
	doStart
	doAlter
	onlyNumbered
)

// operationsOf returns a rule's operations as the bit mask that the programs use.
func operationsOf(r change.IORule) (mask uint32) {
	for bit, is := range operationBits(&r) {
		if *is {
			mask |= bit
		}
	}
	return mask
}

func operationBits(r *change.IORule) map[uint32]*bool {
	return map[uint32]*bool{
		mayRead: &r.Read, mayWrite: &r.Write, doOpen: &r.Open, doOpenToWrite: &r.OpenToWrite,
		doCreate: &r.Create, doDelete: &r.Delete, doTruncate: &r.Truncate, doAllocate: &r.Descriptors, doStart: &r.Start,
		doAlter: &r.Alter, onlyNumbered: &r.Numbered,
	}
}

func encodeIORule(r change.IORule) (iofaultIoKey, iofaultIoRule) {
	return iofaultIoKey{Cgroup: r.CgroupID, Dev: kernelDev(r.Major, r.Minor), Place: uint32(r.Place)},
		iofaultIoRule{
			Deadline: uint64(r.Deadline),
			Err:      -int64(r.Errno),
			Ppm:      r.PPM,
			Mask:     operationsOf(r),
			Inode:    r.Inode,
		}
}

func decodeIORule(k iofaultIoKey, v iofaultIoRule) change.IORule {
	r := change.IORule{
		CgroupID: k.Cgroup,
		Major:    k.Dev >> minorBits,
		Minor:    k.Dev & (1<<minorBits - 1),
		Place:    int(k.Place),
		Inode:    v.Inode,
		Errno:    int(-v.Err),
		PPM:      v.Ppm,
		Deadline: time.Duration(v.Deadline),
	}
	for bit, is := range operationBits(&r) {
		*is = v.Mask&bit != 0
	}
	return r
}

// kernelDev encodes a device number in the kernel's internal format, which differs from that of stat(2).
func kernelDev(major, minor uint32) uint32 { return major<<minorBits | minor }

// Rules reads a cgroup's rules from the kernel, in no particular order.
func (f *IOFaults) Rules(cgroup uint64) ([]change.IORule, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var out []change.IORule
	var key iofaultIoKey
	var val iofaultIoRule
	entries := f.maps.IoRules.Iterate()
	for entries.Next(&key, &val) {
		if key.Cgroup == cgroup {
			out = append(out, decodeIORule(key, val))
		}
	}

	if err := entries.Err(); err != nil {
		return nil, fmt.Errorf("list file faults: %w", err)
	}
	return out, nil
}
