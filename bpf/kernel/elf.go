package kernel

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
)

// Limits on the ELF tables that are read. For comparison, OpenSSL's libssl has 30 sections and 1,000
// symbols with 20 KiB of names.
const (
	maxELFHeaders   = 1 << 10
	maxELFSymbols   = 1 << 16
	maxELFNameBytes = 4 << 20
)

// Image is a program or a shared library, as the dynamic linker sees it.
//
// The file comes from a container and is untrusted. Package debug/elf is documented as unsuitable for
// such files: it reads sections of any size, and copies a name for each symbol that refers to it.
type Image struct {
	file     io.ReaderAt
	head     elf.Header64
	sections []elf.Section64
	segments []elf.Prog64
	symbols  []elf.Sym64
	names    []byte // the string table of the symbols
}

// ReadImage reads the headers and dynamic symbols of a 64-bit ELF file.
func ReadImage(file io.ReaderAt) (*Image, error) {
	head, err := table[elf.Header64](file, 0, 1, 1)
	if err != nil {
		return nil, err
	}

	h := head[0]
	if string(h.Ident[:elf.EI_VERSION]) != elf.ELFMAG+string([]byte{byte(elf.ELFCLASS64), byte(elf.ELFDATA2LSB)}) {
		return nil, errors.New("not a 64-bit library")
	}

	sections, err := table[elf.Section64](file, h.Shoff, uint64(h.Shnum), maxELFHeaders)
	if err != nil {
		return nil, fmt.Errorf("read its sections: %w", err)
	}

	segments, err := table[elf.Prog64](file, h.Phoff, uint64(h.Phnum), maxELFHeaders)
	if err != nil {
		return nil, fmt.Errorf("read its segments: %w", err)
	}

	i := slices.IndexFunc(sections, func(s elf.Section64) bool { return elf.SectionType(s.Type) == elf.SHT_DYNSYM })
	if i < 0 || int(sections[i].Link) >= len(sections) {
		return nil, errors.New("the library exports no symbols")
	}

	symbols, err := table[elf.Sym64](file, sections[i].Off, sections[i].Size/elf.Sym64Size, maxELFSymbols)
	if err != nil {
		return nil, fmt.Errorf("read its symbols: %w", err)
	}

	text := sections[sections[i].Link]
	names, err := table[byte](file, text.Off, text.Size, maxELFNameBytes)
	if err != nil {
		return nil, fmt.Errorf("read the symbol names: %w", err)
	}
	return &Image{file, h, sections, segments, symbols, names}, nil
}

// Functions returns the file offsets of a shared library's exported functions whose names start with
// prefix.
func Functions(file io.ReaderAt, prefix string) (map[string]uint64, error) {
	m, err := ReadImage(file)
	if err != nil {
		return nil, err
	}

	found := map[string]uint64{}
	for _, s := range m.symbols {
		name := nameAt(m.names, s.Name)
		defined := elf.ST_TYPE(s.Info) == elf.STT_FUNC && elf.SectionIndex(s.Shndx) != elf.SHN_UNDEF
		if !defined || name == "" || !strings.HasPrefix(name, prefix) {
			continue
		}
		for _, p := range m.segments {
			if elf.ProgType(p.Type) == elf.PT_LOAD && elf.ProgFlag(p.Flags)&elf.PF_X != 0 && s.Value >= p.Vaddr &&
				s.Value-p.Vaddr < p.Filesz {
				found[name] = s.Value - p.Vaddr + p.Off
			}
		}
	}
	return found, nil
}

// nameAt returns the name at an offset in a string table, or "" if it has 64 or more characters.
func nameAt(names []byte, at uint32) string {
	if int64(at) >= int64(len(names)) {
		return ""
	}
	name, _, ended := bytes.Cut(names[at:min(len(names), int(at)+64)], []byte{0})
	if !ended {
		return ""
	}
	return string(name)
}

// table reads n entries at a file offset. It fails if n exceeds the limit.
func table[T any](file io.ReaderAt, at, n, limit uint64) ([]T, error) {
	if n > limit || at > math.MaxInt64 {
		return nil, fmt.Errorf("implausible table of %d entries at %#x", n, at)
	}
	entries := make([]T, n)
	if err := binary.Read(io.NewSectionReader(file, int64(at), math.MaxInt64), binary.LittleEndian, entries); err != nil {
		return nil, err
	}
	return entries, nil
}
