//go:build kernel

package probe

import (
	"testing"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/asm"
	"github.com/cilium/ebpf/rlimit"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/bpf/kernel"
)

// openRewritten opens system call mode after a change to its programs.
func openRewritten(t *testing.T, rewrite func(*ebpf.CollectionSpec)) *Statements {
	t.Helper()
	require.NoError(t, rlimit.RemoveMemlock())
	spec, err := loadQueryLegacy()
	require.NoError(t, err)
	rewrite(spec)
	s := newStatements(ModeTracepoint, CapacityFor(0))
	t.Cleanup(func() { require.NoError(t, s.Close()) })
	require.NoError(t, s.attachSyscalls(spec))
	return s
}

// Upstream Linux 4.19 has only the older helpers.
func TestWireConversationsWithOlderReads(t *testing.T) {
	s := openRewritten(t, func(spec *ebpf.CollectionSpec) {
		kernel.UseOlderReads(spec, func(asm.BuiltinFunc) bool { return true })
	})
	require.NoError(t, s.Verify(t.Context()))
	playAll(t, s)
}

// On an ARMv8.2 processor, the older helpers fail for each user address, as the helper for kernel memory does.
func TestVerifyNamesTheUpdateIfUserMemoryIsUnreadable(t *testing.T) {
	s := openRewritten(t, func(spec *ebpf.CollectionSpec) {
		for _, p := range spec.Programs {
			for i, ins := range p.Instructions {
				if ins.IsBuiltinCall() && ins.Constant == int64(asm.FnProbeReadUser) {
					p.Instructions[i].Constant = int64(asm.FnProbeReadKernel)
				}
			}
		}
	})
	require.ErrorIs(t, s.Verify(t.Context()), kernel.ErrNoUserReads)
}

func TestVerifyChecksTheText(t *testing.T) {
	s := openRewritten(t, func(*ebpf.CollectionSpec) {})
	require.NoError(t, s.coll.Maps["steps"].Put(uint32(stepShapeEnd), s.coll.Programs["on_hash"]))
	require.ErrorContains(t, s.Verify(t.Context()), "misread its text")
}
