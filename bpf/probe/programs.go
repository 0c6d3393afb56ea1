package probe

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/asm"
	"github.com/cilium/ebpf/btf"
	"github.com/cilium/ebpf/link"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

// programs loads and attaches the BPF programs, and knows what they can measure on this kernel.
type programs struct {
	mode     Mode
	capacity Capacity
	coll     *ebpf.Collection
	links    []link.Link
	proc     kernel.ProcFS
	// syscalls is true in system call mode.
	syscalls bool
	// repeats is true once repeatHook is attached.
	repeats bool
	// heldErr is the result of loadHeld, once heldLoaded is true.
	heldErr     error
	heldLoaded  bool
	waitsUnseen error
	runDelay    bool
	waits       waitProbes
	// tags is nil until SetTags is called.
	tags atomic.Pointer[automaton]
}

// Mode returns how the timer is attached.
func (pr *programs) Mode() Mode { return pr.mode }

// UsesSystemCalls reports whether the timer is in system call mode, which cannot split time.
func (pr *programs) UsesSystemCalls() bool { return pr.syscalls }

func (pr *programs) unload() error {
	errs := []error{pr.waits.close()}
	for _, l := range pr.links {
		errs = append(errs, l.Close())
	}
	if pr.coll != nil {
		pr.coll.Close()
	}
	pr.coll = nil
	pr.links = nil
	return errors.Join(errs...)
}

// hasSocketTracepoints reports whether the kernel has the hooks of openSockets.
func hasSocketTracepoints() bool {
	var tracepoint *btf.Typedef
	types, err := kernel.Types().Kernel()
	return err == nil && types.TypeByName("btf_trace_sock_recv_length", &tracepoint) == nil
}

// checkFentry loads an empty program. A kernel that refuses fentry would otherwise first allocate all maps and verify
// the other programs.
func checkFentry() error {
	coll, err := kernel.NewCollection(&ebpf.CollectionSpec{Programs: map[string]*ebpf.ProgramSpec{"fentry": {
		Type: ebpf.Tracing, AttachType: ebpf.AttachTraceFEntry, AttachTo: "tcp_close", License: "Dual BSD/GPL",
		Instructions: asm.Instructions{asm.Mov.Imm(asm.R0, 0), asm.Return()},
	}}})
	if err == nil {
		coll.Close()
	}
	return err
}

func (pr *programs) openFentry() error {
	if _, err := kernel.Types().Kernel(); errors.Is(err, btf.ErrNotSupported) {
		return errNoBTF
	}
	if err := checkFentry(); errors.Is(err, unix.EPERM) {
		return err
	}
	if hasSocketTracepoints() {
		return pr.openSockets()
	}
	spec, err := loadQueryCore()
	if err != nil {
		return fmt.Errorf("read core program: %w", err)
	}
	args, err := recvArgs()
	if err != nil {
		return err
	}
	if err := spec.Variables["recv_args"].Set(args); err != nil {
		return fmt.Errorf("set recv_args: %w", err)
	}

	pr.coll, err = newTimerCollection(spec, pr.capacity)
	if err != nil {
		return fmt.Errorf("load core program: %w", err)
	}

	return pr.attach()
}

// attach attaches the loaded programs. After an error, call Close.
func (pr *programs) attach() error {
	attach := pr.attachTracing
	if pr.syscalls {
		attach = pr.attachTracepoints
	}
	if err := attach(); err != nil {
		return err
	}
	if pr.mode == ModeTracepoint {
		pr.attachWait()
	}
	return nil
}

// goneProgram has no hook: it is run for connections that were closed unseen.
const goneProgram = "on_gone"

// attachTracing attaches each program to the hook in its section name, except for the kprobe of attachWait.
func (pr *programs) attachTracing() error {
	for name, prog := range pr.coll.Programs {
		if name == goneProgram || prog.Type() == ebpf.Kprobe {
			continue
		}
		l, err := link.AttachTracing(link.TracingOptions{Program: prog})
		if err != nil {
			return fmt.Errorf("attach %s: %w", name, kernel.ExplainAttach(err))
		}
		pr.links = append(pr.links, l)
	}
	return nil
}

// recvArgs returns the number of arguments of the running kernel's tcp_recvmsg (include/net/tcp.h): sk, msg, len,
// flags, then addr_len up to about 6.17, and nonblock before flags up to 5.18.
func recvArgs() (uint8, error) {
	types, err := kernel.Types().Kernel()
	if err != nil {
		return 0, fmt.Errorf("read the kernel's BTF: %w", err)
	}

	var fn *btf.Func
	if err := types.TypeByName("tcp_recvmsg", &fn); err != nil {
		return 0, fmt.Errorf("find tcp_recvmsg in the kernel's BTF: %w", err)
	}

	proto, ok := fn.Type.(*btf.FuncProto)
	if !ok {
		return 0, errors.New("tcp_recvmsg has no prototype in the kernel's BTF")
	}

	n := len(proto.Params)
	if n < 4 || n > 6 {
		return 0, fmt.Errorf("tcp_recvmsg has %d arguments, 4 to 6 are known", n)
	}
	return uint8(n), nil
}

// newTimerCollection loads statement programs with their automaton, if they run one.
func newTimerCollection(spec *ebpf.CollectionSpec, c Capacity) (*ebpf.Collection, error) {
	err := moveRareCode(spec)
	if err != nil {
		return nil, err
	}

	c.resize(spec)
	if kernel.AllocatesOnDemand() {
		spec.Maps["digests"].Flags |= unix.BPF_F_NO_PREALLOC // see "Maps" in the package documentation
	}
	coll, err := kernel.NewCollection(spec)
	if err != nil || coll.Maps["shapes"] == nil {
		return coll, err
	}
	if err := coll.Maps["shapes"].Put(uint32(0), shapeTable()); err != nil {
		coll.Close()
		return nil, fmt.Errorf("load the SQL automaton: %w", err)
	}
	return coll, nil
}

// loadWithSharedMaps loads further programs, which use the maps of the statement programs.
func (pr *programs) loadWithSharedMaps(spec *ebpf.CollectionSpec) (*ebpf.Collection, error) {
	err := moveRareCode(spec)
	if err != nil {
		return nil, err
	}

	pr.capacity.resize(spec)
	shared := map[string]*ebpf.Map{}
	for name, wanted := range spec.Maps {
		if m, ok := pr.coll.Maps[name]; ok {
			shared[name] = m
			wanted.Flags = m.Flags()
		}
	}
	return ebpf.NewCollectionWithOptions(spec, ebpf.CollectionOptions{Cache: kernel.Types(), MapReplacements: shared})
}
