package probe

import (
	"testing"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/asm"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/bpf/kernel"
	"github.com/mooring-dev/mooring/cmd/test/kit/verifier419"
)

func TestProgramsSuitLinux419(t *testing.T) {
	for _, object := range []string{"legacy_x86", "legacy_arm64", "outcome_x86", "outcome_arm64"} {
		t.Run(object, func(t *testing.T) {
			spec, err := ebpf.LoadCollectionSpec("query_" + object + "_bpfel.o")
			require.NoError(t, err)
			delete(spec.Programs, releaseHook)
			delete(spec.Programs, auditProgram)
			kernel.UseOlderReads(spec, func(asm.BuiltinFunc) bool { return true })
			verifier419.Check(t, spec)
		})
	}
}
