package main

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSuccessiveRotationsRunEveryTrialOnce(t *testing.T) {
	events := new(suite).events()

	for round := range rounds() {
		var met []string
		for offset := range events {
			var r rotation
			require.NoError(t, r.set(strconv.Itoa(2600+offset)))

			for _, event := range events {
				if r.selects(round, event, events) {
					met = append(met, event)
				}
			}

			require.Len(t, met, offset+1, "one event for each round")
		}

		require.ElementsMatch(t, events, met)
	}
}

func TestWithoutARotationEveryTrialRuns(t *testing.T) {
	events := new(suite).events()
	for _, event := range events {
		require.True(t, rotation{}.selects(3, event, events))
	}

	require.Error(t, new(rotation).set("-1"))
}
