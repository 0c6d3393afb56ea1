package ordering

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTrueFirst(t *testing.T) {
	require.Negative(t, TrueFirst(true, false))
	require.Positive(t, TrueFirst(false, true))
	require.Zero(t, TrueFirst(true, true))
	require.Zero(t, TrueFirst(false, false))
}
