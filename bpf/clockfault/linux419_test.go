package clockfault

import (
	"testing"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/asm"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/verifier419"
)

// useLegacyBuilds makes faults load the programs for Linux 4.19 until a test ends.
func useLegacyBuilds(t *testing.T) {
	classifiers := usesLegacyClassifiers
	helpers := lacksHelper
	t.Cleanup(func() {
		usesLegacyClassifiers = classifiers
		lacksHelper = helpers
	})

	usesLegacyClassifiers = func() bool { return true }
	lacksHelper = func(helper asm.BuiltinFunc) bool { return helper > asm.FnSkbAncestorCgroupId }
}

func TestObjectsSuitLinux419(t *testing.T) {
	useLegacyBuilds(t)
	for _, file := range []string{"clockfault_x86_bpfel.o", "clockfault_arm64_bpfel.o"} {
		t.Run(file, func(t *testing.T) {
			spec, err := ebpf.LoadCollectionSpec(file)
			require.NoError(t, err)

			useOlderHelpers(spec)
			verifier419.Check(t, spec)
		})
	}
}
