package iofault

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"time"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/link"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/bpf/kernel"
)

// ioHook is a mechanism for intercepting file operations.
type ioHook struct {
	name   string
	prefix string // starts the names of this hook's programs
	attach func(*ebpf.Program) (link.Link, error)
}

// ioOperation describes the program that intercepts one kernel function.
type ioOperation struct {
	program string // without its prefix
	needed  func(change.IORule) bool
	// after is true for an fexit program, which does not depend on the selected hook.
	after bool
	// since is the Linux version that added the function, or empty if all supported kernels have it. On
	// older kernels, another function covers the operation.
	since string
}

var ioOperations = []ioOperation{
	{"access", func(r change.IORule) bool { return r.Read || r.Write }, false, ""},
	{"open", func(r change.IORule) bool { return r.Open || r.OpenToWrite }, false, ""},
	{"create", func(r change.IORule) bool { return r.Create }, false, ""},
	{"mkdir", func(r change.IORule) bool { return r.Create }, false, ""},
	{"unlink", func(r change.IORule) bool { return r.Delete }, false, ""},
	{"rmdir", func(r change.IORule) bool { return r.Delete }, false, ""},
	{"rename", func(r change.IORule) bool { return r.Delete }, false, ""},
	{"truncate", func(r change.IORule) bool { return r.Truncate }, false, ""},
	{"cut", func(r change.IORule) bool { return r.Truncate }, false, "6.2"},
	{"start", func(r change.IORule) bool { return r.Start }, false, ""},
	{"allocate", func(r change.IORule) bool { return r.Descriptors }, false, ""},
	{"plain", func(r change.IORule) bool { return r.Alter }, true, ""},
	{"vector", func(r change.IORule) bool { return r.Alter }, true, ""},
}

// exitPrefix starts the names of the programs that corrupt reads.
const exitPrefix = "on_exit_"

// hookFor returns the hook that the program of an operation needs.
func (o ioOperation) hookFor(h ioHook) ioHook {
	if !o.after {
		return h
	}
	return ioHook{
		name: "fexit", prefix: exitPrefix,
		attach: func(p *ebpf.Program) (link.Link, error) {
			return link.AttachTracing(link.TracingOptions{Program: p, AttachType: ebpf.AttachTraceFExit})
		},
	}
}

// ioHooks returns the hooks in order of preference. fmod_ret comes first because it does not depend on
// the lsm= boot parameter.
func ioHooks() []ioHook {
	return []ioHook{
		{
			name: "fmod_ret", prefix: "on_sec_",
			attach: func(p *ebpf.Program) (link.Link, error) {
				return link.AttachTracing(link.TracingOptions{Program: p, AttachType: ebpf.AttachModifyReturn})
			},
		},
		{
			name: "lsm", prefix: "on_lsm_",
			attach: func(p *ebpf.Program) (link.Link, error) {
				return link.AttachLSM(link.LSMOptions{Program: p})
			},
		},
	}
}

