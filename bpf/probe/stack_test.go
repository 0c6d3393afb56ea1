package probe

import (
	"path/filepath"
	"testing"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/asm"
	"github.com/stretchr/testify/require"
)

const (
	// maxStack is MAX_BPF_STACK, which a chain of calls shares.
	maxStack = 512
	// frameStep is the multiple to which older verifiers round each frame. Newer ones use 16.
	frameStep = 32
)

// compiledObjects returns the probe's objects for all kernels and architectures, by file name.
func compiledObjects(t *testing.T) map[string]*ebpf.CollectionSpec {
	files, err := filepath.Glob("query_*_bpfel.o")
	require.NoError(t, err)
	require.NotEmpty(t, files)

	specs := map[string]*ebpf.CollectionSpec{}
	for _, file := range files {
		specs[file], err = ebpf.LoadCollectionSpec(file)
		require.NoError(t, err)
	}

	return specs
}

// No test kernel has both the socket tracepoints and the older rounding, so this repeats the verifier's sum.
func TestCallChainsFitTheStack(t *testing.T) {
	for file, spec := range compiledObjects(t) {
		for name, program := range spec.Programs {
			size, chain := deepestChain(framesOf(program.Instructions), name)
			require.LessOrEqual(t, size, maxStack, "%s: %v", file, chain)
		}
	}
}

// frame is the stack that one function uses, and the functions that it calls.
type frame struct {
	size  int
	calls []string
}

func framesOf(instructions asm.Instructions) map[string]*frame {
	frames := map[string]*frame{}
	var current *frame
	// copies has the registers to which the frame pointer was copied, until an offset is added.
	copies := map[asm.Register]bool{}
	for _, in := range instructions {
		if in.Symbol() != "" {
			current = &frame{size: 1}
			frames[in.Symbol()] = current
		}

		class := in.OpCode.Class()
		switch {
		case in.IsFunctionCall():
			current.calls = append(current.calls, in.Reference())
		case class.IsLoad() && in.Src == asm.RFP, class.IsStore() && in.Dst == asm.RFP:
			current.size = max(current.size, -int(in.Offset))
		case class.IsALU():
			if copies[in.Dst] && in.OpCode == asm.Add.Op(asm.ImmSource) {
				current.size = max(current.size, -int(in.Constant))
			}
			copies[in.Dst] = in.OpCode == asm.Mov.Op(asm.RegSource) && in.Src == asm.RFP
		}
	}
	return frames
}

// deepestChain returns the calls from a function that need the most stack, and that size.
func deepestChain(frames map[string]*frame, function string) (size int, chain []string) {
	own := frames[function]
	for _, called := range own.calls {
		if s, c := deepestChain(frames, called); s > size {
			size = s
			chain = c
		}
	}
	return size + (own.size+frameStep-1)/frameStep*frameStep, append([]string{function}, chain...)
}
