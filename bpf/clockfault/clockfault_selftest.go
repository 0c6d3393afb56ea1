package clockfault

import (
	"context"
	"errors"
	"fmt"
	"os"
	"reflect"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/system/proc"
	"github.com/mooring-dev/mooring/bpf/kernel"
)

// selfTestPrefix and the PID form the name of a self-test's probes.
const selfTestPrefix = "trial_"

// ProbeClock checks whether the kernel accepts the programs and uprobes for clock skew. It loads no
// program that writes to process memory. It sets no uprobe, because that briefly delays every fork on
// the node, unless the kernel might be unable to read process memory. ClockFaults.Try does both. It leaves
// nothing behind.
func ProbeClock(ctx context.Context) kernel.Feature {
	return kernel.CheckFeature(ctx, "clock-skew", func(context.Context) (string, error) {
		if err := kernel.CheckUserWrites(); err != nil {
			return "", err
		}

		const detail = "the kernel supports uprobes; a self-test runs before the first fault"
		if usesLegacyClassifiers() {
			return detail, checkUserReads()
		}

		spec, err := loadClockfault()
		if err != nil {
			return "", err
		}

		kernel.RemoveUserWrites(spec)
		at, err := selfTestLocation()
		if err != nil {
			return "", err
		}
		defer at.file.Close() // read only
		s, err := newSkew(spec, selfTestName(), change.ClockRule{}, at)
		if err != nil {
			return "", err
		}
		return detail, s.close()
	})
}

func selfTestName() string { return selfTestPrefix + strconv.Itoa(os.Getpid()) }

// selfTestLocation locates fakeGettimeofday in this process's executable.
func selfTestLocation() (*probeLocation, error) {
	if err := errors.Join(kernel.ProcFS{Root: "/proc"}.CheckUretprobeSafe(os.Getpid()), removeStaleSelfTests()); err != nil {
		return nil, err
	}
	offset, err := kernel.FileOffset(uint64(reflect.ValueOf(fakeGettimeofday).Pointer()))
	if err != nil {
		return nil, err
	}
	self, err := os.Open("/proc/self/exe")
	return &probeLocation{self, offset}, err
}

// fakeGettimeofday replaces gettimeofday in the self-test. The register of the first C argument contains the
// first Go argument on arm64 and the fourth on amd64. The function is nosplit, so that the Go runtime
// never sees the return address that the uretprobe inserts.
//
//go:noinline
//go:nosplit
func fakeGettimeofday(first *unix.Timeval, _, _ uintptr, _ *unix.Timeval) int32 {
	first.Sec = 100
	first.Usec = 250_000
	return 0
}

// skewSelf skews fakeGettimeofday by -1.5 s while check runs. check gets the name of the fault.
func (f *ClockFaults) skewSelf(check func(name string) error) error {
	pid := os.Getpid()
	name := selfTestName()
	started, err := proc.Started(f.proc.Root, pid)
	if err != nil {
		return err
	}

	at, err := selfTestLocation()
	if err != nil {
		return err
	}
	defer at.file.Close() // read only
	rule := change.ClockRule{PID: pid, Started: started, Offset: -1500 * time.Millisecond, Deadline: kernel.BootTime() + time.Minute}
	if err = f.set(name, rule, at); err == nil {
		err = check(name)
	}
	return errors.Join(err, f.remove(name))
}

// clockSelfTest checks that the result of fakeGettimeofday can be skewed and restored.
func clockSelfTest() error {
	tells := func(seconds, microseconds int64) error {
		var t unix.Timeval

		fakeGettimeofday(&t, 0, 0, &t)
		if t.Sec != seconds || t.Usec != microseconds {
			return fmt.Errorf("the self-test read the time %d.%06d, want %d.%06d", t.Sec, t.Usec, seconds, microseconds)
		}

		return nil
	}
	f := NewClockFaults("/proc")
	return f.skewSelf(func(name string) error { return errors.Join(tells(98, 750_000), f.shut(name), tells(100, 250_000)) })
}

// checkUserReads checks that the programs can read the result of fakeGettimeofday. With the older helper, that depends
// on the processor.
func checkUserReads() error {
	f := NewClockFaults("/proc")
	f.noUserWrites = true
	return f.skewSelf(func(name string) error {
		var t unix.Timeval
		fakeGettimeofday(&t, 0, 0, &t)
		hits, err := f.hits(name)
		if err == nil && hits == 0 {
			return kernel.ErrNoUserReads
		}
		return err
	})
}

// removeStaleSelfTests deletes the probe definitions of processes that were killed during a self-test.
func removeStaleSelfTests() error {
	all, err := definedProbes()
	for _, name := range all {
		var pid int
		if _, serr := fmt.Sscanf(name, selfTestPrefix+"%d_", &pid); serr == nil && errors.Is(unix.Kill(pid, 0), unix.ESRCH) {
			err = errors.Join(err, deleteProbes(name[:strings.LastIndexByte(name, '_')]))
		}
	}
	return err
}
