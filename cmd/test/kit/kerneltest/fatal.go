package kerneltest

import (
	"errors"
	"fmt"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/asm"
	"github.com/cilium/ebpf/link"
	"github.com/cilium/ebpf/rlimit"
	"golang.org/x/sys/unix"
)

// This file ends a process at one of its system calls, chosen by number: whoever is to
// survive that at any moment is tried at all of them, and not at those at which somebody else
// got a turn on the processor.

// AnyCall is no system call in particular.
const AnyCall = -1

// FatalCalls counts the system calls of one process. Use New.
type FatalCalls struct {
	state   *ebpf.Map
	program *ebpf.Program
	link    link.Link
}

// state is what the map holds.
type state struct {
	PID   uint64
	First int64
	Made  uint64
	Last  uint64
}

// NewFatalCalls loads a small program at the beginning of all system calls. The caller closes it.
func NewFatalCalls() (*FatalCalls, error) {
	if err := rlimit.RemoveMemlock(); err != nil {
		return nil, fmt.Errorf("raise the limit of locked memory: %w", err)
	}
	c := &FatalCalls{}
	var err error

	c.state, err = ebpf.NewMap(&ebpf.MapSpec{Type: ebpf.Array, KeySize: 4, ValueSize: 32, MaxEntries: 1})
	if err != nil {
		return nil, fmt.Errorf("make map: %w", err)
	}

	c.program, err = ebpf.NewProgram(&ebpf.ProgramSpec{
		Name:         "fatal",
		Type:         ebpf.RawTracepoint,
		License:      "GPL",
		Instructions: c.instructions(),
	})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("load program: %w", err), c.Close())
	}

	c.link, err = link.AttachRawTracepoint(link.RawTracepointOptions{Name: "sys_enter", Program: c.program})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("attach to system calls: %w", err), c.Close())
	}

	return c, nil
}

// instructions count the calls of the process that the map names, and kill it at the last one.
// Of two calls on two processors one may not be counted.
func (c *FatalCalls) instructions() asm.Instructions {
	const (
		pid   = 0
		first = 8
		made  = 16
		last  = 24
	)
	return asm.Instructions{
		asm.LoadMem(asm.R7, asm.R1, 8, asm.DWord), // the second argument of sys_enter: which call it is
		asm.FnGetCurrentPidTgid.Call(),
		asm.Mov.Reg(asm.R6, asm.R0),
		asm.RSh.Imm(asm.R6, 32),
		asm.StoreImm(asm.RFP, -4, 0, asm.Word),
		asm.Mov.Reg(asm.R2, asm.RFP),
		asm.Add.Imm(asm.R2, -4),
		asm.LoadMapPtr(asm.R1, c.state.FD()),
		asm.FnMapLookupElem.Call(),
		asm.JEq.Imm(asm.R0, 0, "end"),
		asm.LoadMem(asm.R1, asm.R0, pid, asm.DWord),
		asm.JNE.Reg(asm.R1, asm.R6, "end"),
		asm.LoadMem(asm.R1, asm.R0, made, asm.DWord),
		asm.JNE.Imm(asm.R1, 0, "count"),
		asm.LoadMem(asm.R2, asm.R0, first, asm.DWord),
		asm.JEq.Imm(asm.R2, AnyCall, "count"),
		asm.JNE.Reg(asm.R2, asm.R7, "end"),
		asm.Add.Imm(asm.R1, 1).WithSymbol("count"),
		asm.StoreMem(asm.R0, made, asm.R1, asm.DWord),
		asm.LoadMem(asm.R2, asm.R0, last, asm.DWord),
		asm.JNE.Reg(asm.R1, asm.R2, "end"),
		asm.Mov.Imm(asm.R1, int32(unix.SIGKILL)),
		asm.FnSendSignal.Call(),
		asm.Mov.Imm(asm.R0, 0).WithSymbol("end"),
		asm.Return(),
	}
}

// Watch counts the calls of a process from its next one of a kind on, such as unix.SYS_FSYNC,
// or Any. The last of so many is its end, 0 for none; what it asks for by that one may still be
// done.
func (c *FatalCalls) Watch(pid int, first int64, last uint64) error {
	if err := c.state.Put(uint32(0), state{PID: uint64(pid), First: first, Last: last}); err != nil {
		return fmt.Errorf("choose a process: %w", err)
	}
	return nil
}

// Made returns how many calls were counted since Watch.
func (c *FatalCalls) Made() (uint64, error) {
	var s state
	if err := c.state.Lookup(uint32(0), &s); err != nil {
		return 0, fmt.Errorf("read how many calls there were: %w", err)
	}
	return s.Made, nil
}

// Close ends the counting.
func (c *FatalCalls) Close() error {
	var errs []error
	if c.link != nil {
		errs = append(errs, c.link.Close())
	}
	if c.program != nil {
		errs = append(errs, c.program.Close())
	}
	return errors.Join(append(errs, c.state.Close())...)
}
