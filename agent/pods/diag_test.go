package pods

import (
	"net"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheKernelNamesTheListenersThatProcHas(t *testing.T) {
	var ports []uint16
	for _, network := range []string{"tcp4", "tcp6"} {
		l, err := net.Listen(network, "localhost:0")
		if err != nil && network == "tcp6" {
			continue // IPv6 is off
		}
		require.NoError(t, err)
		t.Cleanup(func() { _ = l.Close() })
		ports = append(ports, uint16(l.Addr().(*net.TCPAddr).Port))
		// A connection is no listener.
		c, err := net.Dial(network, l.Addr().String())
		require.NoError(t, err)
		t.Cleanup(func() { _ = c.Close() })
	}
	p := procFS{root: "/proc"}
	asked, read := map[uint64]uint16{}, map[uint64]uint16{}
	require.NoError(t, diagListeners(p.path(os.Getpid(), "ns/net"), func(inode uint64, port uint16) { asked[inode] = port }))
	require.NoError(t, p.readListeners(os.Getpid(), func(inode uint64, port uint16) { read[inode] = port }))
	for _, of := range []map[uint64]uint16{asked, read} {
		var found []uint16
		for _, port := range of {
			found = append(found, port)
		}
		require.Subset(t, found, ports)
	}
	for inode, port := range asked {
		if was, ok := read[inode]; ok {
			require.Equal(t, was, port)
		}
	}
}

// BenchmarkListeners is what one network namespace costs each time instances are
// looked for.
func BenchmarkListeners(b *testing.B) {
	p := procFS{root: "/proc"}
	none := func(uint64, uint16) {}
	b.Run("asked", func(b *testing.B) {
		for b.Loop() {
			require.NoError(b, diagListeners(p.path(os.Getpid(), "ns/net"), none))
		}
	})
	b.Run("read", func(b *testing.B) {
		for b.Loop() {
			require.NoError(b, p.readListeners(os.Getpid(), none))
		}
	})
}
