package verifier419

import (
	"slices"
	"testing"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/asm"
	"github.com/stretchr/testify/require"
)

// jump skips instructions if a register compares to a constant.
func jump(op asm.JumpOp, r asm.Register, constant int32, skip int16) asm.Instruction {
	return asm.Instruction{OpCode: op.Op(asm.ImmSource), Dst: r, Constant: int64(constant), Offset: skip}
}

// verify runs code with a 64-byte map value in R6 and an unknown number in R7.
func verify(code ...asm.Instruction) (Cost, error) {
	exit := asm.Instructions{asm.Mov.Imm(asm.R0, 0), asm.Return()}
	start := asm.Instructions{
		asm.StoreImm(asm.R10, -4, 0, asm.Word), asm.Mov.Reg(asm.R2, asm.R10), asm.Add.Imm(asm.R2, -4),
		asm.LoadMapPtr(asm.R1, 0).WithReference("m"), asm.FnMapLookupElem.Call(), jump(asm.JNE, asm.R0, 0, 1), asm.Return(),
		asm.Mov.Reg(asm.R6, asm.R0), asm.LoadMem(asm.R7, asm.R6, 0, asm.DWord),
	}
	return Verify(&ebpf.ProgramSpec{Type: ebpf.RawTracepoint, Instructions: slices.Concat(start, code, exit)},
		map[string]*ebpf.MapSpec{"m": {Name: "m", KeySize: 4, ValueSize: 64}})
}

func TestRules(t *testing.T) {
	type code = asm.Instructions
	bound := asm.And.Imm(asm.R7, 63)
	index := code{asm.Add.Reg(asm.R6, asm.R7), asm.LoadMem(asm.R0, asm.R6, 0, asm.Byte)}
	// Each branch doubles the values that R8 can have.
	paths := code{asm.Mov.Imm(asm.R8, 0)}
	for bit := range 17 {
		paths = append(paths, jump(asm.JSet, asm.R7, 1<<bit, 1), asm.Or.Imm(asm.R8, 1<<bit))
	}

	// A long tail reaches the limit with few paths. The cost of comparing them is quadratic.
	paths = append(paths, slices.Repeat(code{bound}, 500)...)
	for name, tt := range map[string]struct {
		code code
		want string
	}{
		"masked index":     {append(code{bound}, index...), ""},
		"compared index":   {append(code{jump(asm.JGT, asm.R7, 63, 2)}, index...), ""},
		"index too large":  {append(code{jump(asm.JGT, asm.R7, 64, 2)}, index...), "outside a value of m"},
		"copy is compared": {append(code{asm.Mov.Reg(asm.R8, asm.R7), jump(asm.JGT, asm.R8, 63, 2)}, index...), "without bounds"},
		"XOR":              {append(code{bound, asm.Xor.Imm(asm.R7, 1)}, index...), "without bounds"},
		"index from the stack": {append(code{
			bound, asm.StoreMem(asm.R10, -16, asm.R7, asm.DWord), asm.LoadMem(asm.R7, asm.R10, -16, asm.DWord),
		}, index...), "without bounds"},
		"size without bounds": {code{
			asm.Mov.Reg(asm.R1, asm.R6), asm.Mov.Reg(asm.R2, asm.R7), asm.Mov.Imm(asm.R3, 0), asm.FnProbeRead.Call(),
		}, "size without bounds"},
		"uninitialized stack":    {code{asm.LoadMem(asm.R0, asm.R10, -8, asm.DWord)}, "not initialized"},
		"loop":                   {code{jump(asm.JEq, asm.R7, 0, -1)}, "back-edge"},
		"newer helper":           {code{asm.FnKtimeGetBootNs.Call()}, "not in the list of helpers"},
		"too long":               {slices.Repeat(code{bound}, maxInstructions), "exceed the limit"},
		"paths that differ":      {append(slices.Clone(paths), asm.StoreMem(asm.R6, 0, asm.R8, asm.DWord)), "gives up"},
		"paths that are covered": {slices.Repeat(code{jump(asm.JSet, asm.R7, 1, 1), asm.Mov.Imm(asm.R8, 1)}, 100), ""},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := verify(tt.code...)
			if tt.want == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, tt.want)
			}
		})
	}
}
