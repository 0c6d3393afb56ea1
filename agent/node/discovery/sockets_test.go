package discovery

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAStatLineIsReadAroundItsName(t *testing.T) {
	st, err := parseStat([]byte("12 (a) b (c) S 7 1 1 0 -1 0 1 2 3 4 5 6 7 8 20 0 1 0 4711 100 200\n"))
	require.NoError(t, err)
	require.Equal(t, procStat{comm: "a) b (c", parent: 7, start: 4711}, st)
	for _, bad := range []string{"", "12 S 7", ") (", "12 (a) S 7", "12 (a)" + strings.Repeat(" x", 30)} {
		_, err := parseStat([]byte(bad))
		require.Error(t, err, bad)
	}
}

func FuzzParseStat(f *testing.F) {
	f.Add([]byte("12 (a) b (c) S 7 1 1 0 -1 0 1 2 3 4 5 6 7 8 20 0 1 0 4711 100 200\n"))
	f.Fuzz(func(_ *testing.T, data []byte) { _, _ = parseStat(data) })
}
