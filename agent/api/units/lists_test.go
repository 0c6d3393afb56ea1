package units

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAbbreviate(t *testing.T) {
	names := []string{"a", "b", "c"}

	require.Empty(t, Abbreviate(names[:0], 2))
	require.Equal(t, "a, b, c", Abbreviate(names, 3))
	require.Equal(t, "a, b and 1 more", Abbreviate(names, 2))
	require.Equal(t, "a, b, c", AbbreviateWithComma(names, 3))
	require.Equal(t, "a, b, and 1 more", AbbreviateWithComma(names, 2))
}
