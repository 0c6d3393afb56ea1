package kernel

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/asm"
	"github.com/stretchr/testify/require"
)

func writesUserMemory(program asm.Instructions) bool {
	return slices.ContainsFunc(program, func(ins asm.Instruction) bool {
		return ins.IsBuiltinCall() && asm.BuiltinFunc(ins.Constant) == asm.FnProbeWriteUser
	})
}

func TestProbeCopiesDoNotWriteUserMemory(t *testing.T) {
	var before, after []string
	for _, file := range []string{"../iofault/iofault_bpfel.o", "../clockfault/clockfault_x86_bpfel.o"} {
		spec, err := ebpf.LoadCollectionSpec(file)
		require.NoError(t, err)
		collect := func(names *[]string) {
			for name, p := range spec.Programs {
				if writesUserMemory(p.Instructions) {
					*names = append(*names, name)
				}
			}
		}
		collect(&before)
		RemoveUserWrites(spec)
		collect(&after)
	}

	require.ElementsMatch(t, []string{"on_exit_plain", "on_exit_vector", "on_clock_return"}, before)
	require.Empty(t, after)
}

func TestLockdownForbidsUserWrites(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "missing")
	file := filepath.Join(t.TempDir(), "lockdown")
	require.NoError(t, checkLockdown(missing))
	for text, want := range map[string]string{
		"[none] integrity confidentiality\n": "",
		"none [integrity] confidentiality\n": "kernel lockdown (integrity) forbids",
		"none integrity [confidentiality]\n": "kernel lockdown (confidentiality) forbids",
	} {
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		if err := checkLockdown(missing, file); want == "" {
			require.NoError(t, err)
		} else {
			require.ErrorContains(t, err, want)
		}
	}
}
