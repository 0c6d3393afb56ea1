package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRandomSizesAreFromHalfAProcessorToFour(t *testing.T) {
	for processors, most := range map[int]int64{2: 2000, 4: 4000, 64: 4000} {
		least := anySize(processors)
		largest := anySize(processors)
		for range 100_000 {
			s := anySize(processors)
			least = size{min(least.millicores, s.millicores), min(least.memory, s.memory)}
			largest = size{max(largest.millicores, s.millicores), max(largest.memory, s.memory)}
		}
		require.Equal(t, size{500, 256 << 20}, least)
		require.Equal(t, size{most, 2 << 30}, largest)
	}
}

func TestAResizeEndsAtOneOfItsTwoSizes(t *testing.T) {
	had := size{500, 1 << 30}
	asked := size{700, 2 << 30}
	var e endings
	e.note(had, asked, had, `level=INFO msg="agent started"`)
	e.note(had, asked, had, `level=INFO msg="operation rolled back" component=agent`)
	e.note(had, asked, asked, `level=INFO msg="operation was complete" component=agent`)
	e.note(had, asked, size{asked.millicores, had.memory}, "")
	e.note(had, asked, size{had.millicores, asked.memory}, "")
	require.Equal(t, endings{old: 2, new: 1, neither: 2, open: 2}, e)
}
