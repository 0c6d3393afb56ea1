package iolatency

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"time"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/btf"
	"github.com/cilium/ebpf/link"
	"github.com/cilium/ebpf/rlimit"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/bpf/probe"
)

//go:generate go tool bpf2go -target bpfel -type io_key -type io_histogram ioLatency io_latency.bpf.c -- -O2 -g -Wall -Wextra -Werror -Wpadded -I../headers -idirafter /usr/include/x86_64-linux-gnu -idirafter /usr/include/aarch64-linux-gnu

// readAttempts bounds the retries when the kernel updates a histogram while it is being copied.
const readAttempts = 32

// The operations that IOLatency times. The values must match enum io_kind.
const (
	ioRead uint32 = iota
	ioWrite
	ioFsync
)

// IOLatency measures the latency of the watched servers' block requests and fsyncs in the kernel. Either
// measurement can be available without the other.
//
// A block request is timed from issue to completion. It counts for the cgroup that its data is charged
// to, or for the nearest watched ancestor. On cgroup v1, that is a blkio cgroup. A cgroup without the io
// controller has no measurements, because the kernel charges its parent. The file system's journal is
// charged to the root, as is background writeback on cgroup v1.
//
// An fsync is any call of vfs_fsync_range: fsync, fdatasync, msync, a synchronous write, or a sync
// through io_uring. If that function cannot be traced, only the first three are timed.
//
// It is not safe for concurrent use.
type IOLatency struct {
	// coll contains the block and fentry programs. It is nil if the kernel rejects both sets.
	coll  *ebpf.Collection
	links []link.Link
	// syncs contains the programs that time fsync. It is either coll or the system call tracepoint
	// programs, whose links are in calls.
	syncs        *ebpf.Collection
	calls        []link.Link
	block, fsync error
	watched      map[uint64]IOWatch
}

// IOWatch selects the measurements for one server.
type IOWatch struct {
	Block, Fsync bool
	// PIDs lists all processes of a server that is identified by IOServer, in the agent's PID namespace.
	// The kernel programs track children that are forked later.
	PIDs []int
}

// IOServer returns the ID to use in Set and Read for a server without its own v2 cgroup, given its main
// PID. Only fsync can be timed for such a server.
func IOServer(pid int) uint64 { return 1<<63 | uint64(pid) } // larger than any cgroup ID

// OpenIOLatency attaches the programs that the kernel supports and runs their self-tests. These write a
// small file in dir, which must be on a disk. It fails if neither block requests nor fsyncs can be
// timed.
func OpenIOLatency(dir string) (*IOLatency, error) {
	if err := rlimit.RemoveMemlock(); err != nil {
		return nil, fmt.Errorf("raise limit of locked memory: %w", err)
	}

	t := &IOLatency{watched: map[uint64]IOWatch{}}
	t.block, t.fsync = t.load()
	block, fsync := ioProgramNames()
	if t.block == nil {
		t.block = t.attach(block...)
	}
	if t.block == nil {
		t.block = t.verifyBlock(dir)
	}

	if t.fsync == nil {
		t.fsync = t.attach(fsync...)
	}
	if t.fsync == nil {
		t.fsync = t.verifyFsync()
	}
	if t.fsync != nil {
		t.fsync = t.openSyncCalls(t.fsync)
	}

	if t.block != nil && t.fsync != nil {
		return nil, errors.Join(fmt.Errorf("block: %w", t.block), fmt.Errorf("fsync: %w", t.fsync), t.Close())
	}
	return t, nil
}

// Block returns why block requests cannot be timed, or nil.
func (t *IOLatency) Block() error { return t.block }

// Fsync returns why fsyncs cannot be timed, or nil.
func (t *IOLatency) Fsync() error { return t.fsync }

// FsyncMode returns how fsync is timed.
func (t *IOLatency) FsyncMode() probe.Mode {
	if t.syncs == t.coll {
		return probe.ModeFentry
	}
	return probe.ModeTracepoint
}

// ioProgramNames returns the names of the block programs and of the fsync programs.
func ioProgramNames() (block, fsync []string) {
	return []string{"on_rq_issue", "on_rq_complete"}, []string{
		"on_sync", "on_synced", "on_datasync", "on_datasynced", "on_io_fork", "on_io_exit",
	}
}

// load loads the block and fsync programs, or the set that the kernel accepts. It returns an error for
// each set.
func (t *IOLatency) load() (block, fsync error) {
	spec, err := loadIoLatency()
	if err != nil {
		err = fmt.Errorf("read embedded object: %w", err)
		return err, err
	}
	if runtime.GOARCH == "arm64" {
		for _, name := range []string{"on_datasync", "on_datasynced"} {
			spec.Programs[name].AttachTo = "__arm64_sys_fdatasync"
		}
	}
	without := func(names ...string) error {
		reduced := spec.Copy()
		for _, n := range names {
			delete(reduced.Programs, n)
		}

		t.coll, err = kernel.NewCollection(reduced)
		if err != nil {
			return fmt.Errorf("load: %w", err)
		}

		t.syncs = t.coll
		return nil
	}
	blockPrograms, fsyncPrograms := ioProgramNames()
	first, block := queueFirst()
	if block == nil {
		block = spec.Variables["queue_first"].Set(first)
	}
	if block == nil {
		both := without()
		if both == nil {
			return nil, nil
		}

		block = without(fsyncPrograms...)
		if block == nil {
			return nil, both
		}
	}
	return block, without(blockPrograms...)
}

