package clockfault

import (
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/asm"
	"github.com/cilium/ebpf/rlimit"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/system/proc"
	"github.com/mooring-dev/mooring/agent/system/safefile"
	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/bpf/network"
)

//go:generate go tool bpf2go -target amd64,arm64 -type clock_rule clockfault clockfault.bpf.c -- -O2 -g -Wall -Wextra -Werror -Wpadded -I../headers -idirafter /usr/include/x86_64-linux-gnu -idirafter /usr/include/aarch64-linux-gnu

const (
	// executableTimeout is the timeout for reading a server's executable.
	executableTimeout = 2 * time.Second
	// maxSkewedProcesses is the maximum number of server processes when a clock fault starts. Twice as many are
	// allowed during the fault. Each time a process gains or loses a probe, the kernel scans all of them
	// and blocks every fork on the node (register_for_each_vma in kernel/events/uprobes.c).
	maxSkewedProcesses = 250
)

// absoluteWaitFunctions lists the functions that wait until an absolute wall-clock time. The server would
// compute that time from the skewed clock while the kernel uses the real one. The wait would then be
// longer by the offset, or end immediately.
var absoluteWaitFunctions = []string{
	"pthread_cond_timedwait", "pthread_mutex_timedlock", "pthread_rwlock_timedrdlock", "pthread_rwlock_timedwrlock",
	"pthread_timedjoin_np", "sem_timedwait", "cnd_timedwait", "mtx_timedlock", "mq_timedreceive", "mq_timedsend",
}

// ClockFaults skews the wall clock that a server reads.
//
// gettimeofday runs in the vDSO (vdso(7)), which cannot be probed. The uprobes are therefore on the
// executable's PLT stub for gettimeofday, and they modify the result in memory. They do not affect calls
// from shared libraries, clock_gettime(2), or time(2), which returns its result in a register.
//
// The probes are attached to the server's main process and its children, and new children inherit them.
// Other servers that run the same executable are not probed. The probes end with this process, but their
// definitions stay in tracefs. A leftover definition affects no process, but keeps the executable's file
// system in kernel memory. Any process can delete it with Remove.
type ClockFaults struct {
	proc       kernel.ProcFS
	files      safefile.Files
	selfTested atomic.Bool // the self-test has passed
	// noUserWrites makes the programs count the times that they would skew, and change nothing.
	noUserWrites bool

	mu    sync.Mutex // held during map access, but not while probes attach or detach
	skews map[string]*skew
}

// skew contains the kernel objects of one clock fault.
type skew struct {
	objects clockfaultObjects
	probes  *inheritedProbes
	// rule is as in the kernel, with times on clock. deadline is on the boot clock.
	rule     clockfaultClockRule
	clock    kernel.FaultClock
	deadline time.Duration
}

// NewClockFaults returns faults for the processes below procRoot. It loads nothing.
func NewClockFaults(procRoot string) *ClockFaults {
	return &ClockFaults{proc: kernel.ProcFS{Root: procRoot}, skews: map[string]*skew{}}
}

// skewName returns the name of a rule, which is also used in tracefs.
func skewName(r change.ClockRule) string { return fmt.Sprintf("clock_%d_%d", r.PID, r.Started) }

// Check returns an error if the server's clock cannot be skewed. It changes nothing. It blocks
// for up to two seconds if reading the server's executable hangs.
//
// On arm64 with an older kernel, it calls Try, because only that shows whether BPF can write to process memory: with
// User Access Override, probe_kernel_write in mm/maccess.c cannot.
func (f *ClockFaults) Check(r change.ClockRule) error {
	at, err := f.stub(r)
	if err != nil {
		return err
	}
	if err := at.file.Close(); err != nil || runtime.GOARCH != "arm64" || !usesLegacyClassifiers() {
		return err
	}
	return f.Try()
}

// Try skews a test function of this process, unless that has succeeded before. The kernel logs a
// warning, so call it only before such a fault starts.
func (f *ClockFaults) Try() error {
	if f.selfTested.Load() {
		return nil
	}
	if err := clockSelfTest(); err != nil {
		return fmt.Errorf("clock skew self-test: %w: choose another node, or upgrade to Linux 5.10 or later", err)
	}
	f.selfTested.Store(true)
	return nil
}

// Crowded returns an error if the server now has so many processes that the fault must end.
func (f *ClockFaults) Crowded(r change.ClockRule) error {
	children, _ := f.proc.Children(r.PID) // empty if the server has exited
	return checkProcessCount(children, 2*maxSkewedProcesses)
}

func checkProcessCount(children []int, limit int) error {
	if len(children) >= limit {
		return fmt.Errorf("the server has %d processes, and probing more than %d would stall the whole node: retry when it has fewer connections", 1+len(children), limit)
	}
	return nil
}

