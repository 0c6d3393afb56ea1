package panics

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func guarded(parse func()) (err error) {
	defer Recover(&err)
	parse()
	return nil
}

func TestAPanicIsCountedWithoutItsInput(t *testing.T) {
	before := Count()
	require.NoError(t, guarded(func() {}))
	require.Equal(t, before, Count())

	require.ErrorIs(t, guarded(func() { panic("cannot parse hunter2") }), ErrRecovered)
	require.Equal(t, before+1, Count())
	require.NotContains(t, Latest().Cause+Latest().Stack, "hunter2")

	tokens := []string{"select"}
	require.ErrorIs(t, guarded(func() { _ = tokens[len(tokens[0])] }), ErrRecovered)
	require.Contains(t, Latest().Cause, "index out of range")
}
