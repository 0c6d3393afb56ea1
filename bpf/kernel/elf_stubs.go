package kernel

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// Limits on what is read from an executable. For comparison, PostgreSQL has 11,000 relocations and 8 KiB
// of PLT stubs.
const (
	maxELFRelocations = 1 << 18
	maxPLTBytes       = 1 << 20
)

// Imported returns the index of an imported symbol, or 0 if there is none with that name.
func (m *Image) Imported(name string) int {
	return max(0, slices.IndexFunc(m.symbols, func(s elf.Sym64) bool {
		return elf.SectionIndex(s.Shndx) == elf.SHN_UNDEF && nameAt(m.names, s.Name) == name
	}))
}

// Exports reports whether the file defines a dynamic symbol with that name.
func (m *Image) Exports(name string) bool {
	return slices.ContainsFunc(m.symbols, func(s elf.Sym64) bool {
		return elf.SectionIndex(s.Shndx) != elf.SHN_UNDEF && nameAt(m.names, s.Name) == name
	})
}

// Stub returns the file offset of the procedure linkage table (PLT) entry for a library function. A
// uprobe there behaves like one at the start of the function.
func (m *Image) Stub(function string) (uint64, error) {
	symbol := m.Imported(function)
	if symbol == 0 {
		return 0, fmt.Errorf("the program does not import %s from a library", function)
	}

	slots, err := m.slots(symbol)
	if err != nil {
		return 0, err
	}

	jump := map[elf.Machine]func([]byte, uint64) uint64{
		elf.EM_X86_64:  jumpOnAMD64,
		elf.EM_AARCH64: jumpOnARM64,
	}[elf.Machine(m.head.Machine)]
	if jump == nil || int(m.head.Shstrndx) >= len(m.sections) {
		return 0, errors.New("the program is for another architecture, or has no section names")
	}

	text := m.sections[m.head.Shstrndx]
	names, err := table[byte](m.file, text.Off, text.Size, maxELFNameBytes)
	if err != nil {
		return 0, fmt.Errorf("read the section names: %w", err)
	}

	for _, name := range []string{".plt.sec", ".plt.got", ".plt"} {
		i := slices.IndexFunc(m.sections, func(s elf.Section64) bool { return nameAt(names, s.Name) == name })
		if i < 0 {
			continue
		}

		s := m.sections[i]
		code, err := table[byte](m.file, s.Off, s.Size, maxPLTBytes)
		if err != nil {
			return 0, fmt.Errorf("read its stubs: %w", err)
		}

		// Entries have 8, 16 or 24 bytes.
		for at := 0; at < len(code); at += 8 {
			if slot := jump(code[at:], s.Addr+uint64(at)); slot != 0 && slices.Contains(slots, slot) {
				return s.Off + uint64(at), nil
			}
		}
	}
	return 0, fmt.Errorf("the program calls %s without a PLT stub (-fno-plt)", function)
}

// slots returns the addresses at which the dynamic linker stores a symbol's address.
func (m *Image) slots(symbol int) ([]uint64, error) {
	var slots []uint64
	left := uint64(maxELFRelocations)
	for _, s := range m.sections {
		if elf.SectionType(s.Type) != elf.SHT_RELA || elf.SectionFlag(s.Flags)&elf.SHF_ALLOC == 0 {
			continue
		}

		relocations, err := table[elf.Rela64](m.file, s.Off, s.Size/uint64(binary.Size(elf.Rela64{})), left)
		if err != nil {
			return nil, fmt.Errorf("read its relocations: %w", err)
		}

		left -= uint64(len(relocations))
		for _, r := range relocations {
			// There is usually one slot, and more if the program takes the function's address.
			if int(elf.R_SYM64(r.Info)) == symbol && len(slots) < 8 {
				slots = append(slots, r.Off)
			}
		}
	}
	return slots, nil
}

// jumpOnAMD64 returns the slot through which a PLT stub jumps, or 0 if code is not a stub. It decodes
// "jmp *slot(%rip)", optionally preceded by "endbr64" and "bnd".
func jumpOnAMD64(code []byte, address uint64) uint64 {
	rest := bytes.TrimPrefix(bytes.TrimPrefix(code, []byte{0xf3, 0x0f, 0x1e, 0xfa}), []byte{0xf2})
	rest, jumps := bytes.CutPrefix(rest, []byte{0xff, 0x25})
	if !jumps || len(rest) < 4 {
		return 0
	}
	next := address + uint64(len(code)-len(rest)+4)
	return next + uint64(int32(binary.LittleEndian.Uint32(rest)))
}

// jumpOnARM64 is like jumpOnAMD64. It decodes "adrp x16, page; ldr x17, [x16, #offset]", optionally
// preceded by "bti c".
func jumpOnARM64(code []byte, address uint64) uint64 {
	if rest, marked := bytes.CutPrefix(code, []byte{0x5f, 0x24, 0x03, 0xd5}); marked {
		code = rest
		address = address + 4
	}
	if len(code) < 8 {
		return 0
	}

	adrp := binary.LittleEndian.Uint32(code)
	ldr := binary.LittleEndian.Uint32(code[4:])
	if adrp&0x9f00001f != 0x90000010 || ldr&0xffc003ff != 0xf9400211 {
		return 0
	}

	// The immediate is a signed 21-bit value: its high 19 bits start at bit 5, and its low 2 bits at bit
	// 29.
	pages := int64(int32(adrp<<8)>>13)<<2 | int64(adrp>>29&3)
	return address&^0xfff + uint64(pages<<12) + uint64(ldr>>10&0xfff)*8
}
