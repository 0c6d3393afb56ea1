package digest

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestLatestReadsTheKernelOnlyForAWantedText(t *testing.T) {
	isDump := func(text string) bool { return strings.HasPrefix(text, "dump") }
	b := newBench(t, server("a"))
	b.run("a", "select one", time.Millisecond, false)

	b.kernel.read = errors.New("it was read")
	text, _ := b.table.Latest("a", isDump)
	require.Empty(t, text)
	require.Zero(t, b.table.Stats().KernelErrors)

	b.kernel.read = nil
	for range 3 {
		b.now = b.now.Add(time.Second)
		b.run("a", "dump 1", time.Millisecond, false)

		text, at := b.table.Latest("a", isDump)
		require.Equal(t, "dump ?", text)
		require.Equal(t, b.now, at, "it waits for no tick")
	}
}
