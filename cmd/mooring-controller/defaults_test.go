package main

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFaultsAreVerifiedWithoutAFlag(t *testing.T) {
	verified, err := root(io.Discard).Flags().GetBool("require-verified")
	require.NoError(t, err)
	require.True(t, verified)
}
