// Package verifier419 checks BPF programs against the rules of the verifier in Linux 4.19, without that kernel.
//
// It walks each path as kernel/bpf/verifier.c does for a privileged user, and so also predicts how many instructions
// the kernel processes. It does not check offsets in contexts and packets, and rejects BPF-to-BPF calls.
// Only tests import it.
package verifier419

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/asm"
	"github.com/cilium/ebpf/btf"
)

// The limits of one program.
const (
	maxInstructions = 4096
	maxProcessed    = 131072
	maxPending      = 1024 // branches that wait for their turn
)

// A program must leave room for later changes, and for vendors' changes to the verifier.
const (
	instructionBudget = maxInstructions * 9 / 10
	processedBudget   = maxProcessed * 3 / 4
)

// Cost is what a program uses of the limits.
type Cost struct{ Instructions, Processed int }

// Check fails a test unless Linux 4.19 would load all maps and programs, with room below its limits.
func Check(t testing.TB, spec *ebpf.CollectionSpec) {
	t.Helper()
	for name, m := range spec.Maps {
		if err := checkMap(name, m); err != nil {
			t.Errorf("map %s: %v", name, err)
		}
	}

	for _, name := range slices.Sorted(maps.Keys(spec.Programs)) {
		switch cost, err := Verify(spec.Programs[name], spec.Maps); {
		case err != nil:
			t.Errorf("%s: %+v: %v", name, cost, err)
		case cost.Instructions > instructionBudget || cost.Processed > processedBudget:
			t.Errorf("%s: %+v exceeds %+v; split the program", name, cost, Cost{instructionBudget, processedBudget})
		default:
			t.Logf("%s: %+v", name, cost)
		}
	}
}

func checkMap(name string, m *ebpf.MapSpec) error {
	const maxPerCPUValue = 32 << 10
	switch {
	case strings.HasPrefix(name, "."):
		return errors.New("global data is too new")
	case m.Type > ebpf.ReusePortSockArray:
		return fmt.Errorf("the type %s is too new", m.Type)
	case m.Type == ebpf.PerCPUArray && m.ValueSize > maxPerCPUValue:
		return fmt.Errorf("%d bytes for each CPU exceed the limit of %d", m.ValueSize, maxPerCPUValue)
	}
	return nil
}

// Verify returns the cost of a program, or the first reason why Linux 4.19 rejects it.
func Verify(p *ebpf.ProgramSpec, maps map[string]*ebpf.MapSpec) (Cost, error) {
	size := int(p.Instructions.Size() / asm.InstructionSize)
	v := &verifier{
		kind: p.Type, maps: maps, code: make([]*asm.Instruction, size),
		compared: make([]bool, size+1), seen: make([][]*state, size),
	}
	err := v.load(p.Instructions)
	if err == nil {
		err = v.checkFlow()
	}

	if err == nil {
		err = v.walk()
	}
	if err == nil && size > maxInstructions {
		err = fmt.Errorf("%d instructions exceed the limit of %d", size, maxInstructions)
	}
	return Cost{Instructions: size, Processed: v.processed}, err
}

type verifier struct {
	kind ebpf.ProgramType
	maps map[string]*ebpf.MapSpec
	// The next three are indexed as by the kernel, for which a load of 64 bits is two instructions.
	code []*asm.Instruction
	// compared marks where a path ends if one of the states in seen covers its own.
	compared []bool
	seen     [][]*state

	pending   []*state
	processed int
	lookups   int
}

func (v *verifier) load(code asm.Instructions) error {
	for i := code.Iterate(); i.Next(); {
		v.code[i.Offset] = i.Ins
		switch op := i.Ins.OpCode; {
		case i.Ins.IsFunctionCall():
			return v.errorAt(int(i.Offset), errors.New("a function is not inlined"))
		case btf.CORERelocationMetadata(i.Ins) != nil:
			return v.errorAt(int(i.Offset), errors.New("a relocation needs the kernel's BTF"))
		case op.Class() == asm.Jump32Class, op.Mode() == asm.MemSXMode,
			op.Mode() == asm.AtomicMode && op.AtomicOp() != asm.AddAtomic,
			op.Class() == asm.ALUClass && op.ALUOp() == asm.ArSh:
			return v.errorAt(int(i.Offset), errors.New("the instruction is too new"))
		}
	}
	return nil
}

