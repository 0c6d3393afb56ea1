package reject

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/node/executor"
)

func TestConflictNamesTheHolder(t *testing.T) {
	err := Conflict(&executor.HeldError{
		Target:   `memory of "/kubepods/pod1"`,
		ID:       "f1",
		Kind:     "fault/memory-load",
		Instance: "shop/db-0/redis",
	})
	require.ErrorIs(t, err, ErrRefused)
	require.ErrorContains(t, err, `memory of "/kubepods/pod1" of "shop/db-0/redis" is controlled by fault "f1" (memory-load)`)
}
