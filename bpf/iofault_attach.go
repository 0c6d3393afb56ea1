package bpf

import (
	"errors"
	"fmt"

	"github.com/cilium/ebpf"

	"github.com/mooring-dev/mooring/agent/change"
)

// Detach takes the programs off the kernel's hooks unless a rule is set. It blocks while the kernel
// rewrites each hook and waits for those who are in the old one (kernel/bpf/trampoline.c). Only Set
// and Close, and a Clear that has a rule to remove, wait for it.
func (f *IOFaults) Detach() error {
	f.linksMu.Lock()
	defer f.linksMu.Unlock()
	f.mu.Lock()
	idle := len(f.rules) == 0
	f.mu.Unlock()
	if !idle {
		return nil
	}
	return f.detach()
}

// attach loads and attaches the programs that a rule needs and that are not there
// yet. A program is loaded anew each time: before Linux 5.13 one that was detached
// cannot be attached again.
func (f *IOFaults) attach(r change.IORule) error {
	for _, o := range ioOperations {
		hook := o.by(f.hook)
		program := hook.prefix + o.program
		if !o.needed(r) || f.links[program] != nil {
			continue
		}
		prog, err := f.load(program)
		if o.since != "" && errors.Is(err, ebpf.ErrNotSupported) {
			continue
		}
		if err != nil {
			return err
		}
		l, err := hook.attach(prog)
		// The link holds the program.
		_ = prog.Close()
		if err != nil {
			return fmt.Errorf("attach %s: %w", program, err)
		}
		f.links[program] = l
	}
	return nil
}

func (f *IOFaults) detach() error {
	var errs []error
	for program, l := range f.links {
		if err := l.Close(); err != nil {
			errs = append(errs, fmt.Errorf("detach %s: %w", program, err))
		}
		delete(f.links, program)
	}
	return errors.Join(errs...)
}
