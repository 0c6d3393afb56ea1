package usage

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestALargeInstanceDoesNotThinTheSamplesOfOthers(t *testing.T) {
	small := slices.Repeat([]int{100}, 127)
	require.Equal(t, delaysPerRead, fairShare(delaysPerRead, small))
	require.Equal(t, delaysPerRead-127*100, fairShare(delaysPerRead, append(small, 10_000)))
	require.Equal(t, delaysPerRead/128, fairShare(delaysPerRead, slices.Repeat([]int{1000}, 128)))
	require.Equal(t, delaysPerRead, fairShare(delaysPerRead, nil))
}
