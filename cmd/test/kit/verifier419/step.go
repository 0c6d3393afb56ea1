package verifier419

import (
	"errors"
	"fmt"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/asm"
)

// maxOffset is BPF_MAX_VAR_OFF, the limit of what can be added to a pointer.
const maxOffset = 1 << 29

// step runs an instruction that has one successor.
func (v *verifier) step(s *state, ins *asm.Instruction) error {
	switch class := ins.OpCode.Class(); {
	case ins.IsBuiltinCall():
		return v.call(s, asm.BuiltinFunc(ins.Constant))
	case ins.IsLoadFromMap():
		if ins.Src != asm.PseudoMapFD {
			return errors.New("uses global data")
		}
		s.set(ins.Dst, value{kind: mapPointer, of: v.maps[ins.Reference()], number: exactly(0)})
	case class == asm.LdClass:
		s.set(ins.Dst, plain(exactly(uint64(ins.Constant))))
	case class == asm.LdXClass:
		if v.loadsPacket(s, ins) {
			s.use(int(ins.Src))
			s.set(ins.Dst, value{kind: packetPointer, number: exactly(0)})
			return nil
		}
		return s.runLoad(ins)
	case class.IsStore():
		return s.runStore(ins)
	case class.IsALU():
		return s.runArithmetic(ins)
	}
	return nil
}

// loadsPacket reports whether a load reads data or data_end of struct __sk_buff.
func (v *verifier) loadsPacket(s *state, ins *asm.Instruction) bool {
	const (
		data    = 76
		dataEnd = 80
	)
	return v.kind == ebpf.SchedCLS && s.registers[ins.Src].kind == contextPointer &&
		(ins.Offset == data || ins.Offset == dataEnd)
}

func (s *state) operand(ins *asm.Instruction) (value, error) {
	if ins.OpCode.Source() == asm.RegSource {
		return s.register(ins.Src)
	}
	return plain(exactly(uint64(ins.Constant))), nil
}

func (s *state) runArithmetic(ins *asm.Instruction) error {
	op := ins.OpCode.ALUOp()
	wide := ins.OpCode.Class() == asm.ALU64Class
	a := plain(anyNumber)
	b, err := s.operand(ins)
	if err == nil && op != asm.Mov {
		a, err = s.register(ins.Dst)
	}

	switch {
	case err != nil:
		return err
	case op == asm.Mov && wide:
		a = b
	case op == asm.Swap:
		a = plain(anyNumber)
	case a.kind == plainNumber && b.kind == plainNumber && wide:
		a.number = calculate(op, a.number, b.number)
	case a.kind == plainNumber && b.kind == plainNumber && op == asm.Mov:
		a.number = b.truncated(4)
	case a.kind == plainNumber && b.kind == plainNumber:
		a.number = calculate(op, a.truncated(4), b.truncated(4)).truncated(4)
	case !wide:
		return errors.New("32-bit arithmetic on a pointer")
	case op == asm.Sub && a.kind != plainNumber && b.kind != plainNumber:
		a = plain(anyNumber)
	case op == asm.Add && a.kind == plainNumber:
		a, err = move(op, b, a)
	default:
		a, err = move(op, a, b)
	}

	s.set(ins.Dst, a)
	return err
}

// move adds a number to a pointer, or subtracts it.
func move(op asm.ALUOp, p, by value) (value, error) {
	switch {
	case p.kind == entryOrNull:
		return p, errors.New("arithmetic on a pointer that may be NULL")
	case by.kind != plainNumber, p.kind == mapPointer, op != asm.Add && (op != asm.Sub || p.kind == stackPointer):
		return p, errors.New("this arithmetic is not allowed on a pointer")
	case by.signedLow <= -maxOffset || by.signedLow >= maxOffset:
		return p, errors.New("adds a number without bounds to a pointer")
	case !by.isConstant():
		p.number = calculate(op, p.number, by.number)
	case op == asm.Add:
		p.offset += int64(by.ones)
	default:
		p.offset -= int64(by.ones)
	}
	return p, nil
}