// attach attaches programs to the hooks in their ELF section names.
func (t *IOLatency) attach(names ...string) error {
	for _, name := range names {
		l, err := link.AttachTracing(link.TracingOptions{Program: t.coll.Programs[name]})
		if err != nil {
			return fmt.Errorf("attach %s: %w", name, err)
		}
		t.links = append(t.links, l)
	}
	return nil
}

// queueFirst returns 1 if the first argument of the block_rq_issue tracepoint is the queue, and 0 if it
// is the request. It fails if the kernel does not record a cgroup in each bio.
func queueFirst() (uint8, error) {
	types, err := kernel.Types().Kernel()
	if err != nil {
		return 0, kernel.ExplainBTF(err, errors.New("this kernel has no BTF, so disk requests are not timed: "+
			"use the fsync latency instead, or upgrade to Linux 5.10 or later with CONFIG_DEBUG_INFO_BTF"))
	}

	var bio *btf.Struct
	if err := types.TypeByName("bio", &bio); err != nil {
		return 0, fmt.Errorf("find bio in the kernel's BTF: %w", err)
	}

	charged := false
	for _, m := range bio.Members {
		charged = charged || m.Name == "bi_blkg"
	}
	if !charged {
		return 0, errors.New("this kernel does not charge block requests to cgroups (CONFIG_BLK_CGROUP)")
	}

	var def *btf.Typedef
	if err := types.TypeByName("btf_trace_block_rq_issue", &def); err != nil {
		return 0, fmt.Errorf("find tracepoint block_rq_issue in the kernel's BTF: %w", err)
	}

	pointer, ok := btf.UnderlyingType(def.Type).(*btf.Pointer)
	if !ok {
		return 0, errors.New("tracepoint block_rq_issue has no prototype in the kernel's BTF")
	}

	proto, ok := pointer.Target.(*btf.FuncProto)
	if !ok {
		return 0, errors.New("tracepoint block_rq_issue has no prototype in the kernel's BTF")
	}

	switch len(proto.Params) { // the first parameter is internal to the kernel
	case 2:
		return 0, nil
	case 3:
		return 1, nil
	}
	return 0, fmt.Errorf("tracepoint block_rq_issue has %d arguments, 1 or 2 are known", len(proto.Params)-1)
}

// Set replaces the watched servers, which are keyed by cgroup ID or by IOServer. It deletes the
// histograms of all other servers.
func (t *IOLatency) Set(watch map[uint64]IOWatch) error {
	var errs []error
	for id, w := range t.watched {
		for kind, on := range w.kinds() {
			if on && !watch[id].kinds()[kind] {
				err := t.histograms(uint32(kind)).Delete(ioLatencyIoKey{Cgroup: id, Kind: uint32(kind)})
				if err != nil && !errors.Is(err, ebpf.ErrKeyNotExist) {
					errs = append(errs, fmt.Errorf("forget server %d: %w", id, err))
				}
			}
		}
	}

	before := t.watched
	t.watched = map[uint64]IOWatch{}
	for id, w := range watch {
		w.Block = w.Block && t.block == nil
		w.Fsync = w.Fsync && t.fsync == nil
		for kind, on := range w.kinds() {
			if !on || before[id].kinds()[kind] {
				continue
			}
			err := kernel.Create(t.histograms(uint32(kind)), ioLatencyIoKey{Cgroup: id, Kind: uint32(kind)}, ioLatencyIoHistogram{})
			if err != nil {
				errs = append(errs, fmt.Errorf("watch server %d: %w", id, err))
			}
		}
		t.watched[id] = w
	}
	return errors.Join(append(errs, t.attachSyncCalls(), t.followProcesses())...)
}

// kinds reports for each operation whether it is timed.
func (w IOWatch) kinds() [3]bool { return [3]bool{ioRead: w.Block, ioWrite: w.Block, ioFsync: w.Fsync} }

func (t *IOLatency) histograms(kind uint32) *ebpf.Map {
	if kind == ioFsync {
		return t.syncs.Maps["io_histograms"]
	}
	return t.coll.Maps["io_histograms"]
}

// Read returns a server's "read", "write" and "fsync" histograms since Set added it. It includes empty
// histograms, but omits operations that cannot be timed.
func (t *IOLatency) Read(id uint64) ([]probe.Operation, error) {
	var out []probe.Operation
	for kind, on := range t.watched[id].kinds() {
		if !on {
			continue
		}
		name := [3]string{"read", "write", "fsync"}[kind]
		op, err := t.read(ioLatencyIoKey{Cgroup: id, Kind: uint32(kind)})
		if err != nil {
			return nil, fmt.Errorf("read %s latency of server %d: %w", name, id, err)
		}
		op.Name = name
		out = append(out, op)
	}
	return out, nil
}

