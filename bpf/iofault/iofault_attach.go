package iofault

import (
	"errors"
	"fmt"
	"strings"

	"github.com/cilium/ebpf"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/bpf/kernel"
)

// Detach detaches unused programs. It blocks while the kernel patches each hook and waits for threads to
// leave the old code (kernel/bpf/trampoline.c). Among the other methods, it delays only Set, Close, and
// a Clear that removes a rule.
func (f *IOFaults) Detach() error {
	f.linksMu.Lock()
	defer f.linksMu.Unlock()
	f.mu.Lock()
	unused := f.unused()
	f.mu.Unlock()
	return f.detach(unused)
}

// unused lists the attached programs to detach: all of them if no rule is set, and otherwise those
// that write to process memory, unless a rule corrupts reads. The caller holds both locks.
func (f *IOFaults) unused() []string {
	for _, h := range f.rules {
		if h.rule.Alter {
			return nil
		}
	}

	var programs []string
	for program := range f.links {
		if len(f.rules) == 0 || strings.HasPrefix(program, exitPrefix) {
			programs = append(programs, program)
		}
	}
	return programs
}

// attach loads and attaches the programs that a rule needs, unless they are already attached. It reloads
// a program each time, because a detached program cannot be attached again before Linux 5.13.
func (f *IOFaults) attach(r change.IORule) error {
	for _, o := range ioOperations {
		hook := o.hookFor(f.hook)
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
		// The link keeps the program loaded.
		_ = prog.Close()
		if err != nil {
			return fmt.Errorf("attach %s: %w", program, kernel.ExplainAttach(err))
		}
		f.links[program] = l
	}
	return nil
}

func (f *IOFaults) detach(programs []string) error {
	var errs []error
	for _, program := range programs {
		if err := f.links[program].Close(); err != nil {
			errs = append(errs, fmt.Errorf("detach %s: %w", program, err))
		}
		delete(f.links, program)
	}
	return errors.Join(errs...)
}