// reaches checks that size bytes at an offset from a pointer exist.
func (v value) reaches(offset, size int64) error {
	offset += v.offset
	switch v.kind {
	case contextPointer:
		if v.offset != 0 || !v.always(asm.JEq, 0) {
			return errors.New("uses a context pointer that was moved")
		}
	case stackPointer:
		if !v.isConstant() {
			return errors.New("uses the stack at a variable offset")
		}
		if offset < -stackSize || offset+size > 0 {
			return fmt.Errorf("%d bytes at %d are outside the stack", size, offset)
		}
	case entryPointer:
		if v.high >= maxOffset || offset+int64(v.low) < 0 || offset+int64(v.high)+size > int64(v.of.ValueSize) {
			return fmt.Errorf("%d bytes at %d plus up to %d are outside a value of %s", size, offset, v.high, v.of.Name)
		}
	case packetPointer:
	case entryOrNull:
		return errors.New("uses a pointer that may be NULL")
	default:
		return errors.New("uses a number or a map as a pointer")
	}
	return nil
}

// address returns the pointer of a load or store.
func (s *state) address(r asm.Register, ins *asm.Instruction) (value, error) {
	size := int64(ins.OpCode.Size().Sizeof())
	p, err := s.register(r)
	if err != nil {
		return p, err
	}
	if p.kind == stackPointer && (p.offset+int64(ins.Offset))%size != 0 {
		return p, errors.New("misaligned access to the stack")
	}
	return p, p.reaches(int64(ins.Offset), size)
}

func (s *state) runLoad(ins *asm.Instruction) error {
	size := ins.OpCode.Size().Sizeof()
	loaded := plain(anyNumber)
	p, err := s.address(ins.Src, ins)
	if err == nil && p.kind == stackPointer {
		loaded, err = s.fetch(p.offset+int64(ins.Offset), size)
	}
	if size < slotSize {
		loaded.number = loaded.truncated(size)
	}
	s.set(ins.Dst, loaded)
	return err
}

func (s *state) runStore(ins *asm.Instruction) error {
	stored := plain(anyNumber)
	p, err := s.address(ins.Dst, ins)
	if err == nil && ins.OpCode.Class() == asm.StXClass {
		stored, err = s.register(ins.Src)
	}
	if err != nil || p.kind != stackPointer {
		return err
	}
	return s.store(p.offset+int64(ins.Offset), ins.OpCode.Size().Sizeof(), stored)
}

// branch moves s past a conditional jump. It narrows the compared registers, but not their copies.
func (v *verifier) branch(s *state, ins *asm.Instruction, next, target int) error {
	a, errA := s.register(ins.Dst)
	b, errB := s.operand(ins)
	if err := errors.Join(errA, errB); err != nil {
		return err
	}

	op := ins.OpCode.JumpOp()
	immediate := ins.OpCode.Source() == asm.ImmSource
	s.pc = next
	if immediate && a.kind == plainNumber {
		if a.always(op, b.ones) {
			s.pc = target
			return nil
		}
		if a.always(opposite[op], b.ones) {
			return nil
		}
	}

	taken := s.clone()
	taken.pc = target
	v.pending = append(v.pending, taken)
	assume := func(s *state, op asm.JumpOp) {
		switch {
		case a.kind == entryOrNull && immediate && b.ones == 0 && (op == asm.JEq || op == asm.JNE):
			s.resolve(a, op == asm.JEq)
		case a.kind != plainNumber || b.kind != plainNumber:
		case b.isConstant():
			s.registers[ins.Dst].number = a.given(op, b.number)
		default:
			s.registers[ins.Src].number = b.given(mirrored[op], a.number)
			s.registers[ins.Dst].number = a.given(op, b.number)
		}
	}
	assume(taken, op)
	assume(s, opposite[op])
	return nil
}
