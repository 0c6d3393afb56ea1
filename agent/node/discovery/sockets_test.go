package discovery

import (
	"bytes"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const unixTable = `Num       RefCount Protocol Flags    Type St Inode Path
0000000000000000: 00000002 00000000 00010000 0001 01 20001 /run/postgresql/.s.PGSQL.5432
0000000000000000: 00000003 00000000 00000000 0001 03 20002 /run/postgresql/.s.PGSQL.5432
0000000000000000: 00000002 00000000 00010000 0001 01 20003 @abstract
0000000000000000: 00000002 00000000 00000000 0002 01 20004
0000000000000000: 00000002 00000000 00010000 0001 01 20005 /run/with
line break
`

func TestListeningUnixSocketsAreRead(t *testing.T) {
	var got []uint64
	require.NoError(t, parseUnixListeners(strings.NewReader(unixTable), func(i uint64) { got = append(got, i) }))
	require.Equal(t, []uint64{20001, 20003, 20005}, got)
}

func TestAStatLineIsReadAroundItsName(t *testing.T) {
	st, err := parseStat([]byte("12 (a) b (c) S 7 1 1 0 -1 0 1 2 3 4 5 6 7 8 20 0 1 0 4711 100 200\n"))
	require.NoError(t, err)
	require.Equal(t, procStat{comm: "a) b (c", parent: 7, start: 4711}, st)
	for _, bad := range []string{"", "12 S 7", ") (", "12 (a) S 7", "12 (a)" + strings.Repeat(" x", 30)} {
		_, err := parseStat([]byte(bad))
		require.Error(t, err, bad)
	}
}

func FuzzParseUnixListeners(f *testing.F) {
	f.Add([]byte(unixTable))
	f.Fuzz(func(t *testing.T, data []byte) {
		_ = parseUnixListeners(bytes.NewReader(data), func(inode uint64) { require.NotZero(t, inode) })
	})
}

func FuzzParseStat(f *testing.F) {
	f.Add([]byte("12 (a) b (c) S 7 1 1 0 -1 0 1 2 3 4 5 6 7 8 20 0 1 0 4711 100 200\n"))
	f.Fuzz(func(_ *testing.T, data []byte) { _, _ = parseStat(data) })
}
