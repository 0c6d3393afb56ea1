package kerneltest

import (
	"strings"
	"testing"

	"github.com/cilium/ebpf"
	"github.com/stretchr/testify/require"
)

// maxNameLength is the longest name of a program or map that the kernel keeps whole.
const maxNameLength = 15

// CheckFaultObject checks the names and the license in an object, and that each program has fewer instructions than the budget.
func CheckFaultObject(t *testing.T, spec *ebpf.CollectionSpec, budget int) {
	t.Helper()
	require.NotEmpty(t, spec.Programs)

	for name, program := range spec.Programs {
		require.LessOrEqual(t, len(name), maxNameLength)
		require.True(t, strings.HasPrefix(name, "on_"), name)
		require.Less(t, len(program.Instructions), budget, name)
		require.Equal(t, "Dual BSD/GPL", program.License)
	}

	for name := range spec.Maps {
		require.LessOrEqual(t, len(name), maxNameLength)
	}
}
