package transport

import (
	"errors"
	"net"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// visit connects from an address of this machine, and returns both ends.
func visit(t *testing.T, l net.Listener, from string) (theirs, ours net.Conn) {
	t.Helper()
	theirs, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}).DialContext(t.Context(), "tcp4", l.Addr().String())
	require.NoError(t, err)
	t.Cleanup(func() { theirs.Close() })
	ours, err = l.Accept()
	require.NoError(t, err)
	return theirs, ours
}

// open says whether the other end of a silent connection is there.
func open(t *testing.T, c net.Conn) bool {
	t.Helper()
	require.NoError(t, c.SetReadDeadline(time.Now().Add(20*time.Millisecond)))
	_, err := c.Read(make([]byte, 1))
	return errors.Is(err, os.ErrDeadlineExceeded)
}

func TestFloodEvictsItsOwnConnections(t *testing.T) {
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp4", "127.0.0.1:0")
	require.NoError(t, err)
	c := NewLimitedListener(l, 4)
	t.Cleanup(func() { c.Close() })
	kubelet, ours := visit(t, c, "127.0.0.2")
	controller, known := visit(t, c, "127.0.0.1")
	known.(*Guest).Known()
	var flood []net.Conn
	for range 20 {
		theirs, _ := visit(t, c, "127.0.0.1")
		flood = append(flood, theirs)
	}

	require.True(t, open(t, kubelet))
	require.True(t, open(t, controller), "it has shown who it is")
	for i, f := range flood {
		require.Equal(t, i >= 17, open(t, f), i)
	}

	require.NoError(t, ours.Close())
	visit(t, c, "127.0.0.3")
	require.True(t, open(t, flood[17]), "there is room again")
	visit(t, c, "127.0.0.3")
	require.False(t, open(t, flood[17]))
	require.Len(t, c.all, 5)
}
