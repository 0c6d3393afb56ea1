package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOnlyWhatMetInnoDBsOwnResizeIsLeftOut(t *testing.T) {
	at := func(s int) time.Time { return time.Unix(int64(s), 0) }
	const s = time.Second
	all := []wait{{at(1), s}, {at(9), 2 * s}, {at(12), 3 * s}, {at(19), 9 * s}, {at(29), 4 * s}, {at(31), 5 * s}}
	quiet, after, worst := beside(all, at(10), at(20), at(30))
	require.Equal(t, times{s}, quiet)
	require.Equal(t, times{2 * s, 3 * s, 5 * s}, after)
	require.Equal(t, 9*s, worst)

	_, after, _ = beside(all, at(10), time.Time{}, time.Time{})
	require.Len(t, after, 5, "where the pool stays as it is, nothing is left out")
}
