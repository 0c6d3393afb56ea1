package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/resources/profile"
)

func TestAWeekThatIsMadeUpIsQuietAtThisHour(t *testing.T) {
	now := time.Date(2026, 3, 4, 22, 30, 0, 0, time.UTC)
	week, err := quietNow("a", now)
	require.NoError(t, err)
	book, err := profile.Decode(week)
	require.NoError(t, err)
	require.Equal(t, profile.Hours, book.Known("a"))
	from, ok := book.QuietFrom("a", now)
	require.True(t, ok)
	// An agent that has not measured its first minute yet waits for the next hour.
	require.Equal(t, now.Add(30*time.Minute), from)
}