// openIOHook creates the maps and runs the self-test with one hook.
func openIOHook(h ioHook) (*IOFaults, error) {
	f := &IOFaults{hook: h, links: make(map[string]link.Link), rules: make(map[string]activeIORule)}
	if err := loadIofaultObjects(&f.maps, nil); err != nil {
		return nil, fmt.Errorf("create maps: %w", err)
	}
	if err := f.selfTest(); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// load loads one program with the maps of f. Programs load separately, so that the others remain usable
// if the kernel rejects one.
func (f *IOFaults) load(program string) (*ebpf.Program, error) {
	spec, err := loadIofault()
	if err != nil {
		return nil, fmt.Errorf("read embedded object: %w", err)
	}

	for name := range spec.Programs {
		if name != program {
			delete(spec.Programs, name)
		}
	}
	if f.noUserWrites {
		kernel.RemoveUserWrites(spec)
	}

	coll, err := ebpf.NewCollectionWithOptions(spec, ebpf.CollectionOptions{
		Cache: kernel.Types(),
		MapReplacements: map[string]*ebpf.Map{
			"io_rules": f.maps.IoRules, "io_lease": f.maps.IoLease, "io_targets": f.maps.IoTargets, "io_self": f.maps.IoSelf,
		},
	})
	if errors.Is(err, unix.EPERM) {
		return nil, fmt.Errorf("the agent needs CAP_SYS_ADMIN and a kernel that is not locked down: %w", err)
	}

	if err != nil {
		return nil, fmt.Errorf("load %s: %w", program, err)
	}
	defer coll.Close()
	return coll.DetachProgram(program), nil
}

const (
	selfTestUID = "self-test"
	// selfTestErrno is an error that no file system returns.
	selfTestErrno = unix.ENOTRECOVERABLE
)

// selfTest checks that the hook fails a write of this thread before a rule's deadline, but not after it.
func (f *IOFaults) selfTest() error {
	// The cgroup lookup and the write must run on the same thread.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()

	file, dev, err := privateFile()
	if err != nil {
		return fmt.Errorf("self-test file: %w", err)
	}
	defer file.Close()
	id, err := f.ownCgroup()
	if err != nil {
		return fmt.Errorf("read the agent's cgroup ID: %w", err)
	}
	rule := change.IORule{
		CgroupID: id, Major: unix.Major(dev), Minor: unix.Minor(dev),
		Write: true, Errno: int(selfTestErrno), PPM: 1_000_000,
	}
	rule.Deadline = kernel.BootTime() + time.Minute
	if err := f.tryRule(rule, file, selfTestErrno); err != nil {
		return err
	}
	rule.Deadline = kernel.BootTime()
	return f.tryRule(rule, file, nil)
}

// ownCgroup gets the calling thread's cgroup ID from a BPF program, because /proc does not reveal it
// inside a cgroup namespace.
func (f *IOFaults) ownCgroup() (id uint64, err error) {
	prog, err := f.load("on_self_test")
	if err != nil {
		return 0, err
	}
	defer prog.Close()
	if _, err := prog.Run(nil); err != nil {
		return 0, err
	}
	return id, f.maps.IoSelf.Lookup(uint32(0), &id)
}

// tryRule activates a rule, writes to file, and checks the result. The root cgroup is allowed here,
// because no other process uses the device.
func (f *IOFaults) tryRule(rule change.IORule, file *os.File, want error) error {
	if err := checkIORule(rule); err != nil {
		return err
	}
	if err := f.attach(rule); err != nil {
		return err
	}

	key, val := encodeIORule(rule)
	err := f.arm(selfTestUID, activeIORule{key, rule}, val)
	if err == nil {
		_, got := file.WriteAt([]byte{1}, 0)
		switch {
		case want != nil && got == nil:
			err = errors.New("the program attached but never runs: check lsm= on the kernel command line")
		case want == nil && got != nil:
			err = fmt.Errorf("a rule past its deadline still failed a write: %w", got)
		case want != nil && !errors.Is(got, want):
			err = fmt.Errorf("self-test write: want %v, got %w", want, got)
		}
	}
	return errors.Join(err, f.drop(selfTestUID, key))
}

// privateFile returns a regular file on a new, unmounted tmpfs, and its device number in stat(2) format.
// A fault on that device affects nothing else. Closing the file frees the file system.
func privateFile() (*os.File, uint64, error) {
	fs, err := unix.Fsopen("tmpfs", unix.FSOPEN_CLOEXEC)
	if err != nil {
		return nil, 0, fmt.Errorf("fsopen tmpfs: %w", err)
	}
	defer unix.Close(fs)
	if err := unix.FsconfigCreate(fs); err != nil {
		return nil, 0, fmt.Errorf("fsconfig tmpfs: %w", err)
	}

	mnt, err := unix.Fsmount(fs, unix.FSMOUNT_CLOEXEC, 0)
	if err != nil {
		return nil, 0, fmt.Errorf("fsmount tmpfs: %w", err)
	}
	defer unix.Close(mnt)
	fd, err := unix.Openat(mnt, ".", unix.O_TMPFILE|unix.O_RDWR|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return nil, 0, fmt.Errorf("open temporary file: %w", err)
	}

	file := os.NewFile(uintptr(fd), "self-test")
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		return nil, 0, errors.Join(fmt.Errorf("stat temporary file: %w", err), file.Close())
	}
	return file, st.Dev, nil
}
