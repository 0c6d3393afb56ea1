package bpf

import (
	"encoding/hex"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/change"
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
	m, err := readImage(newLib().file(t, func(l *lib) { l.head.Machine, l.head.Shstrndx = 62, 2 }))
	require.NoError(t, err)
	_, err = m.stub("SSL_free")
	require.ErrorContains(t, err, "without a PLT stub")
	_, err = m.stub("SSL_read")
	require.ErrorContains(t, err, "does not import SSL_read from a library", "it is its own")
}

func TestAnOldRedisKeepsItsClock(t *testing.T) {
	l := newLib()
	l.symbols[1].Name, l.names = uint32(len(l.names)), l.names+"aeMain\x00"
	_, err := timeStub(l.file(t, nil))
	require.ErrorContains(t, err, "a Redis before 6.2")
}

func TestAServerWithTooManyProcessesKeepsItsClock(t *testing.T) {
	root := t.TempDir()
	require.NoError(t, os.MkdirAll(root+"/7/task/7", 0o755))
	require.NoError(t, os.WriteFile(root+"/7/stat", []byte("7 (postgres) S"+strings.Repeat(" 5", 30)), 0o644))
	require.NoError(t, os.WriteFile(root+"/7/status", []byte("Name:\tpostgres\nSeccomp:\t0\n"), 0o644))
	has := func(n int) {
		require.NoError(t, os.WriteFile(root+"/7/task/7/children", []byte(strings.Repeat("8 ", n-1)), 0o644))
	}
	f, r := NewClockFaults(root), change.ClockRule{PID: 7, Started: 5}
	has(maxSkewedProcesses + 1)
	require.ErrorContains(t, f.Check(r), "the server has 251 processes")
	require.NoError(t, f.Crowded(r))
	has(2*maxSkewedProcesses + 1)
	require.ErrorContains(t, f.Crowded(r), "the server has 501 processes")
}

func TestAnOffsetHasNoNegativeMicroseconds(t *testing.T) {
	for offset, want := range map[time.Duration][2]int64{
		time.Hour: {3600, 0}, -time.Hour: {-3600, 0}, 1500 * time.Millisecond: {1, 500_000}, -time.Millisecond: {-1, 999_000},
	} {
		rule := encodeSkew(change.ClockRule{Offset: offset})
		require.Equal(t, want, [2]int64{rule.Seconds, rule.Microseconds}, offset)
	}
}

func TestKernelsThatKillAFilteredProcessAtAReturnAreKnown(t *testing.T) {
	for release, kills := range map[string]bool{
		"5.10.0-32-amd64": false, "6.10.14": false, "6.11.0-19-generic": true, "6.12.13": true, "6.12.14": false,
		"6.12.95+deb12-amd64": false, "6.13-rc1": true, "6.13.3": false, "6.14.0": false,
	} {
		require.Equal(t, kills, seccompBlocksUretprobes("amd64", release), release)
		require.False(t, seccompBlocksUretprobes("arm64", release))
	}
}
