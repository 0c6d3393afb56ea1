package kernel

import (
	"debug/elf"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

func TestFunctionsOfALibraryAreFoundInItsFile(t *testing.T) {
	found, err := Functions(kerneltest.NewLibrary().File(nil), "SSL_")
	require.NoError(t, err)
	require.Equal(t, map[string]uint64{"SSL_read": 0x1010, "SSL_write": 0x1020}, found)
}

func TestInvalidLibraryAllocatesLittle(t *testing.T) {
	for name, c := range map[string]struct {
		spoil func(*kerneltest.Library)
		says  string
	}{
		"symbols without end":       {func(l *kerneltest.Library) { l.Sections[1].Size = 1 << 40 }, "read its symbols"},
		"names without end":         {func(l *kerneltest.Library) { l.Sections[2].Size = 1 << 40 }, "read the symbol names"},
		"sections without end":      {func(l *kerneltest.Library) { l.Head.Shnum = math.MaxUint16 }, "read its sections"},
		"segments without end":      {func(l *kerneltest.Library) { l.Head.Phnum = math.MaxUint16 }, "read its segments"},
		"symbols beyond every file": {func(l *kerneltest.Library) { l.Sections[1].Off = math.MaxUint64 }, "read its symbols"},
		"symbols beyond this file":  {func(l *kerneltest.Library) { l.Sections[1].Off = math.MaxInt64 }, "read its symbols"},
		"names of no section":       {func(l *kerneltest.Library) { l.Sections[1].Link = 3 }, "exports no symbols"},
		"no symbols":                {func(l *kerneltest.Library) { l.Sections[1].Type = 0 }, "exports no symbols"},
		"32 bits": {
			func(l *kerneltest.Library) { l.Head.Ident[elf.EI_CLASS] = byte(elf.ELFCLASS32) }, "not a 64-bit library",
		},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := Functions(kerneltest.NewLibrary().File(c.spoil), "SSL_")
			require.ErrorContains(t, err, c.says)
		})
	}

	_, err := Functions(strings.NewReader("#!/bin/sh"), "SSL_")
	require.Error(t, err)
	l := kerneltest.NewLibrary()
	l.Symbols[1].Name = 1 << 31
	l.Names = l.Names + strings.Repeat("x", 1<<20)
	l.Symbols[2].Name = uint32(len(l.Names) - 1<<19)
	found, err := Functions(l.File(nil), "")
	require.NoError(t, err)
	require.Equal(t, map[string]uint64{"strlen": 0x1030}, found, "no name is copied whatever its length")
}
