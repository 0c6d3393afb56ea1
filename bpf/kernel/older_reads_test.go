package kernel

import (
	"bytes"
	"encoding/binary"
	"testing"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/asm"
	"github.com/stretchr/testify/require"
)

func TestOnlyMissingReadsAreReplaced(t *testing.T) {
	encode := func(code ...asm.Instruction) []byte {
		var b bytes.Buffer
		require.NoError(t, asm.Instructions(code).Marshal(&b, binary.LittleEndian))
		return b.Bytes()
	}
	p := &ebpf.ProgramSpec{Instructions: asm.Instructions{
		asm.FnProbeReadUser.Call().WithSymbol("start"), asm.FnProbeReadUserStr.Call(),
	}}
	UseOlderReads(&ebpf.CollectionSpec{Programs: map[string]*ebpf.ProgramSpec{"p": p}},
		func(helper asm.BuiltinFunc) bool { return helper == asm.FnProbeReadUserStr })
	require.Equal(t, encode(asm.FnProbeReadUser.Call(), asm.FnProbeReadStr.Call()), encode(p.Instructions...))
	require.False(t, p.Instructions[0].IsBuiltinCall(), "package ebpf would replace a vendor's helper")
	require.Equal(t, "start", p.Instructions[0].Symbol())
}
