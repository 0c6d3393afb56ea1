package verifier419

import (
	"errors"
	"fmt"
	"slices"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/asm"
)

type valueKind uint8

const (
	unset valueKind = iota
	plainNumber
	contextPointer
	stackPointer
	mapPointer
	entryPointer
	entryOrNull
	packetPointer
)

// value is the content of a register. A pointer is at offset plus number.
type value struct {
	number
	kind   valueKind
	offset int64
	of     *ebpf.MapSpec
	// lookup is the same in all copies of an entryOrNull.
	lookup int
}

func plain(n number) value { return value{kind: plainNumber, number: n} }

func (v *value) covers(o *value) bool {
	return v.kind == unset || v.kind == o.kind && v.offset == o.offset && v.of == o.of && v.includes(o.number)
}

// The states of a byte on the stack. A number that is stored there keeps no bounds, unless it is 0.
const (
	byteUnset = iota
	byteAny
	byteZero
	bytePointer
)

const (
	slotSize  = 8
	stackSize = 512
	firstSlot = int(asm.R10) + 1
)

type slot struct {
	bytes   [slotSize]uint8
	pointer *value
}

// places is a set of registers and, from firstSlot on, of stack slots.
type places [firstSlot + stackSize/slotSize]bool

// state is what holds at one instruction of a path.
type state struct {
	pc        int
	registers [firstSlot]value
	stack     []slot
	// previous is the path's last checkpoint, and written has the places that were overwritten since.
	previous *state
	written  places
	// needed has the places of a checkpoint that a later instruction reads.
	needed places
}

func (s *state) clone() *state {
	c := *s
	c.stack = slices.Clone(s.stack)
	return &c
}

func (s *state) checkpoint() *state {
	s.previous = s.clone()
	s.written = places{}
	return s.previous
}

// use marks a place as needed in all checkpoints since it was written.
func (s *state) use(place int) {
	for ; s.previous != nil && !s.written[place] && !s.previous.needed[place]; s = s.previous {
		s.previous.needed[place] = true
	}
}

func (s *state) inheritReads(from *state) {
	for place, needed := range from.needed {
		if needed {
			s.use(place)
		}
	}
}

// covers reports whether all that is safe after this checkpoint is also safe after o.
func (s *state) covers(o *state) bool {
	for r := range s.registers {
		if s.needed[r] && !s.registers[r].covers(&o.registers[r]) {
			return false
		}
	}
	if len(s.stack) > len(o.stack) {
		return false
	}

	for i := range s.stack {
		if s.needed[firstSlot+i] && !s.stack[i].covers(&o.stack[i]) {
			return false
		}
	}
	return true
}

func (s *slot) covers(o *slot) bool {
	for i, b := range s.bytes {
		if b != byteUnset && b != o.bytes[i] && (b != byteAny || o.bytes[i] != byteZero) {
			return false
		}
	}
	return s.pointer == nil || o.pointer != nil && s.pointer.covers(o.pointer)
}

func (s *state) register(r asm.Register) (value, error) {
	if s.registers[r].kind == unset {
		return value{}, fmt.Errorf("%v is not initialized", r)
	}
	s.use(int(r))
	return s.registers[r], nil
}

func (s *state) set(r asm.Register, v value) {
	s.registers[r] = v
	s.written[r] = true
}

// resolve gives all copies of a lookup's result their meaning after a comparison with 0.
func (s *state) resolve(result value, isNull bool) {
	known := value{kind: entryPointer, of: result.of, number: exactly(0)}
	if isNull {
		known = plain(exactly(0))
	} else if result.of.InnerMap != nil {
		known.kind = mapPointer
		known.of = result.of.InnerMap
	}

	for r := range s.registers {
		if s.registers[r] == result {
			s.registers[r] = known
		}
	}

	for i, slot := range s.stack {
		if slot.pointer != nil && *slot.pointer == result {
			s.stack[i].pointer = &known
		}
	}
}

// locate returns the slot and the byte for an offset from the frame pointer.
func locate(offset int64) (slot, b int) { return int(-offset-1) / slotSize, int(-offset-1) % slotSize }

func (s *state) store(offset int64, size int, v value) error {
	i, _ := locate(offset)
	for len(s.stack) <= i {
		s.stack = append(s.stack, slot{})
	}

	content := uint8(byteAny)
	s.stack[i].pointer = nil
	if v.kind != plainNumber {
		if size != slotSize {
			return errors.New("stores a part of a pointer")
		}
		content = bytePointer
		s.stack[i].pointer = new(v)
	} else if v.always(asm.JEq, 0) {
		content = byteZero
	}

	for at := range int64(size) {
		_, b := locate(offset + at)
		s.stack[i].bytes[b] = content
	}

	s.written[firstSlot+i] = size == slotSize
	return nil
}

func (s *state) fetch(offset int64, size int) (value, error) {
	v := plain(exactly(0))
	for at := range int64(size) {
		i, b := locate(offset + at)
		if i >= len(s.stack) || s.stack[i].bytes[b] == byteUnset {
			return value{}, fmt.Errorf("reads the stack at %d, which is not initialized", offset+at)
		}

		s.use(firstSlot + i)
		switch content := s.stack[i].bytes[b]; {
		case content == bytePointer && (size != slotSize || s.stack[i].pointer == nil):
			return value{}, errors.New("reads a part of a pointer")
		case content == bytePointer:
			return *s.stack[i].pointer, nil
		case content == byteAny:
			v = plain(anyNumber)
		}
	}
	return v, nil
}
