package kernel

import (
	"errors"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/asm"
	"golang.org/x/sys/unix"
)

// ErrNoUserReads means that a self-test could not read this process's memory: see UseOlderReads.
var ErrNoUserReads = errors.New("BPF programs cannot read user memory on this kernel and processor; update to a kernel " +
	"with bpf_probe_read_user, such as Kylin V10 SP2 4.19.90-25.24, SP3 4.19.90-52.24 or Linux 5.5")

// LacksHelper reports whether the kernel is known to lack a helper for tracing programs.
func LacksHelper(helper asm.BuiltinFunc) bool {
	p, err := ebpf.NewProgram(&ebpf.ProgramSpec{
		Type: ebpf.RawTracepoint, License: "Dual BSD/GPL",
		Instructions: asm.Instructions{verbatim(helper.Call()), asm.Mov.Imm(asm.R0, 0), asm.Return()},
	})
	if err == nil {
		p.Close()
	}
	return errors.Is(err, unix.EINVAL) // a known helper with wrong arguments causes EACCES
}

// verbatim returns a call with the same encoding that package ebpf does not recognize. That package replaces the
// helpers for user memory on every 4.19, even with a backport: its test for them is a kprobe without a kernel version.
func verbatim(call asm.Instruction) asm.Instruction {
	call.Dst = 1 << 4 // only four bits are encoded
	return call
}

// UseOlderReads replaces each missing helper that reads user memory with its predecessor, and makes sure that the
// others are used. Linux 5.5 has added these helpers, and some vendors have added them to 4.19. The predecessors fail
// on arm64 processors that have User Access Override (ARMv8.2).
func UseOlderReads(spec *ebpf.CollectionSpec, lacks func(asm.BuiltinFunc) bool) {
	for newer, older := range map[asm.BuiltinFunc]asm.BuiltinFunc{
		asm.FnProbeReadUser: asm.FnProbeRead, asm.FnProbeReadUserStr: asm.FnProbeReadStr,
	} {
		call := verbatim(newer.Call())
		if lacks(newer) {
			call = older.Call()
		}
		for _, p := range spec.Programs {
			for i, ins := range p.Instructions {
				if ins.IsBuiltinCall() && ins.Constant == int64(newer) {
					p.Instructions[i] = call.WithMetadata(ins.Metadata)
				}
			}
		}
	}
}
