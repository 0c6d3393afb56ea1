package kerneltest

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
)

// Library has the parts of a shared library that package kernel reads.
type Library struct {
	Head     elf.Header64
	Segments [2]elf.Prog64
	Sections [3]elf.Section64
	Symbols  []elf.Sym64
	Names    string
}

// NewLibrary has SSL_read at 0x5010 of memory, which is 0x1010 of the file, SSL_write after it, an
// SSL_free of another library and an object SSL_data.
func NewLibrary() *Library {
	function := func(name uint32, section uint16, at uint64) elf.Sym64 {
		return elf.Sym64{Name: name, Info: elf.ST_INFO(elf.STB_GLOBAL, elf.STT_FUNC), Shndx: section, Value: at}
	}
	return &Library{
		Head: elf.Header64{
			Ident: [elf.EI_NIDENT]byte{0x7f, 'E', 'L', 'F', byte(elf.ELFCLASS64), byte(elf.ELFDATA2LSB), byte(elf.EV_CURRENT)},
			Phnum: 2, Shnum: 3,
		},
		Segments: [2]elf.Prog64{
			{Type: uint32(elf.PT_LOAD), Flags: uint32(elf.PF_R | elf.PF_X), Filesz: 0x900, Memsz: 0x900},
			{Type: uint32(elf.PT_LOAD), Flags: uint32(elf.PF_R | elf.PF_X), Off: 0x1000, Vaddr: 0x5000, Filesz: 0x100, Memsz: 0x100},
		},
		Sections: [3]elf.Section64{{}, {Type: uint32(elf.SHT_DYNSYM), Link: 2}, {Type: uint32(elf.SHT_STRTAB)}},
		Symbols: []elf.Sym64{
			{}, function(1, 9, 0x5010), function(10, 9, 0x5020), function(20, 0, 0), function(29, 9, 0x5030),
			{Name: 36, Info: elf.ST_INFO(elf.STB_GLOBAL, elf.STT_OBJECT), Shndx: 9, Value: 0x5040},
		},
		Names: "\x00SSL_read\x00SSL_write\x00SSL_free\x00strlen\x00SSL_data\x00",
	}
}

// File encodes the library. If modify is not nil, it runs after the offsets are assigned.
func (l *Library) File(modify func(*Library)) *bytes.Reader {
	at := uint64(binary.Size(l.Head))
	for _, part := range []struct {
		offset *uint64
		size   int
	}{
		{&l.Head.Phoff, binary.Size(l.Segments)}, {&l.Head.Shoff, binary.Size(l.Sections)},
		{&l.Sections[1].Off, binary.Size(l.Symbols)}, {&l.Sections[2].Off, len(l.Names)},
	} {
		*part.offset = at
		at += uint64(part.size)
	}

	l.Sections[1].Size = uint64(binary.Size(l.Symbols))
	l.Sections[2].Size = uint64(len(l.Names))
	if modify != nil {
		modify(l)
	}

	var b bytes.Buffer
	for _, part := range []any{l.Head, l.Segments, l.Sections, l.Symbols, []byte(l.Names)} {
		_ = binary.Write(&b, binary.LittleEndian, part) // all parts have fixed sizes
	}
	return bytes.NewReader(b.Bytes())
}