// errorAt names an instruction and the last line of source code before it.
func (v *verifier) errorAt(pc int, err error) error {
	for i := pc; i >= 0; i-- {
		if v.code[i] == nil {
			continue
		}
		if line, ok := v.code[i].Source().(*btf.Line); ok && line.LineNumber() > 0 {
			return fmt.Errorf("insn %d (%v) near %s:%d: %w", pc, v.code[pc], line.FileName(), line.LineNumber(), err)
		}
	}
	return fmt.Errorf("insn %d (%v): %w", pc, v.code[pc], err)
}

// successors returns the instructions that can follow one. The target of a conditional jump is the second.
func (v *verifier) successors(pc int) []int {
	ins := v.code[pc]
	next := pc + int(ins.Size()/asm.InstructionSize)
	switch ins.OpCode.JumpOp() {
	case asm.InvalidJumpOp, asm.Call:
		return []int{next}
	case asm.Exit:
		return nil
	case asm.Ja:
		return []int{next + int(ins.Offset)}
	}
	return []int{next, next + int(ins.Offset)}
}

// checkFlow rejects loops and unreachable code, and marks where states are compared.
func (v *verifier) checkFlow() error {
	open := make([]bool, len(v.code))
	done := make([]bool, len(v.code))
	var visit func(pc int) error
	visit = func(pc int) error {
		open[pc] = true
		targets := v.successors(pc)
		for _, next := range targets {
			switch {
			case next < 0 || next >= len(v.code) || v.code[next] == nil:
				return v.errorAt(pc, errors.New("jump out of range"))
			case open[next]:
				return v.errorAt(pc, fmt.Errorf("back-edge to insn %d", next))
			case !done[next]:
				if err := visit(next); err != nil {
					return err
				}
			}
		}

		if op := v.code[pc].OpCode.JumpOp(); len(targets) > 1 {
			v.compared[pc] = true
			v.compared[targets[1]] = true
		} else if op == asm.Call || op == asm.Ja {
			v.compared[pc+1] = true
		}

		open[pc] = false
		done[pc] = true
		return nil
	}
	if err := visit(0); err != nil {
		return err
	}

	for pc, ins := range v.code {
		if ins != nil && !done[pc] {
			return v.errorAt(pc, errors.New("unreachable"))
		}
	}
	return nil
}

func (v *verifier) walk() error {
	first := &state{}
	first.registers[asm.R1] = value{kind: contextPointer, number: exactly(0)}
	first.registers[asm.R10] = value{kind: stackPointer, number: exactly(0)}
	for v.pending = []*state{first}; len(v.pending) > 0; {
		s := v.pending[len(v.pending)-1]
		v.pending = v.pending[:len(v.pending)-1]
		if err := v.follow(s); err != nil {
			return v.errorAt(s.pc, err)
		}
	}
	return nil
}

// follow runs one path to its end, and leaves the other side of each branch in pending.
func (v *verifier) follow(s *state) error {
	for {
		v.processed++
		if v.processed > maxProcessed {
			return fmt.Errorf("the verifier gives up after %d instructions", maxProcessed)
		}

		if len(v.pending) > maxPending {
			return fmt.Errorf("more than %d branches are pending", maxPending)
		}
		if v.compared[s.pc] && v.isCovered(s) {
			return nil
		}
		ins := v.code[s.pc]
		targets := v.successors(s.pc)
		if len(targets) == 0 {
			_, err := s.register(asm.R0)
			return err
		}
		if len(targets) > 1 {
			if err := v.branch(s, ins, targets[0], targets[1]); err != nil {
				return err
			}
			continue
		}
		if err := v.step(s, ins); err != nil {
			return err
		}
		s.pc = targets[0]
	}
}

// isCovered reports whether an earlier path has verified what follows. Otherwise it saves the state for later paths.
func (v *verifier) isCovered(s *state) bool {
	for i := len(v.seen[s.pc]) - 1; i >= 0; i-- {
		if earlier := v.seen[s.pc][i]; earlier.covers(s) {
			s.inheritReads(earlier)
			return true
		}
	}
	v.seen[s.pc] = append(v.seen[s.pc], s.checkpoint())
	return false
}
