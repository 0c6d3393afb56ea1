package kernel

import (
	"fmt"
	"os"
	"regexp"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/asm"
)

// The programs for clock skew and corrupted reads call bpf_probe_write_user. The kernel logs a
// warning whenever it loads such a program, so only a fault that is about to start may load one.
// Capability probes load copies without that call.

// RemoveUserWrites replaces each call of bpf_probe_write_user with a successful result.
func RemoveUserWrites(spec *ebpf.CollectionSpec) {
	for _, p := range spec.Programs {
		for i, ins := range p.Instructions {
			if ins.IsBuiltinCall() && asm.BuiltinFunc(ins.Constant) == asm.FnProbeWriteUser {
				p.Instructions[i] = asm.Mov.Imm(asm.R0, 0).WithMetadata(ins.Metadata)
			}
		}
	}
}

// CheckUserWrites returns an error if kernel lockdown forbids bpf_probe_write_user. It loads nothing.
func CheckUserWrites() error {
	const file = "/sys/kernel/security/lockdown"
	return checkLockdown(file, "/proc/1/root"+file) // containers do not mount securityfs
}

var lockdownMode = regexp.MustCompile(`\[(\w+)\]`)

// checkLockdown uses the first readable file. If there is none, only loading a program can tell.
func checkLockdown(files ...string) error {
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			continue
		}
		if mode := lockdownMode.FindSubmatch(text); mode != nil && string(mode[1]) != "none" {
			return fmt.Errorf("kernel lockdown (%s) forbids the BPF helper bpf_probe_write_user: use a node without lockdown", mode[1])
		}
		break
	}
	return nil
}
