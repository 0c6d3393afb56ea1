package profile

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAQuietTimeIsTwoHoursOfHalfTheBusiest(t *testing.T) {
	const never = -1
	for name, c := range map[string]struct {
		week *entry
		now  time.Duration // since Monday 00:00
		from int           // the hour of the week at which quiet begins
	}{
		"now":                        {weekOf(Hours, between(8, 20, 2000, 900), 0, 0), 3*time.Hour + 59*time.Minute, 3},
		"the last hour of the night": {weekOf(Hours, between(8, 20, 2000, 900), 0, 0), 7*time.Hour + time.Minute, 20},
		"by day":                     {weekOf(Hours, between(8, 20, 2000, 900), 0, 0), 12 * time.Hour, 20},
		"at the end of the week":     {weekOf(Hours, between(2, 24, 2000, 900), 0, 0), 6*24*time.Hour + 5*time.Hour, Hours},
		"more than half at night":    {weekOf(Hours, between(8, 20, 2000, 1200), 0, 0), 0, never},
		"an hour alone":              {weekOf(Hours, between(1, 24, 2000, 900), 0, 0), 0, never},
		"hardly ever anything":       {weekOf(Hours, between(8, 20, 90, 80), 0, 0), 12 * time.Hour, 12},
		"less than a week":           {weekOf(100, between(8, 20, 2000, 900), 0, 0), 0, never},
	} {
		t.Run(name, func(t *testing.T) {
			c.week.lastMinuteQuiet = true
			b := &Book{entries: map[string]*entry{"a": c.week}}
			from, ok := b.QuietFrom("a", monday.Add(c.now))
			require.Equal(t, c.from != never, ok)
			if ok {
				require.Equal(t, monday.Add(time.Duration(c.from)*time.Hour), from)
			}
		})
	}

	_, ok := NewBook().QuietFrom("nobody", monday)
	require.False(t, ok)
}

func TestAnHourIsNotQuietWhileTheInstanceIsBusy(t *testing.T) {
	s := newServer()
	b := &Book{entries: map[string]*entry{s.id: weekOf(Hours, between(8, 20, 2000, 300), 0, 0)}}
	at := monday.Add(Hours*time.Hour + 21*time.Hour)
	begins := func(hour int) {
		t.Helper()
		from, ok := b.QuietFrom(s.id, at)
		require.True(t, ok)
		require.Equal(t, hour, from.Hour())
	}
	b.Add(s.snapshot(at))
	begins(22) // nothing is measured yet
	at = s.live(b, at, 1, 300)
	begins(21)
	at = s.live(b, at, 1, 1500)
	begins(22)
	at = s.live(b, at, 1, 300)
	begins(21)
	s.pid++
	at = s.live(b, at, 1, 300)
	begins(22)
}

func TestQuietHoursDoNotSurvivePromotion(t *testing.T) {
	e := weekOf(Hours, between(8, 20, 400, 100), 0, 0)
	b := &Book{entries: map[string]*entry{"a": e}}
	e.seen = monday
	for ago, quiet := range map[time.Duration]bool{0: true, time.Minute: false, 6 * 24 * time.Hour: false, 8 * 24 * time.Hour: true} {
		e.followed = monday.Add(-ago)
		_, ok := b.QuietFrom("a", monday)
		require.Equal(t, quiet, ok, "it was a replica %v ago", ago)
	}
}
