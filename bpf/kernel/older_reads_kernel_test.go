//go:build kernel

package kernel

import (
	"testing"

	"github.com/cilium/ebpf/asm"
	"github.com/stretchr/testify/require"
)

func TestLacksHelper(t *testing.T) {
	const unknown = asm.BuiltinFunc(100_000)
	require.False(t, LacksHelper(asm.FnKtimeGetNs))
	require.False(t, LacksHelper(asm.FnProbeRead))
	require.True(t, LacksHelper(unknown))
}
