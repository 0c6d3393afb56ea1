package screen

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestQuitWorksWhileASampleIsPending(t *testing.T) {
	quit := false
	readKeys(strings.NewReader("ss\x03"), make(chan byte), func() { quit = true })
	require.True(t, quit)
}