func (t *IOLatency) read(key ioLatencyIoKey) (probe.Operation, error) {
	var h ioLatencyIoHistogram
	for range readAttempts {
		if err := t.histograms(key.Kind).Lookup(key, &h); err != nil {
			return probe.Operation{}, err
		}
		if kernel.Sum(h.Classic[:]) != kernel.Sum(h.Native[:]) {
			continue // the kernel updated the histogram during the copy
		}

		op := probe.Operation{
			Count: kernel.Sum(h.Classic[:]), SumNanoseconds: h.Sum,
			Classic: append([]uint64(nil), h.Classic[:]...), Native: map[int]uint64{},
		}
		for i, n := range h.Native {
			if n > 0 {
				op.Native[i+probe.NativeLowest] = n
			}
		}
		return op, nil
	}
	return probe.Operation{}, errors.New("the histogram changes faster than it can be copied")
}

// Lost returns how many requests and fsyncs were not timed, by reason. A process that could not be
// tracked counts once, although all its fsyncs are missing.
func (t *IOLatency) Lost() (map[string]uint64, error) {
	lost := map[string]uint64{}
	for _, coll := range t.collections() {
		for number, name := range []string{1: "requests_full", 2: "fsyncs_full"} {
			if name == "" {
				continue
			}
			n, err := readIOCounter(coll, uint32(number))
			if err != nil {
				return nil, fmt.Errorf("read losses %s: %w", name, err)
			}
			lost[name] += n
		}
	}
	return lost, nil
}

func readIOCounter(coll *ebpf.Collection, number uint32) (uint64, error) {
	var perCPU []uint64
	if err := coll.Maps["io_counts"].Lookup(number, &perCPU); err != nil {
		return 0, err
	}
	return kernel.Sum(perCPU), nil
}

// Close detaches all programs and discards the histograms.
func (t *IOLatency) Close() error {
	var errs []error
	for _, l := range append(t.links, t.calls...) {
		errs = append(errs, l.Close())
	}
	for _, coll := range t.collections() {
		coll.Close()
	}
	return errors.Join(errs...)
}

// RunTime returns the time spent in each program, keyed by "io/" and the program's name. See
// Health.RunTime.
func (t *IOLatency) RunTime() (map[string]time.Duration, error) {
	all := map[string]time.Duration{}
	for _, coll := range t.collections() {
		if err := kernel.RunTimes(all, "io/", coll); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// collections returns the loaded collections.
func (t *IOLatency) collections() []*ebpf.Collection {
	all := []*ebpf.Collection{t.coll}
	if t.syncs != t.coll {
		all = append(all, t.syncs)
	}
	return slices.DeleteFunc(all, func(c *ebpf.Collection) bool { return c == nil })
}

// verifyFsync checks that the programs record an fsync of this process on an in-memory file.
func (t *IOLatency) verifyFsync() error {
	fd, err := unix.MemfdCreate("mooring", unix.MFD_CLOEXEC)
	if err != nil {
		return fmt.Errorf("create an in-memory file: %w", err)
	}
	defer unix.Close(fd)
	self := IOServer(os.Getpid())
	if err := t.Set(map[uint64]IOWatch{self: {Fsync: true, PIDs: []int{os.Getpid()}}}); err != nil {
		return err
	}

	syncErr := unix.Fsync(fd)
	ops, err := t.Read(self)
	if err := errors.Join(syncErr, err, t.Set(nil)); err != nil {
		return fmt.Errorf("verify: %w", err)
	}
	if len(ops) != 1 || ops[0].Count == 0 {
		return errors.New("the probe is attached but missed a test fsync; the agent must share the node's PID namespace (hostPID)")
	}
	return nil
}

// verifyBlock writes a file in dir and checks that the programs see a block request.
func (t *IOLatency) verifyBlock(dir string) error {
	before, err := readIOCounter(t.coll, 0)
	if err != nil {
		return fmt.Errorf("verify: %w", err)
	}

	// Create and unlink the file, because some file systems do not support O_TMPFILE.
	f, err := os.CreateTemp(dir, ".check-*")
	if err != nil {
		return fmt.Errorf("verify: create a file in %q: %w", dir, err)
	}
	defer f.Close()
	if err := os.Remove(f.Name()); err != nil {
		return fmt.Errorf("verify: remove a file: %w", err)
	}

	if _, err := f.Write(make([]byte, 4096)); err != nil {
		return fmt.Errorf("verify: write a file in %q: %w", dir, err)
	}
	if err := f.Sync(); err != nil {
		return fmt.Errorf("verify: sync a file in %q: %w", dir, err)
	}

	after, err := readIOCounter(t.coll, 0)
	if err != nil {
		return fmt.Errorf("verify: %w", err)
	}
	if after == before {
		return fmt.Errorf("the probe is attached but saw no block request for a test file in %q", dir)
	}
	return nil
}
