package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/internal/bed"
)

func TestOnlyInnoDBResizeStallsAreExcluded(t *testing.T) {
	at := func(s int) time.Time { return time.Unix(int64(s), 0) }
	const s = time.Second
	all := []bed.Sample{
		{Began: at(1), Took: s}, {Began: at(9), Took: 2 * s}, {Began: at(12), Took: 3 * s},
		{Began: at(19), Took: 9 * s}, {Began: at(29), Took: 4 * s}, {Began: at(31), Took: 5 * s},
	}
	quiet, after, worst := beside(all, at(10), at(20), at(30))
	require.Equal(t, bed.Durations{s}, quiet)
	require.Equal(t, bed.Durations{2 * s, 3 * s, 5 * s}, after)
	require.Equal(t, 9*s, worst)

	_, after, _ = beside(all, at(10), time.Time{}, time.Time{})
	require.Len(t, after, 5, "where the pool stays as it is, nothing is left out")
}
