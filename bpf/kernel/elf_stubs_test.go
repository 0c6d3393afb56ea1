package kernel

import (
	"encoding/hex"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

func TestAStubTellsItsSlot(t *testing.T) {
	for name, c := range map[string]struct {
		jump          func([]byte, uint64) uint64
		code          string
		address, slot uint64
	}{
		"amd64":                     {jumpOnAMD64, "ff25 6a087b00", 0xcebb0, 0x87f420},
		"amd64, with branch checks": {jumpOnAMD64, "f30f1efa f2 ff25 10000000", 0x1000, 0x101b},
		"amd64, backwards":          {jumpOnAMD64, "ff25 faefffff", 0x2000, 0x1000},
		"amd64, a push":             {jumpOnAMD64, "ff35 10000000", 0x1000, 0},
		"amd64, cut off":            {jumpOnAMD64, "ff25 1000", 0x1000, 0},
		"arm64":                     {jumpOnARM64, "700d00f0 111e42f9", 0x60bf0, 0x20f438},
		"arm64, with branch checks": {jumpOnARM64, "5f2403d5 100000b0 110640f9", 0x1ff8, 0x2008},
		"arm64, backwards":          {jumpOnARM64, "f0fffff0 110240f9", 0x5010, 0x4000},
		"arm64, another register":   {jumpOnARM64, "000000b0 110640f9", 0x1000, 0},
		"arm64, cut off":            {jumpOnARM64, "100000b0", 0x1000, 0},
	} {
		code, err := hex.DecodeString(strings.ReplaceAll(c.code, " ", ""))
		require.NoError(t, err)
		require.Equal(t, c.slot, c.jump(code, c.address), name)
	}
}

func TestAProgramWithoutAStubHasNoPlaceForAProbe(t *testing.T) {
	m, err := ReadImage(kerneltest.NewLibrary().File(func(l *kerneltest.Library) {
		l.Head.Machine = 62
		l.Head.Shstrndx = 2
	}))
	require.NoError(t, err)
	_, err = m.Stub("SSL_free")
	require.ErrorContains(t, err, "without a PLT stub")
	_, err = m.Stub("SSL_read")
	require.ErrorContains(t, err, "does not import SSL_read from a library", "it is its own")
}
