package record

import (
	"bytes"
	"context"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }

func TestWaitingRecordsShareAWriteAndOnlyItsUnwrittenLinesAreLost(t *testing.T) {
	writes := 0
	r := New("node", writerFunc(func(lines []byte) (int, error) {
		writes++
		return bytes.IndexByte(lines, '\n') + len("\n{"), syscall.ENOSPC
	}))
	r.Watch(map[string]Origin{"a": {}})
	for range 3 {
		r.Statement(&Statement{ID: "a", Slow: true})
	}

	ended, cancel := context.WithCancel(t.Context())
	cancel()
	require.NoError(t, r.Run(ended))
	require.Equal(t, 1, writes)
	require.EqualValues(t, 1, r.Stats().Made[KindSlow])
	require.EqualValues(t, 2, r.Stats().SinkFailed)
}
