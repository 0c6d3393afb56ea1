package probe

import (
	"fmt"
	"math"
	"slices"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/asm"
)

// moveRareCode moves the code behind each unlikely() of headers/query.h to the end of its function.
//
// The BPF back end of clang cannot reverse a branch, so it leaves such code in place, and an ordinary statement would
// jump over it. A server evicts the programs from the caches and the branch predictor between two statements. Each of
// those jumps then costs a miss, whereas a branch that is never taken costs almost nothing.
func moveRareCode(spec *ebpf.CollectionSpec) error {
	for name, program := range spec.Programs {
		var all asm.Instructions

		for _, function := range splitFunctions(program.Instructions) {
			arranged, err := arrangeFunction(function)
			if err != nil {
				return fmt.Errorf("arrange %s of %s: %w", function[0].Symbol(), name, err)
			}

			all = append(all, arranged...)
		}

		program.Instructions = all
	}

	return nil
}

func splitFunctions(instructions asm.Instructions) []asm.Instructions {
	var functions []asm.Instructions

	start := 0
	for end := 1; end <= len(instructions); end++ {
		if end == len(instructions) || instructions[end].Symbol() != "" {
			functions = append(functions, instructions[start:end])
			start = end
		}
	}

	return functions
}

// basicBlock is a sequence of instructions that is entered only at its start.
type basicBlock struct {
	// code omits unconditional jumps.
	code asm.Instructions
	// target is where the branch that ends the code leads, if there is one. Otherwise execution continues with next,
	// which is nil after an exit.
	target, next *basicBlock
	rare         bool
}

func arrangeFunction(function asm.Instructions) (asm.Instructions, error) {
	if !hasRareMark(function) {
		return function, nil
	}

	entry := splitBlocks(function)
	order := flowOrder(entry, func(b *basicBlock) bool { return !b.rare })

	placed := map[*basicBlock]bool{}
	for _, b := range order {
		placed[b] = true
	}

	for _, b := range flowOrder(entry, func(*basicBlock) bool { return true }) {
		if !placed[b] {
			order = append(order, b)
		}
	}

	return joinBlocks(order)
}

func isGoto(in asm.Instruction) bool { return in.OpCode == asm.Ja.Op(asm.ImmSource) }

func isBranch(in asm.Instruction) bool {
	return in.OpCode.Class().IsJump() && !isGoto(in) && !isExit(in) && in.OpCode.JumpOp() != asm.Call
}

func isExit(in asm.Instruction) bool { return in.OpCode.JumpOp() == asm.Exit }

func isNop(in asm.Instruction) bool { return isGoto(in) && in.Offset == 0 }

// hasRareMark looks for two jumps to the next instruction. The compiler emits single ones by itself.
func hasRareMark(code asm.Instructions) bool {
	for i := 1; i < len(code); i++ {
		if isNop(code[i-1]) && isNop(code[i]) {
			return true
		}
	}

	return false
}

// endsBlock reports whether the instruction after this one may not be the next to run.
func endsBlock(in asm.Instruction) bool {
	return isBranch(in) || isExit(in) || isGoto(in) && !isNop(in)
}

// splitBlocks returns the first block of a function.
func splitBlocks(function asm.Instructions) *basicBlock {
	blocks := map[int]*basicBlock{0: {}} // by offset
	for it := function.Iterate(); it.Next(); {
		if endsBlock(*it.Ins) {
			after := int(it.Offset) + 1
			blocks[after] = &basicBlock{}
			blocks[after+int(it.Ins.Offset)] = &basicBlock{}
		}
	}

	start := 0
	current := blocks[0]
	for it := function.Iterate(); it.Next(); {
		in := *it.Ins
		after := int(it.Offset + it.Ins.Width())
		if !isGoto(in) {
			current.code = append(current.code, in)
		}

		following := blocks[after]
		if following == nil {
			continue
		}

		switch {
		case isBranch(in):
			current.target = blocks[after+int(in.Offset)]
			current.next = following
		case isGoto(in):
			current.next = blocks[after+int(in.Offset)]
		case !isExit(in):
			current.next = following
		}

		current.rare = hasRareMark(function[start : it.Index+1])
		start = it.Index + 1
		current = following
	}

	// The first instruction has the function's name and type.
	if isGoto(function[0]) {
		blocks[0].code = slices.Insert(blocks[0].code, 0, asm.Instruction{OpCode: function[0].OpCode, Metadata: function[0].Metadata})
	}

	return blocks[0]
}

// flowOrder returns entry and the blocks that it reaches through admitted ones, in reverse postorder. Only a loop then
// leads backward, and never without a jump, which Linux 5.10 would reject.
func flowOrder(entry *basicBlock, admits func(*basicBlock) bool) []*basicBlock {
	var order []*basicBlock
	var visit func(*basicBlock)

	seen := map[*basicBlock]bool{}
	visit = func(b *basicBlock) {
		seen[b] = true

		for _, successor := range []*basicBlock{b.target, b.next} {
			if successor != nil && !seen[successor] && admits(successor) {
				visit(successor)
			}
		}

		order = append(order, b)
	}

	visit(entry)
	slices.Reverse(order)

	return order
}

var oppositeBranches = map[asm.JumpOp]asm.JumpOp{
	asm.JEq: asm.JNE, asm.JGT: asm.JLE, asm.JGE: asm.JLT, asm.JSGT: asm.JSLE, asm.JSGE: asm.JSLT,
	asm.JNE: asm.JEq, asm.JLE: asm.JGT, asm.JLT: asm.JGE, asm.JSLE: asm.JSGT, asm.JSLT: asm.JSGE,
}

// precede reverses the block's branch if that leads to the block that follows.
func (b *basicBlock) precede(following *basicBlock) {
	if b.target == nil || b.target != following {
		return
	}

	branch := &b.code[len(b.code)-1]

	opposite, exists := oppositeBranches[branch.OpCode.JumpOp()]
	if exists {
		branch.OpCode = branch.OpCode.SetJumpOp(opposite)
		b.target, b.next = b.next, b.target
	}
}

// joinBlocks returns the code of the blocks, with the jumps that their order needs.
func joinBlocks(order []*basicBlock) (asm.Instructions, error) {
	var code asm.Instructions

	starts := map[*basicBlock]int{}  // by index in code, like the keys of targets
	targets := map[int]*basicBlock{} // of jumps

	for i, b := range order {
		var following *basicBlock
		if i+1 < len(order) {
			following = order[i+1]
		}

		b.precede(following)
		starts[b] = len(code)
		code = append(code, b.code...)

		if b.target != nil {
			targets[len(code)-1] = b.target
		}

		if b.next != nil && b.next != following {
			targets[len(code)] = b.next
			code = append(code, asm.Instruction{OpCode: asm.Ja.Op(asm.ImmSource)})
		}
	}

	offsets := make([]int, len(code))
	for it := code.Iterate(); it.Next(); {
		offsets[it.Index] = int(it.Offset)
	}

	for jump, target := range targets {
		distance := offsets[starts[target]] - offsets[jump] - 1
		if distance < math.MinInt16 || distance > math.MaxInt16 {
			return nil, fmt.Errorf("a jump over %d instructions is too long", distance)
		}

		code[jump].Offset = int16(distance)
	}

	return code, nil
}
