package kernel

import (
	"errors"
	"fmt"
	"time"

	"github.com/cilium/ebpf"
)

// ErrNoFentry means that the kernel cannot attach fentry and fexit programs.
var ErrNoFentry = errors.New("this kernel cannot attach BPF programs to kernel functions; " +
	"on arm64, upgrade to Linux 6.4 or later")

// ExplainAttach replaces the bare "not supported" of an attempt to attach a trampoline. A kernel without
// CONFIG_DYNAMIC_FTRACE_WITH_DIRECT_CALLS loads such a program and then rejects the link (kernel/bpf/trampoline.c).
func ExplainAttach(err error) error {
	if errors.Is(err, ebpf.ErrNotSupported) {
		return ErrNoFentry
	}
	return err
}

// RunTimes adds the nonzero run times of a collection's programs under their prefixed names. c may be nil.
func RunTimes(all map[string]time.Duration, prefix string, c *ebpf.Collection) error {
	if c == nil {
		return nil
	}

	for name, program := range c.Programs {
		stats, err := program.Stats()
		if err != nil {
			return fmt.Errorf("read statistics of %s: %w", name, err)
		}
		if stats.Runtime > 0 {
			all[prefix+name] = stats.Runtime
		}
	}
	return nil
}
