package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

func TestPartsRunEveryRoundOnce(t *testing.T) {
	var all [][]bed.Fault
	for _, text := range []string{"1/3", "2/3", "3/3"} {
		s := &suite{Bed: &bed.Bed{}}
		require.NoError(t, s.part.set(text))
		require.NoError(t, s.checkNarrowed())
		all = append(all, s.rounds()...)
	}
	require.ElementsMatch(t, rounds(), all)
}

func TestPartWithoutRoundsIsRejected(t *testing.T) {
	for _, text := range []string{"4/3", "0/3", "2", "1/3x"} {
		require.ErrorContains(t, new(part).set(text), "such as 1/3", text)
	}
	s := &suite{Bed: &bed.Bed{}, only: "freeze", part: part{number: 2, count: 2}}
	require.ErrorContains(t, s.checkNarrowed(), "use fewer parts")
}