// stub opens a server's executable and locates its PLT stub for gettimeofday.
func (f *ClockFaults) stub(r change.ClockRule) (*probeLocation, error) {
	if err := errors.Join(f.checkRunning(r), f.proc.CheckUretprobeSafe(r.PID)); err != nil {
		return nil, err
	}

	children, err := f.proc.Children(r.PID)
	if err := errors.Join(err, checkProcessCount(children, maxSkewedProcesses)); err != nil {
		return nil, err
	}

	exe := f.proc.Path(r.PID, "exe")
	return safefile.Await(&f.files, executableTimeout, "open "+exe, func() (*probeLocation, error) {
		file, err := kernel.OpenCode(exe)
		if err != nil {
			return nil, fmt.Errorf("open the server's program: %w", err)
		}
		offset, err := timeStub(file)
		if err != nil {
			return nil, errors.Join(err, file.Close())
		}
		return &probeLocation{file, offset}, nil
	})
}

// timeStub returns the file offset of the PLT stub for gettimeofday, or an error if skewing this
// executable's clock is unsafe.
func timeStub(program io.ReaderAt) (uint64, error) {
	image, err := kernel.ReadImage(program)
	if err != nil {
		return 0, fmt.Errorf("read the server's program: %w", err)
	}

	for _, name := range absoluteWaitFunctions {
		if image.Imported(name) != 0 {
			return 0, fmt.Errorf("the server waits for absolute times (%s), as Redis with built-in jemalloc does: "+
				"with a skewed clock, its threads would sleep past the end of the fault, or not at all", name)
		}
	}
	// Redis before 6.2 runs its timers on gettimeofday, but detects backward jumps with time(2), which
	// is not skewed (ae.c).
	if image.Exports("aeMain") && !image.Exports("getMonotonicUs") {
		return 0, errors.New("a Redis before 6.2 would pause its periodic tasks after the fault, for as long as the offset")
	}

	offset, err := image.Stub("gettimeofday")
	if err != nil {
		return 0, fmt.Errorf("cannot intercept the server's clock reads: %w", err)
	}
	return offset, nil
}

// checkRunning checks that the rule's process is still running and its PID has not been reused.
func (f *ClockFaults) checkRunning(r change.ClockRule) error {
	started, err := proc.Started(f.proc.Root, r.PID)
	if err == nil && started != r.Started {
		err = proc.ErrEnded
	}
	if err != nil {
		return fmt.Errorf("find process %d: %w", r.PID, err)
	}
	return nil
}

// Set skews the clock of all processes of a server at the same moment. The fault lasts until r.Deadline,
// provided that Renew is called at least every Lease. Set blocks while the probes attach. Calls to Set
// and Remove for one server must not overlap.
func (f *ClockFaults) Set(r change.ClockRule) error {
	at, err := f.stub(r)
	if err != nil {
		return err
	}
	defer at.file.Close() // read-only; the kernel keeps its own reference
	return f.set(skewName(r), r, at)
}

