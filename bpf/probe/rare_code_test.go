package probe

import (
	"math"
	"slices"
	"testing"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/asm"
	"github.com/stretchr/testify/require"
)

func branchBy(op asm.JumpOp, offset int16) asm.Instruction {
	return asm.Instruction{OpCode: op.Op(asm.ImmSource), Offset: offset}
}

func rareMark() asm.Instructions { return asm.Instructions{branchBy(asm.Ja, 0), branchBy(asm.Ja, 0)} }

func TestRareCodeMovesToTheEnd(t *testing.T) {
	rare := asm.LoadImm(asm.R0, 1, asm.DWord)
	usual := asm.Add.Imm(asm.R0, 2)

	for name, c := range map[string]struct {
		branch asm.JumpOp
		want   asm.Instructions
	}{
		"reversed branch": {asm.JGT, asm.Instructions{
			branchBy(asm.JLE, 2), usual, asm.Return(), rare, branchBy(asm.Ja, -5),
		}},
		"branch without an opposite": {asm.JSet, asm.Instructions{
			branchBy(asm.JSet, 1), branchBy(asm.Ja, 2), usual, asm.Return(), rare, branchBy(asm.Ja, -5),
		}},
	} {
		t.Run(name, func(t *testing.T) {
			function := slices.Concat(asm.Instructions{branchBy(c.branch, 4)}, rareMark(), asm.Instructions{rare, usual, asm.Return()})

			arranged, err := arrangeFunction(function)
			require.NoError(t, err)
			require.Equal(t, c.want, arranged)
		})
	}
}

func TestRareCodeThatNoJumpReachesIsRejected(t *testing.T) {
	usual := slices.Repeat(asm.Instructions{asm.Add.Imm(asm.R0, 1)}, math.MaxInt16)
	function := slices.Concat(asm.Instructions{branchBy(asm.JEq, 2)}, rareMark(), usual, asm.Instructions{asm.Return()})

	_, err := arrangeFunction(function)
	require.ErrorContains(t, err, "too long")
}

func TestMovingRareCodeChangesNoPath(t *testing.T) {
	for file, before := range compiledObjects(t) {
		after := before.Copy()
		require.NoError(t, moveRareCode(after))

		for name, program := range before.Programs {
			compiled := splitFunctions(program.Instructions)
			arranged := splitFunctions(after.Programs[name].Instructions)
			require.Len(t, arranged, len(compiled))

			for i, function := range compiled {
				require.False(t, hasRareMark(arranged[i]), "%s: %s", file, function[0].Symbol())
				requireSamePaths(t, function, arranged[i])
			}
		}
	}
}

// Linux 4.19 must get the instructions that TestProgramsSuitLinux419 checks.
func TestOnlyNewerKernelsHaveRareCode(t *testing.T) {
	for object, want := range map[string]bool{
		"core": true, "socket_x86": true, "socket_arm64": true,
		"legacy_x86": false, "legacy_arm64": false, "outcome_x86": false, "outcome_arm64": false,
	} {
		spec, err := ebpf.LoadCollectionSpec("query_" + object + "_bpfel.o")
		require.NoError(t, err)

		marked := false
		for _, program := range spec.Programs {
			marked = marked || hasRareMark(program.Instructions)
		}

		require.Equal(t, want, marked, object)
	}
}

// codeByOffset is a function as its jumps address it.
type codeByOffset []*asm.Instruction

func byOffset(function asm.Instructions) codeByOffset {
	code := make(codeByOffset, function.Size()/asm.InstructionSize)
	for it := function.Iterate(); it.Next(); {
		code[it.Offset] = it.Ins
	}

	return code
}

// skipGotos returns the offset at which something other than an unconditional jump runs next.
func (code codeByOffset) skipGotos(at int) int {
	for isGoto(*code[at]) {
		at += 1 + int(code[at].Offset)
	}

	return at
}

// takes reports whether a branch is taken for two numbers.
func takes(op asm.JumpOp, a, b int64) bool {
	ua := uint64(a)
	ub := uint64(b)

	return map[asm.JumpOp]bool{
		asm.JEq: a == b, asm.JNE: a != b, asm.JSet: a&b != 0,
		asm.JGT: ua > ub, asm.JGE: ua >= ub, asm.JLT: ua < ub, asm.JLE: ua <= ub,
		asm.JSGT: a > b, asm.JSGE: a >= b, asm.JSLT: a < b, asm.JSLE: a <= b,
	}[op]
}

// successor returns the offset that follows an instruction, if a branch there compares a with b.
func (code codeByOffset) successor(at int, a, b int64) int {
	in := *code[at]
	if isBranch(in) && takes(in.OpCode.JumpOp(), a, b) {
		at += int(in.Offset)
	}

	return code.skipGotos(at + int(in.Width()))
}

// withoutDirection removes from a branch what the order of the blocks may change.
func withoutDirection(in asm.Instruction) asm.Instruction {
	if isBranch(in) {
		in.OpCode = in.OpCode.SetJumpOp(asm.JEq)
		in.Offset = 0
	}

	return in
}

// requireSamePaths walks two functions side by side, with each outcome of each comparison.
func requireSamePaths(t *testing.T, compiled, arranged asm.Instructions) {
	t.Helper()

	name := compiled[0].Symbol()
	before := byOffset(compiled)
	after := byOffset(arranged)
	require.Equal(t, name, arranged[0].Symbol())

	seen := map[[2]int]bool{}
	pending := [][2]int{{before.skipGotos(0), after.skipGotos(0)}}

	for len(pending) > 0 {
		at := pending[len(pending)-1]
		pending = pending[:len(pending)-1]

		if seen[at] {
			continue
		}

		seen[at] = true
		in := *before[at[0]]

		if withoutDirection(in) != withoutDirection(*after[at[1]]) {
			t.Fatalf("%s: %v at %d became %v at %d", name, in, at[0], *after[at[1]], at[1])
		}

		if isExit(in) {
			continue
		}

		for _, n := range [][2]int64{{1, 1}, {1, 2}, {2, 1}, {-1, 1}, {1, -1}} {
			pending = append(pending, [2]int{before.successor(at[0], n[0], n[1]), after.successor(at[1], n[0], n[1])})
		}
	}
}
