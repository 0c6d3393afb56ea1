package pages

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// zoneinfo has frames 1 to 99 on node 0, and 100 to 199 on node 1.
const zoneinfo = `Node 0, zone      DMA
  per-node stats
      nr_inactive_anon 7
  pages free     90
        spanned  99
        present  98
  start_pfn:           1
Node 1, zone   Normal
  pages free     90
        spanned  100
  start_pfn:           100
Node 1, zone  Movable
  pages free     0
        spanned  0
`

func TestMemoryIsFoundOnItsNodes(t *testing.T) {
	const (
		here = uint64(1) << 63
		file = uint64(1) << 61
	)
	size := os.Getpagesize()
	root := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(root, "7"), 0o755))
	var maps string
	var pagemap []byte
	for _, a := range []struct {
		is      string
		entries []uint64
	}{
		{"rw-p 0 00:00 0", []uint64{here | 10, 0, here | 110, here | 111}},
		{"rw-p 0 00:00 0", []uint64{here | 50, here | 50, here | 50}}, // only read so far
		{"rw-s 0 00:01 9 /dev/zero (deleted)", []uint64{here | file | 112, here | file | 113}},
		{"rw-p 0 fe:01 77 /usr/lib/libpq.so", []uint64{here | file | 20, here | 120}}, // the second was written to
		{"r--s 0 fe:01 78 /data/file", []uint64{here | file | 21}},
		{"rw-s 0 00:05 88 /dev/dri/card0", []uint64{here | 22}},
	} {
		start := len(pagemap) / 8 * size
		maps += fmt.Sprintf("%x-%x %s\n", start, start+len(a.entries)*size, a.is)
		for _, e := range a.entries {
			pagemap = binary.NativeEndian.AppendUint64(pagemap, e)
		}
	}
	for name, text := range map[string]string{"zoneinfo": zoneinfo, "7/maps": maps, "7/pagemap": string(pagemap)} {
		require.NoError(t, os.WriteFile(filepath.Join(root, name), []byte(text), 0o600))
	}
	shares, err := Where(t.Context(), root, []int{7, 8}) // the second has ended
	require.NoError(t, err)
	require.Equal(t, map[int]float64{0: 2. / 7, 1: 5. / 7}, shares)

	require.NoError(t, os.WriteFile(filepath.Join(root, "7/pagemap"), binary.NativeEndian.AppendUint64(nil, here), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(root, "7/statm"), []byte("17 7 0 0 0 0 0\n"), 0o600))
	_, err = Where(t.Context(), root, []int{7})
	require.ErrorContains(t, err, "CAP_SYS_ADMIN")
}

// dealtOut is the pagemap of a process whose memory lies on both nodes in turn.
type dealtOut struct{ reads int }

func (d *dealtOut) ReadAt(entries []byte, at int64) (int, error) {
	d.reads++
	first := at / 8 * int64(os.Getpagesize()) / chunkSize % 2 * 100
	for i := 0; i < len(entries); i += 8 {
		binary.NativeEndian.PutUint64(entries[i:], pagePresent|uint64(first+1+int64(i/8%90)))
	}
	return len(entries), nil
}

func TestLargeMemoryIsSampled(t *testing.T) {
	const (
		pieces = 60_000
		every  = 6
	)
	c := newCounter([]span{{1, 100, 0}, {100, 200, 1}}, every)
	p := &dealtOut{}
	require.NoError(t, c.sample(t.Context(), p, []sampleRange{{end: pieces * chunkSize}}, 1))
	require.Equal(t, pieces/every, p.reads)
	require.InDelta(t, 0.5, c.inherited[0]/c.inherited.sum(), 0.05)
}

func TestNodesWhoseMemoryIsInterlacedAreNotToldApart(t *testing.T) {
	root := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(root, "zoneinfo"),
		[]byte(zoneinfo+"  start_pfn:  300\nNode 0, zone Normal\n  spanned 50\n  start_pfn: 190\n"), 0o600))
	_, err := Where(t.Context(), root, nil)
	require.ErrorContains(t, err, "the ranges of nodes 1 and 0 are interleaved")
}
