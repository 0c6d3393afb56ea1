package page

import (
	"regexp"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestADurationIsReadAsItIsPrinted(t *testing.T) {
	for _, d := range []time.Duration{
		250 * time.Microsecond, 100 * time.Millisecond, 1500 * time.Millisecond, 125 * time.Second, 36 * time.Hour,
	} {
		for _, text := range []string{seconds(d.Seconds()), d.String()} {
			got, ok := parseDuration(text)
			assert.True(t, ok, text)
			assert.Equal(t, d, got, text)
		}
	}

	for _, text := range []string{"7d", "7 d", "7 Days", "1w", "7\u00a0d"} {
		got, _ := parseDuration(text)
		assert.Equal(t, 7*day, got, text)
	}
	for _, text := range []string{"5", "ms", "-1s", "1,500 ms", "1 fortnight", "1 s 2", "999999999999 d"} {
		_, ok := parseDuration(text)
		assert.False(t, ok, text)
	}
}

func TestATimeIsReadAsItIsPrinted(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	require.NoError(t, err)
	now := time.Date(2027, 1, 1, 0, 30, 0, 0, berlin)
	want := now.Add(-time.Hour)

	for _, text := range []string{
		dateTime(want), dateTime(want.UTC()), want.Format(stampLayout), want.UTC().Format(stampLayout),
		"Dec 31 23:30:00", "Dec 31, 23:30:00.000 CET", "23:30", "2026-12-31 23:30", "2026-12-31T23:30:00",
		"2026-12-31T22:30:00Z", "2027-01-01T06:30:00+08:00", "2026-12-31 22:30 UTC",
	} {
		got, ok := ParseTime(text, now)
		assert.True(t, ok && got.Equal(want), "%s is %s", text, got)
	}

	for _, text := range []string{"yesterday", "25:00", "2026-12-31 23:30 PST", "31.12.2026"} {
		_, ok := ParseTime(text, now)
		assert.False(t, ok, text)
	}
}

func TestEveryPartOfARouteHasAForm(t *testing.T) {
	for _, r := range routes() {
		for _, name := range regexp.MustCompile(`\{(\w+)\}`).FindAllStringSubmatch(r.pattern, -1) {
			assert.Contains(t, partForms, name[1], r.pattern)
		}
	}
}