func (f *ClockFaults) set(name string, r change.ClockRule, at *probeLocation) error {
	spec, err := loadClockfault()
	if err != nil {
		return err
	}
	if f.noUserWrites {
		kernel.RemoveUserWrites(spec)
	}

	s, err := newSkew(spec, name, r, at)
	if err != nil {
		return err
	}
	if err := f.attachToProcesses(s.probes, r); err != nil {
		return errors.Join(err, s.close())
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	f.skews[name] = s
	if err := s.renew(kernel.Lease); err != nil {
		return err
	}

	var is clockfaultClockRule
	if err := s.objects.ClockRules.Lookup(uint32(0), &is); err != nil || is != s.rule {
		return errors.Join(err, fmt.Errorf("read back clock skew rule: wrote %+v, found %+v", s.rule, is))
	}
	return nil
}

// Tests replace these to load the programs for Linux 4.19.
var (
	lacksHelper           = kernel.LacksHelper
	usesLegacyClassifiers = network.UsesLegacyClassifiers
)

// useOlderHelpers replaces the helpers that the kernel lacks, and returns the clock that the programs then read.
// All faults of a node with the legacy classifiers use the same clock.
func useOlderHelpers(spec *ebpf.CollectionSpec) kernel.FaultClock {
	kernel.UseOlderReads(spec, lacksHelper)
	if usesLegacyClassifiers() || lacksHelper(asm.FnKtimeGetBootNs) {
		return kernel.UseMonotonicClock(spec)
	}
	return kernel.BootClock
}

// newSkew loads the programs and defines their probes without attaching them to a process.
func newSkew(spec *ebpf.CollectionSpec, name string, r change.ClockRule, at *probeLocation) (*skew, error) {
	if err := rlimit.RemoveMemlock(); err != nil {
		return nil, fmt.Errorf("raise memlock limit: %w", err)
	}
	s := &skew{rule: encodeSkew(r), deadline: r.Deadline, clock: useOlderHelpers(spec)}
	if err := spec.LoadAndAssign(&s.objects, nil); err != nil {
		return nil, fmt.Errorf("load the BPF programs for clock skew: %w", err)
	}
	var err error

	s.probes, err = defineProbes(name, at, s.objects.OnClockCall, s.objects.OnClockReturn)
	if err != nil {
		return nil, errors.Join(err, s.objects.Close())
	}

	return s, nil
}

// attachToProcesses attaches the probes to a server's main process and then to its existing children. It lists the
// children repeatedly, because a list can be incomplete while processes start and exit, and because an
// unrelated process can reuse a PID.
func (f *ClockFaults) attachToProcesses(p *inheritedProbes, r change.ClockRule) error {
	if err := errors.Join(p.set(r.PID), f.checkRunning(r)); err != nil {
		return err
	}

	const rounds = 2
	for round := 0; ; round++ {
		children, err := f.proc.Children(r.PID)
		if err := errors.Join(err, checkProcessCount(children, maxSkewedProcesses)); err != nil {
			return err
		}
		if err := p.keep(func(pid int) bool {
			return pid == r.PID || slices.Contains(children, pid) || f.proc.Parent(pid) == r.PID
		}); err != nil || round == rounds {
			return err
		}

		for _, pid := range children {
			if err := p.set(pid); err != nil && !errors.Is(err, unix.ESRCH) {
				return err
			}
		}
	}
}

func encodeSkew(r change.ClockRule) clockfaultClockRule {
	rest := (r.Offset%time.Second + time.Second) % time.Second
	return clockfaultClockRule{
		Deadline:     uint64(max(0, r.Deadline)),
		Seconds:      int64((r.Offset - rest) / time.Second),
		Microseconds: rest.Microseconds(),
	}
}

func (s *skew) renew(lease time.Duration) error {
	s.rule.Deadline = s.clock.Convert(s.deadline)
	s.rule.Lease = s.clock.Convert(kernel.BootTime() + lease)
	if err := s.objects.ClockRules.Put(uint32(0), &s.rule); err != nil {
		return fmt.Errorf("write clock skew rule: %w", err)
	}
	return nil
}

func (s *skew) close() error { return errors.Join(s.probes.close(), s.objects.Close()) }

// Renew extends every fault by lease from now, but not beyond its deadline.
func (f *ClockFaults) Renew(lease time.Duration) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	var errs []error
	for _, s := range f.skews {
		errs = append(errs, s.renew(lease))
	}
	return errors.Join(errs...)
}

// Hits returns how often the server has read a skewed time, or 0 if the rule is not set.
func (f *ClockFaults) Hits(r change.ClockRule) (uint64, error) { return f.hits(skewName(r)) }

func (f *ClockFaults) hits(name string) (uint64, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var n uint64
	if s := f.skews[name]; s != nil {
		if err := s.objects.ClockHits.Lookup(uint32(0), &n); err != nil {
			return 0, fmt.Errorf("read clock skew hits: %w", err)
		}
	}
	return n, nil
}

// Shut restores the correct time immediately, without blocking. The caller must still call Remove.
func (f *ClockFaults) Shut(r change.ClockRule) error { return f.shut(skewName(r)) }

func (f *ClockFaults) shut(name string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.skews[name]
	if s == nil {
		return nil
	}
	s.deadline = 0
	return s.renew(0)
}

// Remove deletes a fault, including anything that another process left of it. It restores the correct
// time first, and then blocks while the probes detach.
func (f *ClockFaults) Remove(r change.ClockRule) error { return f.remove(skewName(r)) }

func (f *ClockFaults) remove(name string) error {
	err := f.shut(name)
	f.mu.Lock()
	s := f.skews[name]
	delete(f.skews, name)
	f.mu.Unlock()
	if s == nil {
		return deleteProbes(name)
	}
	return errors.Join(err, s.close())
}

// Remains lists the probes that are still defined in tracefs for the rule's server.
func (f *ClockFaults) Remains(r change.ClockRule) ([]string, error) {
	all, err := definedProbes()
	mine := probeNames(skewName(r))
	return slices.DeleteFunc(all, func(name string) bool { return !slices.Contains(mine[:], name) }), err
}

// Close removes all rules.
func (f *ClockFaults) Close() error {
	f.mu.Lock()
	var names []string
	for name := range f.skews {
		names = append(names, name)
	}
	f.mu.Unlock()
	var errs []error
	for _, name := range names {
		errs = append(errs, f.remove(name))
	}
	return errors.Join(errs...)
}
